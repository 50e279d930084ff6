// The config key "start" chooses what the top level does. Each attempt fails, with an id as its error.
import { config, secret } from "parley";

const constant = (value) => () => value;
const unique = () => crypto.randomUUID();

/** Each runs at the top level, and returns the function that gives an attempt its id. */
const starts = {
  nothing: () => unique,
  "Math.random later": () => Math.random,
  "uuid later": async () => (await import("uuid")).v7,
  "nanoid later": async () => (await import("nanoid")).nanoid,
  "ulid later": async () => (await import("ulid")).ulid,
  lodash: async () => (await import("lodash")) && unique,
  "a Map": () => {
    const known = new Map([["key", unique]]);
    return () => known.get(["k", "ey"].join(""))();
  },
  "deep calls": () => {
    const depth = (n) => (n === 0 ? 0 : 1 + depth(n - 1));
    depth(4000);
    return () => depth(4000) + unique();
  },
  "Date.now and a counter later": () => {
    let count = 0;
    return () => `${Date.now()}-${count++}`;
  },
  "hrtime later": () => process.hrtime.bigint,
  "Date.now": () => constant(Date.now()),
  "an hour after Date.now": () => constant(Date.now() + 3_600_000),
  "counting from Date.now": () => {
    let next = Date.now();
    return () => [next++, next++, next++].join(" ");
  },
  "timeOrigin later": () => () => {
    // The pause is that of a busy machine, just after a reading of the wall clock.
    const { now } = Date;
    Date.now = () => {
      const reading = now();
      while (now() < reading + 10);
      return reading;
    };
    const origin = performance.timeOrigin;
    Date.now = now;
    return `${origin} uptime:${Math.floor(performance.now() / 1000)}`;
  },

  uuid: async () => constant((await import("uuid")).v4()),
  "uuid from a pool": async () => {
    const { v7 } = await import("uuid");
    return v7() && v7;
  },
  nanoid: async () => {
    const { nanoid } = await import("nanoid");
    return nanoid() && nanoid;
  },
  ulid: async () => constant((await import("ulid")).ulid()),
  cuid2: async () => constant((await import("@paralleldrive/cuid2")).createId()),
  bson: async () => {
    const { ObjectId } = await import("bson");
    return constant(new ObjectId().toHexString());
  },
  "Math.random": () => constant(Math.random()),
  "Math.random as text": () => constant(Math.random().toString(36)),
  "Math.random as a remainder": () => constant(Math.floor(Math.random() * 1e9) % 2),
  crypto: () => constant(unique()),
  "crypto as a remainder": () => constant(crypto.getRandomValues(new Uint8Array(1))[0] % 2),
  "a key": async () => {
    const { publicKey } = await crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, true, ["sign"]);
    return constant((await crypto.subtle.exportKey("jwk", publicKey)).x);
  },
  "Date.now as text": () => constant(Date.now().toString(36)),
  "Date as text": () => constant(new Date().toISOString()),
  "Date.now as a remainder": () => constant(Date.now() % 1000),
  "seconds as a remainder": () => constant(Math.floor(Date.now() / 1000) % 60),
  "readings in a millisecond": () => {
    let readings = 0;
    for (const began = Date.now(); Date.now() === began; ) readings++;
    return constant(readings);
  },
  "two readings": () => constant([Date.now(), Date.now()]),
  "performance.now": () => constant(performance.now()),
  "performance.now as text": () => constant(`${performance.now()}`),
  "performance.now as a remainder": () => constant(Math.floor(performance.now()) % 1000),
  timeOrigin: () => constant(performance.timeOrigin),
  hrtime: () => constant(process.hrtime.bigint()),
  "hrtime as a remainder": () => constant(process.hrtime()[1] % 1000),
  "a timer": () => setInterval(unique, 60_000) && unique,
  "a sleep": () => new Promise((resolve) => setTimeout(resolve, 1, unique)),
  "a metric": async () => (await import("@opentelemetry/api")).metrics.getMeter("a").createCounter("starts").add(1) ?? unique,
  "a file": async () => (await import("node:fs")).writeFileSync("/tmp/a", "a") ?? unique,
  "an open file": async () => (await import("node:fs")).openSync("/tmp", "r") && unique,

  large: () => constant(new Uint8Array(40 << 20).fill(1).length),
  values: () => constant(`${config("own")} ${secret("key")}`),
  "a counter": () => {
    const big = new Uint8Array(1 << 20);
    let attempts = 0;
    return () => {
      const later = new Uint8Array(1 << 20);
      const seen = `${++attempts} ${big.includes(1)} ${later.includes(1)}`;
      big.fill(1);
      later.fill(1);
      return seen;
    };
  },
};

const id = await starts[config("start")]();

// A start that takes under 2 ms is not replaced by a restore that would have to wait.
if (/count|Date.now$|hrtime later/.test(config("start"))) for (let sum = 0; sum < 200_000; ) sum++;

export default function handle(message) {
  if (message.type !== "pass") throw new Error(`<${id()}>`);
}
