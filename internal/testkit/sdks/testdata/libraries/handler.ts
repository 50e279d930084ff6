// A message's type names a function, and its body is the URL of a mock API.
import type { Message, Unit } from "parley";
import * as aws from "./aws";
import * as databases from "./databases";

const verbs: Record<string, (api: string, unit: Unit) => unknown> = { ...aws, ...databases };

export default async function handle(message: Message, unit: Unit) {
  unit.send("own", JSON.stringify(await verbs[message.type](message.text(), unit)));
}
