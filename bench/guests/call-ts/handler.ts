// POSTs each message to the configured URL, with an idempotency key.
import { config, type Message } from "parley";

const url = config("url") ?? "";

export default async function handle(message: Message) {
  const response = await fetch(url, { method: "POST", headers: { "Idempotency-Key": message.key("call") }, body: message.text() });
  if (!response.ok) throw new Error(`the API answered ${response.status}`);
  await response.text();
}
