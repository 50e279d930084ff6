// Runs a case and describes its result. Node and the plugin both run this file.
import buffer from "node:buffer";
import nodeCrypto from "node:crypto";
import events from "node:events";
import path from "node:path";
import querystring from "node:querystring";
import stream from "node:stream";
import url from "node:url";
import util from "node:util";
import zlib from "node:zlib";
import * as files from "./files.js";
import * as requests from "./http.js";
import required from "./required.cjs";

/** Errors are compared by name, because their messages are not standardized. */
function show(value, parents = []) {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "function") return "function";
  if (typeof value !== "object" || value === null) return Object.is(value, -0) ? "-0" : String(value);
  if (parents.includes(value)) return "circular";
  const inner = (item) => show(item, [...parents, value]);
  const tag = Object.prototype.toString.call(value).slice(8, -1);
  if (value instanceof Error) return value.name;
  if (value instanceof Date) return `Date(${value.getTime()})`;
  if (value instanceof RegExp) return String(value);
  if (value instanceof ArrayBuffer) return `${tag}[${new Uint8Array(value)}]`;
  if (Symbol.iterator in value) return `${tag}[${Array.from(value, inner)}]`;
  return `${tag}{${Object.entries(value).map(([key, item]) => `${key}:${inner(item)}`)}}`;
}

/** What the cases can use besides the globals. */
const helpers = {
  ...{ buffer, nodeCrypto, events, path, querystring, stream, url, util, zlib, required },
  ...files,
  ...requests,
  utf8: (text) => new TextEncoder().encode(text),
  hex: (text) => new Uint8Array(Buffer.from(text, "hex")),
  sorted: (object) => Object.entries(object).sort(),
  gunzipStream: () => new DecompressionStream("gzip"),
  sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
  async manyJobs() {
    for (let i = 0; i < 50; i++) await null;
  },
  async ticksDuring(work) {
    let ticks = 0;
    process.nextTick(() => ticks++);
    await work();
    return ticks;
  },
  pick: (object, ...names) => names.map((name) => object[name]),
  streamOf: (...chunks) =>
    new ReadableStream({
      start(controller) {
        for (const chunk of chunks) controller.enqueue(chunk);
        controller.close();
      },
    }),
  async drain(stream) {
    const chunks = [];
    for await (const chunk of stream) chunks.push(chunk);
    return chunks;
  },
};

/** The names that a case can use besides the globals. */
export const scopeOf = (api) => ({ ...helpers, api, echo: (init, path = "/echo") => fetch(api + path, init).then((response) => response.json()) });

export async function evaluate(script) {
  try {
    return show(await script());
  } catch (error) {
    return `throws ${show(error)}`;
  }
}
