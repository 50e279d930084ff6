// A program that gives node-fetch the global Request, and reads downloads as they arrive.
import fetch from "node-fetch";

const firstChunk = async (stream) => (await stream[Symbol.asyncIterator]().next()).value;

export default async function handle(message, unit) {
  const api = message.text();
  const form = new FormData();
  form.append("file", new Blob(["form"]));
  const posted = await fetch(new Request(`${api}/form`, { method: "POST", body: form }));
  const { body } = await fetch(`${api}/echo`, { method: "POST", body: "stream" });
  const results = [await posted.buffer(), await firstChunk(body)];
  const endless = await fetch(`${api}/stream/gzip`);
  results.push(await firstChunk(endless.body));
  unit.send("own", results.join());
}
