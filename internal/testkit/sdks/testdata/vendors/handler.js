// A message's type names a function, and its body is the function's argument.
import "parley/intl/de-DE";
import * as verbs from "./verbs.js";

export default async function handle(message, unit) {
  unit.send("own", JSON.stringify(await new Map(Object.entries(verbs)).get(message.type)(message.json())));
}
