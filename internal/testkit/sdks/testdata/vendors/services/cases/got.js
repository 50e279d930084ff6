import { Readable } from "node:stream";
import got from "got";

export default async (api) => [
  await got.post(`${api}/echo`, { json: { name: "Grüße" }, timeout: { request: 30000 } }).text(),
  await got.post(`${api}/echo`, { body: Readable.from(["watched"]).on("data", () => {}) }).text(),
  await got(`${api}/missing`).catch((error) => error.response.statusCode),
  String((await got.stream(`${api}/stream/gzip`).take(1).toArray())[0]), // this body never ends
];
