// Uses the clients as their builds for browsers allow. It also runs with the packages of ../older.
import { once } from "node:events";
import { IncomingMessage } from "node:http";
import { PassThrough, Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { GetObjectCommand, PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { NodeHttp2Handler } from "@smithy/node-http-handler";
import axios from "axios";
import NodeFormData from "form-data";
import nodeFetch, { Headers as NodeHeaders, Request as NodeRequest, Response as NodeResponse } from "node-fetch";

let api;

const POST = { method: "POST", body: "abc", headers: { "X-Note": "note" } };
const credentials = { accessKeyId: "mock", secretAccessKey: "mock", sessionToken: "token" };

const send = (command, config) => new S3Client({ endpoint: api, region: "eu-west-1", forcePathStyle: true, requestChecksumCalculation: "WHEN_REQUIRED", credentials, ...config }).send(command);
const get = (Key) => send(new GetObjectCommand({ Bucket: "b", Key }));
const put = (Key, Body, requestHandler) => send(new PutObjectCommand({ Bucket: "b", Key, Body }), { requestHandler });
const outcomes = (...calls) => Promise.all(calls.map((call) => call.then(({ ETag }) => ETag, (error) => error.$response?.statusCode ?? error)));
const seenBy = async (response) => (await response).headers.get("ETag");

async function* rows(pause) {
  yield Buffer.from("a");
  await sleep(pause);
  yield Buffer.from("b");
}

const sizeOf = async (chunks) => Buffer.concat(await Array.fromAsync(chunks)).length;

const readersOfRest = [
  sizeOf,
  (body) => sizeOf(body.values()),
  (body) => sizeOf(body.pipe(new PassThrough())),
  async (body) => {
    const chunks = [];
    await once(body.on("data", (chunk) => chunks.push(chunk)), "end");
    return sizeOf(chunks);
  },
];

async function sizeAfterRelease(isWaiting, readRest) {
  const { body } = await nodeFetch(`${api}/halves`);
  const sendHalf = () => fetch(`${api}/next-half`);
  const reader = body.getReader();
  await sendHalf();
  const { value } = await reader.read();
  if (isWaiting) await Promise.race([reader.read(), fetch(`${api}/b/a`)]);
  reader.releaseLock();
  await sendHalf();
  await fetch(`${api}/b/a`);
  return value.length + (await readRest(body));
}

async function watchedAfterRelease() {
  const { body } = await nodeFetch(`${api}/halves`);
  let watched = "";
  const reader = body.on("data", (chunk) => { watched += chunk; }).getReader();
  await Promise.race([reader.read(), fetch(`${api}/b/a`)]);
  reader.releaseLock();
  for (const path of ["next-half", "next-half", "b/a"]) await fetch(`${api}/${path}`);
  return [await sizeOf(body), watched];
}

async function afterFirstRead() {
  const { body } = await nodeFetch(`${api}/type`, POST);
  const reader = body.getReader();
  await reader.read();
  reader.releaseLock();
  await fetch(`${api}/b/a`);
  return body;
}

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
  watchedAfterRelease,
  async alternatingReaders() {
    const parts = Array.from({ length: 60 }, (_, i) => Buffer.from(new Uint8Array(1 + ((i * 40503) % 150000)).fill(i)));
    const { body } = new NodeResponse(Readable.from(parts, { objectMode: false }));
    const chunks = [];
    for (let turn = 0; !body.readableEnded; turn++) {
      for await (const chunk of turn % 3 ? body.values({ preventCancel: true }) : body.iterator({ destroyOnReturn: false })) {
        chunks.push(chunk);
        break;
      }
      if (turn % 2) await sleep(0);
    }
    return Buffer.concat(chunks).equals(Buffer.concat(parts));
  },
  ownBodies() {
    class Cached extends NodeResponse {
      #body = "own";
      get body() {
        return this.#body;
      }
    }
    return [new Cached("a").body, NodeResponse.json(1).clone().body instanceof ReadableStream];
  },
  async spentInRequest() {
    const body = Readable.from(rows(0));
    await sizeOf(body);
    return fetch(new NodeRequest(`${api}/b/a`, { ...POST, body })).then(seenBy, ({ message }) => message.match(/already been read/));
  },
  async rewrapped() {
    const viaAxios = async (path, config) => (await axios(api + path, { responseType: "stream", ...config })).data;
    const viaNodeFetch = async (path, init) => (await nodeFetch(api + path, init)).body;
    const empty = [viaNodeFetch("/b/204"), viaNodeFetch("/streams/marked", { method: "HEAD" }), (await nodeFetch(`${api}/b/204`)).clone().body, viaAxios("/b/204", { onDownloadProgress() {} })];
    const bodies = [...empty, viaNodeFetch("/streams/marked"), viaAxios("/streams/marked")];
    return Promise.all(bodies.map(async (body) => new Response(await body, { status: 204 }).status).map((made) => made.catch(({ name }) => name)));
  },
  lateOptionsOfHttp2: () => outcomes(put("a", "a", NodeHttp2Handler.create(async () => ({ cache: "no-store" })))),
  async watchedWhileLocked() {
    const { body } = await nodeFetch(`${api}/type`, POST);
    const reader = body.getReader();
    body.on("data", () => {});
    await fetch(`${api}/b/a`);
    return (await reader.read()).done;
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
  emptyRest: async () => outcomes(put("a", await afterFirstRead())),
  drainedRest: async () => (await once((await afterFirstRead()).resume(), "end")).length,
  async constructedReader() {
    const reader = new ReadableStreamDefaultReader(new NodeResponse("abc").body);
    return [(await reader.read()).value.length, (await reader.read()).done, reader.constructor === ReadableStreamDefaultReader];
  },
  async optionsOfRequest() {
    const request = new NodeRequest(new NodeRequest(`${api}/b/a`, { cache: "no-store" }), { credentials: "include" }).clone();
    return [request.cache, request.credentials, request.mode, request.signal.aborted, await seenBy(nodeFetch(request)), await seenBy(nodeFetch(`${api}/b/a`, { cache: "no-cache" }))];
  },
  lateOptionsOfFetch: () => outcomes(put("a", "a", async () => ({ cache: "no-store" })), put("307", "a", async () => ({ requestInit: () => ({ redirect: "manual" }) }))),
  redirectedStreams() {
    const putRows = (pause, ContentLength, config) => send(new PutObjectCommand({ Bucket: "b", Key: "307-early", Body: Readable.from(rows(pause)), ContentLength }), config);
    return outcomes(putRows(0), putRows(1200, 2), putRows(0, 2, { requestChecksumCalculation: "WHEN_SUPPORTED" }));
  },
  optionsOfFetch: () =>
    outcomes(
      put("a", "a", { requestInit: () => ({ headers: POST.headers }) }),
      put("a", "a", { cache: "no-store" }),
      put("307", "a", { requestInit: () => ({ redirect: "manual" }) }),
    ),
  redirected: () => outcomes(get("303"), get("elsewhere"), put("307", new Blob(["ab"]))),
  notRedirected: () => outcomes(put("303", "a"), put("307", Readable.from([Buffer.alloc(1 << 20), Buffer.alloc(1)])), get("loop")),
  unknownLength: () => outcomes(put("a", Readable.from(rows(0))), put("a", Readable.from(rows(1200)))),
  async downloads() {
    const bodies = [(await get("a")).Body, (await axios.get(`${api}/b/a`, { responseType: "stream" })).data, (await nodeFetch(`${api}/b/a`)).body];
    return bodies.map((body) => body instanceof ReadableStream && body.locked === false && body.getReader() && body.locked);
  },
  requests: () => Promise.all([fetch(new NodeRequest(`${api}/b/a`, POST)), nodeFetch(new NodeRequest(new Request(`${api}/b/a`, POST), { method: "PUT" }))].map(seenBy)),
  instances() {
    const pairs = [[Headers, NodeHeaders], [Request, NodeRequest, api], [Response, NodeResponse]];
    const isOnlyOf = (value, Class) => value instanceof Class && !(value instanceof class extends Class {}) && !(value instanceof FormData);
    return pairs.map(([Web, OfPackage, url]) => isOnlyOf(new OfPackage(url), Web) && isOnlyOf(new Web(url), OfPackage));
  },
  async released() {
    const sizes = [];
    for (const isWaiting of [false, true]) for (const readRest of readersOfRest) sizes.push(await sizeAfterRelease(isWaiting, readRest));
    return sizes;
  },
  async checksummed() {
    const command = new PutObjectCommand({ Bucket: "b", Key: "a", Body: new Blob(["a"]).stream() });
    return (await send(command, { requestChecksumCalculation: "WHEN_SUPPORTED" })).$metadata.httpStatusCode;
  },
  hints: () => Promise.all([get("loop"), put("411", Readable.from(rows(0))), put("411", "a")].map((call) => call.catch(({ message }) => message.match(/redirect \(302|ContentLength/) ?? "none"))),
  cookies: () => new Headers(new NodeHeaders([["Set-Cookie", "a=1"], ["Set-Cookie", "b=2"]])).getSetCookie().join("+"),
  async webStreamInForm() {
    const form = new NodeFormData();
    form.append("file", new Blob(["abc"]).stream(), "a.txt");
    return (await axios.post(`${api}/form`, form)).data;
  },
  statics: () => [NodeResponse.redirect(api).status, NodeResponse.error().type],
  async abortedClone() {
    const controller = new AbortController();
    const text = (await nodeFetch(`${api}/streams/stalled`, { signal: controller.signal })).clone().text();
    controller.abort();
    return text.catch(({ name }) => name);
  },
  async polyfilled() {
    const originals = { fetch, FormData, Headers, Request, Response };
    Object.assign(globalThis, { fetch: nodeFetch, FormData: NodeFormData, Headers: NodeHeaders, Request: NodeRequest, Response: NodeResponse });
    try {
      const [url, body, form] = [`${api}/b/a`, new Blob(["ab"]), new FormData()];
      form.append("a", "1");
      const seen = await Promise.all([fetch(new Request(url, POST)), fetch(url, { ...POST, body }), originals.fetch(url), axios.put(url, body)].map(seenBy));
      const parsed = await new Response(new URLSearchParams("b=2")).formData();
      return [seen, new Headers() instanceof Headers, form.get("a"), parsed.get("b"), await Response.json(3).json()];
    } finally {
      Object.assign(globalThis, originals);
    }
  },
  async pinned() {
    const controller = new AbortController();
    controller.abort("mine");
    const { data } = await axios.post(`${api}/type`, new Blob(["a"]), { headers: { "Content-Type": "application/x-www-form-urlencoded" } });
    return [data, (await nodeFetch(`${api}/b/204`)).body === null, await nodeFetch(api, { signal: controller.signal }).catch(String)];
  },
};

export default async (message, unit) => {
  api = message.text();
  unit.send("own", String(await verbs[message.type]()));
};
