// A program that uses node-fetch as if it were the global fetch, and pino's options for browsers.
import fetch from "node-fetch";
import pino from "pino";

export default async function handle(message, unit) {
  const api = message.text();
  const form = new FormData();
  form.append("file", new Blob(["form"]));
  const posted = await fetch(new Request(`${api}/form`, { method: "POST", body: form }));
  const { body } = await fetch(`${api}/echo`, { method: "POST", body: "stream" });
  const results = [await posted.buffer(), new TextDecoder().decode((await body.getReader().read()).value)];
  const endless = await fetch(`${api}/stream/gzip`);
  results.push(new TextDecoder().decode((await endless.body.getReader().read()).value));
  pino({ browser: { write: ({ msg }) => results.push(msg) } }).info("logged");
  unit.send("own", results.join());
}
