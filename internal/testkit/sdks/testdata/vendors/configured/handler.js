// Packages that need files, variables or lasting timers. A message's type names a function.
import font from "dejavu-fonts-ttf/ttf/DejaVuSerif.ttf";
import { LRUCache } from "lru-cache";
import OpenAI from "openai";
import pThrottle from "p-throttle";
import * as files from "./files.js";
import { invoice } from "./invoice.js";

const client = new OpenAI();
const cache = new LRUCache({ max: 10, ttl: 1000 });

async function chat() {
  const completion = await client.chat.completions.create({ model: "mock", messages: [] });
  return completion.choices[0].message.content;
}

const verbs = {
  ...files,
  chat,
  throttled: pThrottle({ limit: 1, interval: 200 })(chat),
  packedFont: () => invoice(),
  importedFont: () => invoice(font),
  set: () => cache.set("rate", "cached").get("rate"),
  get: () => cache.get("rate") ?? "expired",
};

let attempts = 0;

export default async function handle(message, unit) {
  attempts++;
  unit.send("own", message.type === "attempts" ? String(attempts) : await verbs[message.type]());
}
