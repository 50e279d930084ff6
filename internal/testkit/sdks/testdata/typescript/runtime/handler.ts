// Exercises what only TypeScript has. A message's type names a function, and its body is the URL of a mock API.
import { type Message, secret, type Unit } from "parley";
import { codeOf, mismatchedTypes } from "./types";

let earlier: Unit | undefined;
let leftovers = 0;

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const hex = (buffer: ArrayBuffer) => Array.from(new Uint8Array(buffer), (byte) => byte.toString(16).padStart(2, "0")).join("");
const utf8 = (text: string) => new TextEncoder().encode(text);
const recurse = (depth: number): number => recurse(depth + 1) + 1;

const verbs: Record<string, (api: string, unit: Unit) => unknown> = {
  async throws() {
    await sleep(1);
    throw new TypeError("no stock");
  },
  recursion: () => recurse(0),
  rejection() {
    Promise.reject(new Error("forgotten"));
  },
  stuck: () => new Promise(() => {}),
  loop() {
    for (;;) {
      try {
        for (;;) leftovers = 0;
      } catch {}
    }
  },
  memory() {
    const kept = [];
    for (;;) {
      try {
        kept.push(new Uint8Array(1 << 20));
      } catch {}
    }
  },
  async hangs() {
    await sleep(60_000);
  },
  leave(_, unit) {
    earlier = unit;
    sleep(1).then(() => leftovers++);
    return "left";
  },
  async afterwards(api) {
    await Promise.all([sleep(20), fetch(`${api}/echo`)]);
    try {
      earlier?.send("own");
    } catch (error) {
      return `${leftovers} ${(error as { code: string }).code}`;
    }
  },
  async timers() {
    const order: number[] = [];
    clearTimeout(setTimeout(() => order.push(0), 1));
    await Promise.all([200, 1, 100].map((ms) => sleep(ms).then(() => order.push(ms))));
    return order;
  },
  url: () => new URL("../b?q=é#x", "https://BÜCHER.example:443/a/c/").href + new URLSearchParams({ a: "1 &" }),
  text() {
    const decoder = new TextDecoder();
    const bytes = utf8("a€😀");
    return Array.from(bytes, (byte) => decoder.decode(Uint8Array.of(byte), { stream: true })).join("") + atob("aGk=") + structuredClone(new Set([7])).size;
  },
  async crypto() {
    const key = await crypto.subtle.importKey("raw", utf8("Jefe"), { name: "HMAC", hash: "SHA-256" }, false, ["sign", "verify"]);
    const data = utf8("what do ya want for nothing?");
    const mac = await crypto.subtle.sign("HMAC", key, data);
    const verdicts = [await crypto.subtle.verify("HMAC", key, mac, data), await crypto.subtle.verify("HMAC", key, mac, utf8("x"))];
    const digest = await crypto.subtle.digest("SHA-1", utf8("abc"));
    return `${hex(mac).slice(0, 16)} ${verdicts} ${hex(digest).slice(0, 16)} ${/^[\da-f]{8}-[\da-f]{4}-4[\da-f-]{21}$/.test(crypto.randomUUID())}`;
  },
  async request(api) {
    const response = await fetch(new Request(`${api}/moved`, { method: "PUT", body: new URLSearchParams({ a: "é" }) }));
    return `${response.redirected} ${await response.clone().text()} ${(await response.body?.getReader().read())?.value?.length}`;
  },
  async form(api) {
    const body = new FormData();
    body.append("file", new Blob(["content"]), "a.txt");
    return (await fetch(`${api}/form`, { method: "POST", body })).text();
  },
  async many(api) {
    const responses = await Promise.all(Array.from({ length: 40 }, () => fetch(`${api}/echo`)));
    return responses.filter((response) => response.ok).length;
  },
  abort: (api) => fetch(`${api}/hang`, { signal: AbortSignal.timeout(20) }).catch((error) => error.name),
  instance: () => `${Math.random()} ${performance.now()}`,
  secret: () => `${secret("TOKEN")} ${codeOf(() => secret("OTHER"))}`,
  leak() {
    throw new Error(`rejected ${secret("TOKEN")}`);
  },
  publish(_, unit) {
    unit.publish("news", { n: 1 }, { type: "//t", id: "m", sessionId: "s", delay: 1000, ttl: 2000, subject: "order", properties: { qty: 9, by: "é" } });
    return "published";
  },
  peek(_, unit) {
    const peeked = unit.peekQueue("stock", { from: 7, max: 2 });
    const lines = peeked.map((m) => `${m.queue} ${m.sequenceNumber} ${m.status} ${m.text()}`);
    const retained = unit.conversation("c-1").retained();
    return [...lines, ...retained.map((m) => `${m.retention} ${m.text()}`), codeOf(() => peeked[0].text())].join();
  },
  types: (_, unit) => mismatchedTypes(unit),
  sql: (_, { sql }) => sql`SELECT ${"'; --"}, ${null}, ${[1, 'a"']}`.then(([row]) => row),
};

export default async function handle(message: Message, unit: Unit) {
  unit.send("own", (await unit.span("verb", () => verbs[message.type](message.text(), unit))) as string);
}
