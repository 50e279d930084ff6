// A program whose package.json pins node-fetch to "browser", and that expects the errors of the global fetch.
import fetch from "node-fetch";

export default async function handle(message, unit) {
  const api = message.text();
  const { body } = await fetch(`${api}/echo`, { method: "POST", body: "stream" });
  const streamed = await new Promise((resolve) => body.once("data", resolve));
  const buffered = await (await fetch(`${api}/echo`, { method: "POST", body: "buffer" })).buffer();
  unit.send("own", [streamed, buffered, await fetch(`${api}/reset`).catch((error) => error.name)].join());
}
