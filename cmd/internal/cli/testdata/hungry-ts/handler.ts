// The handler takes memory in the way that its config names, and holds it during a call.
import { Buffer } from "node:buffer";
import { gunzipSync, gzipSync } from "node:zlib";
import { config, type Message } from "parley";

const mebibyte = (): Uint8Array => new Uint8Array(1 << 20).fill(1);
const descend = (): number => descend() + 1;

function take(work: string | undefined, attempt: number): unknown {
  if (work === "heap") return Array.from({ length: 60 }, mebibyte);
  if (work === "gunzip") return gunzipSync(Buffer.concat(Array(40).fill(gzipSync(mebibyte()))));
  return attempt === 1 ? descend() : 0;
}

export default async (message: Message): Promise<void> => {
  const held = [take(config("work"), message.attempt)];
  await fetch(config("url") ?? "");
  held.pop();
};
