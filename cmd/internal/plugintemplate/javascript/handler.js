// newplugin greets whoever a message names.
import { DeadLetter } from "parley";

/**
 * Returning commits: the message is consumed, and everything that the handler sent is delivered.
 * Throwing rolls back: nothing has happened, and the message is retried.
 *
 * @param {import("parley").Message} message
 */
export default async function handle(message) {
  const name = message.text();
  if (name === "") throw new DeadLetter("NoName", "a greeting needs a name");
  console.log(`Hello, ${name}!`);
}
