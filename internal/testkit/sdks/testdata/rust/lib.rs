//! The handler of the behaviour suite in Rust: see ../go/main.go.

mod parley;

use parley::{DeadLetter, Outcome, RetryAfter};

#[no_mangle]
extern "C" fn parley_handle() -> i32 {
    parley::run(handle)
}

fn handle() -> Outcome {
    let typ = parley::message_field(0, parley::FIELD_TYPE)?;
    match typ.as_str() {
        "everything" => everything()?,
        "facts" => facts()?,
        "sort" => sort()?,
        "call" => call()?,
        "query" => query()?,
        "job" => {
            parley::job_progress("50")?;
            parley::job_output("page 📄")?;
            parley::job_result(r#"{"pages":3}"#)?
        }
        "postpone" => return parley::postponed(1500),
        "refused" => nowhere()?,
        "spans" => {
            parley::span_attribute(0, "customer", parley::PROPERTY_TEXT, "c-1")?;
            parley::span_start("outer");
            let a = parley::span_start("a");
            parley::span_attribute(a, "amount", parley::PROPERTY_INTEGER, "5")?;
            parley::log(parley::LEVEL_INFO, "in a");
            parley::span_set(a, parley::SPAN_ERROR, "declined")?;
            parley::span_end(a)?;
            parley::span_start("b");
        }
        "handled" => own(nowhere().unwrap_err().0.to_string())?,
        "fail" => return Err("there is no stock".into()),
        "later" => return Err(RetryAfter(1500, "not yet".into()).into()),
        "dead" => return Err(DeadLetter { reason: "Bad".into(), description: "it is bad".into() }.into()),
        "crash" => panic!("boom"),
        "spin" => loop {
            unsafe { std::ptr::read_volatile(&0) };
        },
        "allocate" => loop {
            unsafe { std::ptr::read_volatile(vec![1u8; 1 << 20].leak().as_ptr()) };
        },
        "flood" => loop {
            own("")?
        },
        _ => parley::dialog_send("", &typ, parley::message_properties(0)?, parley::message_body(0)?)?,
    }
    Ok(())
}

fn own(body: impl AsRef<[u8]>) -> parley::Result<()> {
    parley::queue_send("own", "", "", "", "", body, 0, 0)
}

fn nowhere() -> parley::Result<()> {
    parley::queue_send("nowhere", "", "", "", "", "", 0, 0)
}

fn everything() -> Outcome {
    let mut left = parley::state_get("left")?.unwrap_or_default();
    left.push(b'!');
    let list = parley::properties([("a", "1"), ("b", "2")]);
    let dialog = parley::dialog_begin("//shop/Inventory", "//shop/Audit", "", "", -1)?;
    parley::state_put("left", left)?;
    parley::state_delete("gone")?;
    parley::dialog_send(&dialog, "//shop/Note", &list, "first")?;
    parley::dialog_end(&dialog)?;
    parley::timer_after("", 1500)?;
    parley::timer_cron("", "@daily", "Europe/Stockholm")?;
    parley::timer_cancel("")?;
    parley::dialog_move("", "g-9")?;
    parley::send_property("qty", parley::PROPERTY_INTEGER, "9")?;
    parley::send_field(parley::FIELD_SUBJECT, "order")?;
    parley::queue_send("triaged", "//t", "m", "s", &list, "second", 1000, 2000)?;
    parley::dialog_end_error("", 127, "enough")?;
    Ok(())
}

fn facts() -> Outcome {
    let json = String::from_utf8(parley::message_json(0, "{a}")?)?; // {"a":7}
    let field = |n| parley::message_field(0, n);
    let text = format!(
        "{} {} {} {} {} {} {} {} {} {} {} {} {}",
        parley::message_count(),
        field(parley::FIELD_MESSAGE_ID)?,
        field(parley::FIELD_SESSION_ID)?,
        field(parley::FIELD_KIND)?,
        field(parley::FIELD_GROUP)?,
        parley::message_number(0, parley::NUMBER_SEQUENCE)?,
        parley::message_number(0, parley::NUMBER_MESSAGE_SEQUENCE)?,
        String::from_utf8(parley::message_property(0, "名")?.unwrap())?,
        parley::config("greeting").unwrap(),
        parley::state_get("none")?.is_some(),
        &json[5..json.len() - 1],
        parley::traceparent().len(),
        parley::now(),
    );
    parley::log(parley::LEVEL_WARN, &text);
    Ok(())
}

fn call() -> Outcome {
    let url = String::from_utf8(parley::message_body(0)?)?;
    let key = parley::message_key(0, "charge")?;
    let response = parley::http("POST", &url, parley::properties([("Idempotency-Key", key.as_str())]), "ping")?;
    if response.status != 200 {
        return Err("not accepted".into());
    }
    let (_, kind) = response.headers.into_iter().find(|(name, _)| name == "A-Kind").unwrap_or_default();
    Ok(parley::queue_send("own", &String::from_utf8(kind)?, "", "", "", response.body, 0, 0)?)
}

fn query() -> Outcome {
    let result = parley::query(&String::from_utf8(parley::message_body(0)?)?, &[Some("é"), None, Some("")])?;
    own(format!("{}{}", result.count, result.columns.len()))?;
    for value in result.rows.into_iter().flatten() {
        own(value.unwrap_or("null".into()))?;
    }
    Ok(())
}

fn sort() -> Outcome {
    for i in 0..parley::message_count() {
        let body = parley::message_body(i)?;
        match body.as_slice() {
            b"bad" => parley::message_dead_letter(i, "Bad", "it is bad")?,
            b"busy" => parley::message_retry(i, "it is busy", 1500)?,
            b"later" => parley::message_defer(i)?,
            _ => own(body)?,
        }
    }
    Ok(())
}
