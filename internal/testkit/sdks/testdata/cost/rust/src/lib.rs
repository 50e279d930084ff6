mod parley;
mod triage;

#[no_mangle]
extern "C" fn parley_handle() -> i32 {
    parley::run(handle)
}

fn handle() -> parley::Outcome {
    let body = parley::message_body(0)?;
    if !body.is_empty() {
        parley::queue_send("own", "", "", "", "", triage::strings(&body).to_string(), 0, 0)?;
    }
    Ok(())
}
