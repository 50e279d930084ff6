// Evaluates the expressions in the message, and sends their results.
import "parley/intl/ar-EG";
import "parley/intl/en-US";
import "parley/intl/sv-SE";
import { evaluate } from "./evaluate.js";

export default async function handle(message, unit) {
  const { api, sources } = message.json();
  const results = [];
  for (const source of sources) results.push(await evaluate(source, api));
  unit.send("own", results);
}
