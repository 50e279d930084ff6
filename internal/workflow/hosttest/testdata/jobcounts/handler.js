// Returns the calls that take another number of promise jobs in a workflow's function than they do when 0.7 builds this file.
import { pbkdf2 } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import fsp from "node:fs/promises";
import { createInterface } from "node:readline";
import { PassThrough, Readable, Writable } from "node:stream";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import zlib from "node:zlib";
import { workflow } from "parley";

const [FILE, OTHER] = ["/tmp/a", "/tmp/b"];
const BYTES = Buffer.from("a\nb\n");

const drain = async (items) => {
  for await (const _ of items);
};
const calledBack = (call, ...args) => new Promise((resolve) => call(...args, resolve));
const withHandle = (use) => async () => use(await fsp.open(FILE, "r+"));
const sink = () => new Writable({ write: (_chunk, _encoding, done) => done() });
const form = () => new Response("a=1", { headers: { "Content-Type": "application/x-www-form-urlencoded" } }).formData();
const hmacKey = () => crypto.subtle.importKey("raw", BYTES, { name: "HMAC", hash: "SHA-256" }, true, ["sign"]);

const calls = {
  writeFile: [1, () => fsp.writeFile(FILE, BYTES)],
  writeChunks: [10, () => fsp.writeFile(OTHER, [BYTES])],
  appendFile: [3, () => fsp.appendFile(OTHER, BYTES)],
  readFile: [1, () => fsp.readFile(FILE)],
  missingFile: [2, () => fsp.stat("/tmp/x").catch(() => {})],
  cp: [1, () => fsp.cp(FILE, OTHER)],
  cpCallback: [2, () => calledBack(fs.cp, FILE, OTHER)],
  statCallback: [2, () => calledBack(fs.stat, FILE)],
  dirRead: [1, () => fs.opendirSync("/tmp").read()],
  dirEntries: [7, () => drain(fs.opendirSync("/tmp"))],
  handleRead: [5, withHandle((file) => fsp.readFile(file))],
  handleWrite: [4, withHandle((file) => file.writeFile(BYTES))],
  handleAppend: [6, withHandle((file) => fsp.appendFile(file, BYTES))],
  handleStream: [12, withHandle((file) => once(file.createReadStream().resume(), "close"))],
  streamOpen: [2, () => once(fs.createReadStream(FILE), "open")],
  streamRead: [22, () => text(fs.createReadStream(FILE))],
  streamFinish: [4, () => once(fs.createWriteStream(OTHER).end("a"), "finish")],
  streamCopy: [11, () => pipeline(fs.createReadStream(FILE), fs.createWriteStream(OTHER))],
  lines: [9, () => drain(createInterface({ input: Readable.from([BYTES]) }))],
  pipeline: [7, () => pipeline(Readable.from([BYTES]), new PassThrough(), sink())],
  toWeb: [8, () => drain(Readable.toWeb(Readable.from([BYTES])))],
  fromWeb: [16, () => drain(Readable.fromWeb(new Blob([BYTES]).stream()))],
  gzip: [3, () => calledBack(zlib.gzip, BYTES)],
  gzipStream: [9, () => pipeline(Readable.from([BYTES]), zlib.createGzip(), sink())],
  gzipLarge: [7, () => pipeline(Readable.from([Buffer.alloc(3 << 20)]), zlib.createGzip({ level: 0 }), new Writable({ write: (_chunk, _encoding, done) => queueMicrotask(done) }))],
  gzipFlushed: [1, () => new Promise((resolve) => zlib.createGzip().on("data", resolve).flush())],
  gzipFlowing: [3, () => once(zlib.createGzip().resume().end(BYTES), "end")],
  gunzipStream: [9, () => pipeline(Readable.from([zlib.gzipSync(BYTES)]), zlib.createGunzip(), sink())],
  gunzipFlowing: [3, () => once(zlib.createGunzip().resume().end(zlib.gzipSync(BYTES)), "end")],
  gunzipLarge: [53, () => drain(zlib.createGunzip().end(zlib.gzipSync(Buffer.alloc(3 << 20))))],
  compression: [19, () => drain(new Blob([BYTES]).stream().pipeThrough(new CompressionStream("gzip")).pipeThrough(new DecompressionStream("gzip")))],
  blobText: [2, () => new Blob([BYTES]).text()],
  blobBytes: [1, () => new Blob([BYTES]).bytes()],
  blobBuffer: [2, () => new Blob([BYTES]).arrayBuffer()],
  fileBlob: [1, () => fs.openAsBlob(FILE)],
  responseJson: [2, () => new Response("1").json()],
  responseOfBlob: [14, () => new Response(new Blob([BYTES])).text()],
  responseOfWeb: [14, () => new Response(new Blob([BYTES]).stream()).text()],
  responseOfStream: [18, () => new Response(Readable.from([BYTES])).text()],
  responseOfForm: [22, async () => new Response(await form()).text()],
  responseBody: [6, () => drain(new Response("a").body)],
  digest: [1, () => crypto.subtle.digest("SHA-256", BYTES)],
  sign: [4, async () => crypto.subtle.sign("HMAC", await hmacKey(), BYTES)],
  exportKey: [4, async () => crypto.subtle.exportKey("raw", await hmacKey())],
  pbkdf2: [3, () => calledBack(pbkdf2, "a", "b", 1, 8, "sha256")],
};

async function jobsOf(call) {
  let isDone = false;
  const done = call().finally(() => {
    isDone = true;
  });
  let jobs = 0;
  for (; !isDone; jobs++) await null;
  await done;
  return jobs;
}

export default workflow(async () => {
  const changed = [];
  for (const [name, [want, call]] of Object.entries(calls)) {
    const got = await jobsOf(call);
    if (got !== want) changed.push(`${name} takes ${got}, want ${want}`);
  }
  return changed;
});
