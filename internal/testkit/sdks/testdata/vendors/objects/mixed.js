// Mixes the clients with the web's classes, and redirects the AWS SDK. It also runs with the packages of ../older.
import { IncomingMessage } from "node:http";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { GetObjectCommand, PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import axios from "axios";
import NodeFormData from "form-data";
import nodeFetch, { Headers as NodeHeaders, Request as NodeRequest, Response as NodeResponse } from "node-fetch";

let api;

const POST = { method: "POST", body: "abc", headers: { "X-Note": "note" } };
const credentials = { accessKeyId: "mock", secretAccessKey: "mock", sessionToken: "token" };

const send = (command, config) => new S3Client({ endpoint: api, region: "eu-west-1", forcePathStyle: true, requestChecksumCalculation: "WHEN_REQUIRED", credentials, ...config }).send(command);
const get = (Key) => send(new GetObjectCommand({ Bucket: "b", Key }));
const put = (Key, Body) => send(new PutObjectCommand({ Bucket: "b", Key, Body }));
const outcomes = (...calls) => Promise.all(calls.map((call) => call.then(({ ETag }) => ETag, (error) => error.$response?.statusCode ?? error)));
const seenBy = async (response) => (await response).headers.get("ETag");

async function* rows(pause) {
  yield Buffer.from("a");
  await sleep(pause);
  yield Buffer.from("b");
}

const sizeOf = async (chunks) => Buffer.concat(await Array.fromAsync(chunks)).length;

/** A response's second chunk waits for the host to read far ahead, so that a large one is possible. */
async function chunksDuring(download) {
  const sizes = [];
  const { _read: read, push } = IncomingMessage.prototype;
  IncomingMessage.prototype.push = function (chunk) {
    sizes.push(chunk?.length ?? 0);
    return push.call(this, chunk);
  };
  IncomingMessage.prototype._read = function () {
    void (sizes.length === 1 ? fetch(`${api}/streams/large`).then((response) => response.bytes()) : Promise.resolve()).then(() => read.call(this));
  };
  try {
    const { length } = await download();
    return `${length >> 20} ${Math.max(...sizes) > 65536 ? "large" : "small"}`;
  } finally {
    Object.assign(IncomingMessage.prototype, { _read: read, push });
  }
}

const verbs = {
  async spentInRequest() {
    const body = Readable.from(rows(0));
    await sizeOf(body);
    return nodeFetch(new NodeRequest(`${api}/b/a`, { ...POST, body })).then(seenBy, ({ message }) => message.match(/already been read/));
  },
  longStreams() {
    const putLong = (Key) => send(new PutObjectCommand({ Bucket: "b", Key, Body: Readable.from([Buffer.alloc(3e6)]), ContentLength: 3e6 }));
    return outcomes(putLong("a"), putLong("307-early"));
  },
  async copiesOfLargeChunk() {
    const chunk = Buffer.alloc(24 << 20);
    const before = process.memoryUsage().rss;
    await put("a", Readable.from([chunk]));
    return Math.round((process.memoryUsage().rss - before) / chunk.length);
  },
  async largeChunks() {
    const url = `${api}/streams/large`;
    const getLarge = async (Key) => (await send(new GetObjectCommand({ Bucket: "streams", Key, ChecksumMode: "ENABLED" }))).Body;
    const collected = [
      async () => (await axios.get(url, { responseType: "arraybuffer" })).data,
      async () => (await nodeFetch(url)).text(),
      async () => (await getLarge("large")).transformToString(),
      async () => (await getLarge("large-checked")).transformToByteArray(),
    ];
    const streamed = [
      async () => buffer((await axios.get(url, { responseType: "stream" })).data),
      async () => buffer((await nodeFetch(url)).body),
      async () => buffer(await getLarge("large")),
    ];
    const results = [];
    for (const download of [...collected, ...streamed]) results.push(await chunksDuring(download));
    return results;
  },
  redirectedStreams() {
    const putRows = (pause, ContentLength, config) => send(new PutObjectCommand({ Bucket: "b", Key: "307-early", Body: Readable.from(rows(pause)), ContentLength }), config);
    return outcomes(putRows(0), putRows(1200, 2), putRows(0, 2, { requestChecksumCalculation: "WHEN_SUPPORTED" }));
  },
  redirected: () => outcomes(get("303"), get("elsewhere"), put("307", new Blob(["ab"]))),
  notRedirected: () => outcomes(put("303", "a"), put("307", Readable.from([Buffer.alloc(1 << 20), Buffer.alloc(1)])), get("loop")),
  unknownLength: () => outcomes(put("a", Readable.from(rows(0))), put("a", Readable.from(rows(1200)))),
  requests: () => Promise.all([nodeFetch(new NodeRequest(`${api}/b/a`, POST)), nodeFetch(new Request(`${api}/b/a`, POST), { method: "PUT" })].map(seenBy)),
  hints: () => Promise.all([get("loop"), put("411", Readable.from(rows(0))), put("411", "a")].map((call) => call.catch(({ message }) => message.match(/redirect \(302|ContentLength/) ?? "none"))),
  async webStreamInForm() {
    const form = new NodeFormData();
    form.append("file", new Blob(["abc"]).stream(), "a.txt");
    return (await axios.post(`${api}/form`, form)).data;
  },
  async polyfilled() {
    const originals = { fetch, FormData, Headers, Request, Response };
    Object.assign(globalThis, { fetch: nodeFetch, FormData: NodeFormData, Headers: NodeHeaders, Request: NodeRequest, Response: NodeResponse });
    try {
      const [url, body] = [`${api}/b/a`, new Blob(["ab"])];
      return await Promise.all([fetch(new Request(url, POST)), fetch(url, { ...POST, body }), originals.fetch(url), axios.put(url, body)].map(seenBy));
    } finally {
      Object.assign(globalThis, originals);
    }
  },
  async pinned() {
    const controller = new AbortController();
    controller.abort("mine");
    const { data } = await axios.post(`${api}/type`, new Blob(["a"]), { headers: { "Content-Type": "application/x-www-form-urlencoded" } });
    return [data, (await nodeFetch(`${api}/b/204`)).body === null, await seenBy(nodeFetch(new NodeRequest(`${api}/b/a`, POST))), await nodeFetch(api, { signal: controller.signal }).catch(String)];
  },
};

export default async (message, unit) => {
  api = message.text();
  unit.send("own", String(await verbs[message.type]()));
};
