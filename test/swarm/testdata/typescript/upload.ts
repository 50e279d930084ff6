// Streams an attempt's upload through node:http.
import { once } from "node:events";
import http from "node:http";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";

/** As UploadBody in program/upload.go. */
function* bodyOf(attempt: string, size: number): Generator<Buffer> {
  const block = Buffer.from(`${attempt}\n`.repeat(3001));
  for (let left = size; left > 0; left -= block.length) yield block.subarray(0, left);
}

/** A listener for progress makes a stream flow, so it must not get its tick while the caller still awaits promises. */
async function watched(chunks: Iterable<Buffer>): Promise<Readable> {
  const stream = Readable.from(chunks).on("data", () => {});
  for (let i = 0; i < 20; i++) await null;
  return stream;
}

export async function upload(server: string, attempt: string, size: number): Promise<void> {
  const body = size % 3 === 0 ? bodyOf(attempt, size) : await watched(bodyOf(attempt, size));
  const isChunked = size % 2 === 0;
  const request = http.request(`${server}/?attempt=${attempt}&size=${size}`, { method: "PUT", headers: isChunked ? {} : { "Content-Length": size } });
  const [[response]] = await Promise.all([once(request, "response"), pipeline(body, request)]);
  const answer = await text(response);
  if (response.statusCode !== 200) throw new Error(`the upload got status ${response.statusCode}: ${answer}`);
}
