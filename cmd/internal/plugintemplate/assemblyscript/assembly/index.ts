// newplugin greets whoever a message names.
import * as parley from "./parley";

export function parley_handle(): i32 {
  return parley.run(handle);
}

// handle gets the messages of one delivery. COMMIT commits: the messages are done, and what was sent is sent. ROLLBACK rolls back: nothing
// has happened, and the messages come again.
function handle(): i32 {
  for (let i = 0; i < parley.messageCount(); i++) {
    const name = parley.text(parley.messageBody(i));
    if (name == "") {
      parley.deadLetter("NoName", "a greeting needs a name");
      return parley.DEAD_LETTER;
    }
    parley.log(parley.LEVEL_INFO, "Hello, " + name + "!");
  }
  return parley.COMMIT;
}
