//! newplugin greets whoever a message names.

mod parley;

#[no_mangle]
extern "C" fn parley_handle() -> i32 {
    parley::run(handle)
}

/// Gets the messages of one delivery. Ok commits: the messages are done, and what was sent is sent. An error rolls back: nothing has
/// happened, and the messages come again.
fn handle() -> parley::Outcome {
    for i in 0..parley::message_count() {
        let name = String::from_utf8(parley::message_body(i)?)?;
        if name.is_empty() {
            return Err(parley::DeadLetter { reason: "NoName".into(), description: "a greeting needs a name".into() }.into());
        }
        parley::log(parley::LEVEL_INFO, &format!("Hello, {name}!"));
    }
    Ok(())
}
