// Streams an attempt's upload through node:http.
import { once } from "node:events";
import http from "node:http";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";

/** As UploadBody in program/upload.go. */
function* bodyOf(attempt: string, size: number): Generator<Buffer> {
  const block = Buffer.from(`${attempt}\n`.repeat(3001));
  for (let left = size; left > 0; left -= block.length) yield block.subarray(0, left);
}

export async function upload(server: string, attempt: string, size: number): Promise<void> {
  const isChunked = size % 2 === 0;
  const request = http.request(`${server}/?attempt=${attempt}&size=${size}`, { method: "PUT", headers: isChunked ? {} : { "Content-Length": size } });
  const [[response]] = await Promise.all([once(request, "response"), pipeline(bodyOf(attempt, size), request)]);
  const answer = await text(response);
  if (response.statusCode !== 200) throw new Error(`the upload got status ${response.statusCode}: ${answer}`);
}
