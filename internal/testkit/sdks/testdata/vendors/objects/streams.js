// Passes streams that fail between the HTTP clients. It also runs with the packages of ../older.
import { createReadStream, writeFileSync } from "node:fs";
import http from "node:http";
import { Readable, Stream, Writable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { GetObjectCommand, GetObjectTaggingCommand, PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { Upload } from "@aws-sdk/lib-storage";
import { FetchHttpHandler } from "@smithy/fetch-http-handler";
import axios from "axios";
import NodeFormData from "form-data";
import nodeFetch, { Request as NodeRequest, Response as NodeResponse } from "node-fetch";

let api;

const UNCHECKED = { requestChecksumCalculation: "WHEN_REQUIRED" };
const WITH_AGENT = { httpAgent: new http.Agent({ keepAlive: true }) };
const VIA_FETCH = { requestHandler: new FetchHttpHandler() };

const clientOf = (config) => new S3Client({ endpoint: api, region: "eu-west-1", forcePathStyle: true, credentials: { accessKeyId: "mock", secretAccessKey: "mock" }, ...config });
const get = async (Key, abortSignal, config) => (await clientOf(config).send(new GetObjectCommand({ Bucket: "streams", Key }), { abortSignal })).Body;
const put = async (Body, config, input) => (await clientOf(config).send(new PutObjectCommand({ Bucket: "streams", Key: "a", Body, ContentLength: 100, ...input }))).ETag;
const roundTrip = async () => (await fetch(`${api}/echo`)).text();
const requestOf = (body) => new NodeRequest(`${api}/echo`, { method: "PUT", body });
const megabytes = (count) => Readable.from(zeros(count));
const megabytesIn = async (response) => (await (await response).arrayBuffer()).byteLength / 2 ** 20;

function formOf(content, Form = NodeFormData) {
  const form = new Form();
  form.append("file", content.pipe || content.size ? content : Readable.fromWeb(content), "a.txt");
  return form;
}

async function* generate(failure) {
  yield Buffer.from("abc");
  if (failure) throw failure;
}

async function afterPromises() {
  for (let i = 0; i < 30; i++) await null;
}

function* zeros(mebibytes) {
  for (let i = 0; i < mebibytes * 16; i++) yield Buffer.alloc(65536);
}

/** Like the streams of older packages, it has neither an iterator nor unpipe. */
function legacy(source) {
  const stream = Object.assign(new Stream(), { readable: true, pause: () => source.pause(), resume: () => source.resume() });
  stream.pipe = (destination) => {
    for (const event of ["data", "end"]) source.on(event, (chunk) => stream.emit(event, chunk));
    return Stream.prototype.pipe.call(stream, destination);
  };
  return stream;
}

const sources = {
  fetch: async () => (await fetch(`${api}/streams/cut`)).body,
  s3: () => get("cut"),
  s3Checked: () => get("cut-checked"),
  s3ViaFetch: () => get("cut-checked", undefined, VIA_FETCH),
  s3Corrupt: () => get("corrupt-checked"),
  s3Aborted: (signal) => get("stalled-checked", signal),
  axios: async () => (await axios.get(`${api}/streams/cut`, { responseType: "stream" })).data,
  axiosAborted: async (signal) => (await axios.get(`${api}/streams/stalled`, { responseType: "stream", signal })).data,
  axiosLimited: async (signal) => (await axios.get(`${api}/streams/stalled`, { responseType: "stream", signal, maxContentLength: 1e8 })).data,
  nodeFetch: async () => (await nodeFetch(`${api}/streams/cut`)).body,
  nodeFetchAborted: async (signal) => (await nodeFetch(`${api}/streams/stalled`, { signal })).body,
  s3TimedOut: (signal) => get("stalled", signal),
  generator: () => Readable.from(generate(new Error("no more rows"))),
  destroyed() {
    const stream = new Readable({ read: () => stream.destroy() });
    return stream;
  },
};

const uploaders = {
  s3: (body) => put(body),
  s3Unchecked: (body) => put(body, UNCHECKED),
  s3ViaFetch: (body) => put(body, VIA_FETCH),
  axios: (body) => axios.put(`${api}/echo`, body),
  axiosWithAgent: (body) => axios.put(`${api}/echo`, body, WITH_AGENT),
  axiosForm: (body) => axios.put(`${api}/echo`, formOf(body)),
  axiosFormViaHttp: (body) => axios.put(`${api}/echo`, formOf(body), { maxRedirects: 0 }),
  nodeFetch: (body) => nodeFetch(`${api}/echo`, { method: "PUT", body }),
  nodeRequest: (body) => nodeFetch(requestOf(body.pipe ? body : Readable.fromWeb(body))),
  upload: (Body) => new Upload({ client: clientOf(), params: { Bucket: "streams", Key: "a", Body } }).done(),
};

const readers = { ...uploaders, whole: (body) => body.transformToString?.() ?? buffer(body) };

const formSenders = [
  async (url, body) => (await nodeFetch(url, { method: "POST", body })).text(),
  async (url, body) => (await fetch(url, { method: "POST", body })).text(),
  async (url, body) => (await axios.post(url, body)).data,
  async (url, body) => (await axios.post(url, body, { ...WITH_AGENT, maxRate: 1e10 })).data,
  async (url, body) => (await axios.post(url, body, { maxRedirects: 0 })).data,
];

const viaFetch = (body) => formSenders[1](`${api}/echo`, body);

const verbs = {
  /** A late reader gets a stream that may have failed already. */
  async relay(source, reader, when) {
    const controller = new AbortController();
    const abort = () => controller.abort(source === "s3TimedOut" ? new Error("too slow") : undefined);
    const body = await sources[source](controller.signal);
    if (when === "late") {
      abort();
      await roundTrip();
    }
    const outcome = readers[reader](body).then(() => "no error", (error) => error.message);
    await roundTrip();
    abort();
    return outcome;
  },
  async readTwice() {
    const body = Readable.from(generate());
    await buffer(body);
    const axiosViaHttp = () => axios.put(`${api}/echo`, body, { maxRedirects: 0 });
    const uses = [put, readers.upload, readers.axios, axiosViaHttp, readers.nodeFetch, readers.nodeRequest, async () => formOf(body)];
    return Promise.all(uses.map((use) => use(body).catch((error) => error.message.includes("already been read"))));
  },
  async readSlowly() {
    const body = await get("large-checked");
    for (let i = 0; i < 50; i++) await roundTrip();
    let size = 0;
    const waited = body.readableLength < 1 << 20;
    for await (const chunk of body) size += chunk.length;
    return [waited, size >> 20];
  },
  retriedBlob: () => put(new Blob(["blob"]), UNCHECKED, { Key: "busy-once", ContentLength: undefined }),
  generators: async () => [await put(generate(), UNCHECKED, { ContentLength: 3 }), await (await readers.nodeFetch(generate())).text()],
  forms: () => Promise.all([FormData, NodeFormData].map(async (Form) => (await axios.post(`${api}/form`, formOf(new Blob(["a"]), Form))).data)),
  async formValues() {
    const form = new NodeFormData();
    for (const value of ["x", 1, Uint16Array.of(0x6968)]) form.append("value", value);
    const values = (await new Response(form.getBuffer(), { headers: form.getHeaders() }).formData()).getAll("value");
    return [values.slice(0, 2), await values[2].text()];
  },
  async formsSentAgain() {
    const answers = [];
    for (const send of formSenders) {
      const form = formOf(new Blob(["a"]));
      await send(`${api}/reset`, form).catch(() => {});
      answers.push((await Promise.all([send(`${api}/form`, form), send(`${api}/form`, form)])).join(""));
      const once = formOf(Readable.from(generate()));
      await send(`${api}/form`, once);
      answers.push(await send(`${api}/form`, once).catch((error) => error.message.includes("already been sent") || error));
    }
    return answers;
  },
  formsRedirected: () => Promise.all(formSenders.slice(0, -1).map(async (send) => (await send(`${api}/moved`, formOf(new Blob(["a".repeat(2e6)])))).length / 1e6)),
  async formAsBuffer() {
    const form = formOf(new Blob(["a", "b"]));
    await axios.post(`${api}/form`, form);
    return (await axios.post(`${api}/form`, form.getBuffer(), { headers: form.getHeaders() })).data;
  },
  /** Each source closes, and a retry does not send its rest. */
  async rejectedUploads() {
    const url = `${api}/streams/rejected`;
    const sendToS3 = (config) => (body) => put(body, config, { Key: "rejected", ContentLength: 200 << 20 });
    const sendForms = formSenders.map((send) => (body) => send(url, formOf(body)));
    const lenient = (body) => axios.post(url, body, { ...WITH_AGENT, validateStatus: null });
    for (const send of [...formSenders.map((each) => (body) => each(url, body)), ...sendForms, lenient, sendToS3(), sendToS3(UNCHECKED)]) {
      const body = megabytes(200).on("error", () => {});
      const closed = new Promise((resolve) => body.on("close", resolve));
      await send(body).catch(() => {});
      await closed;
      if (body.readableEnded) return `${send} read all of its stream`;
      if (await readers.nodeFetch(body).catch(() => false)) return `${send} left a stream that can be sent`;
    }
    return "closed";
  },
  async uploadsInConstantMemory() {
    const before = process.memoryUsage().rss;
    const sizes = [];
    for (const options of [WITH_AGENT, { maxRate: 1e10 }, { maxBodyLength: 1e9 }]) {
      sizes.push((await axios.put(`${api}/large/a`, (await fetch(`${api}/download/80`)).body, options)).headers.etag);
    }
    sizes.push((await axios.put(`${api}/large/a`, legacy(megabytes(80)))).headers.etag);
    return [sizes, process.memoryUsage().rss - before < 40 << 20];
  },
  async stalledSources() {
    const url = `${api}/echo`;
    const sends = [fetch, nodeFetch].map((send) => (body, signal) => send(url, { method: "PUT", body, signal }));
    sends.push((body, signal) => axios.put(url, body, { signal }), (body, signal) => axios.put(url, body, { signal, ...WITH_AGENT }), (body) => axios.put(url, body, { timeout: 1 }));
    return Promise.all(sends.map((send) => send(new Readable({ read() {} }), AbortSignal.timeout(1)).catch(({ message }) => /abort|cancel|timeout/.test(message))));
  },
  async s3WaitsForServer() {
    const [body, client] = [megabytes(4), clientOf()];
    let wasRead;
    const delay = (next) => async (args) => {
      for (let i = 0; i < 20; i++) await roundTrip();
      wasRead = body.readableEnded;
      return next(args);
    };
    client.middlewareStack.add(delay, { step: "finalizeRequest" });
    const { ETag } = await client.send(new PutObjectCommand({ Bucket: "large", Key: "a", Body: body, ContentLength: 4 << 20 }));
    return [wasRead, ETag];
  },
  async s3FlowingStream() {
    const body = new Readable({ read() {} });
    await new Promise((resolve) => body.once("data", resolve).push("lost"));
    return put(body).catch(({ message }) => message.includes("flowing"));
  },
  async partlyReadSources() {
    const whileWatched = (body) => body.on("data", () => {});
    const whilePiped = (body) => body.pipe(new Writable({ highWaterMark: 1, write() {} }));
    const sends = [...Object.values(uploaders), viaFetch, (body) => viaFetch(formOf(body, FormData))];
    for (const read of [whileWatched, whilePiped, viaFetch, readers.upload]) {
      for (const send of sends) {
        const body = new Readable({ read() {} });
        body.push("lost");
        const first = read(body);
        await roundTrip();
        const outcome = (async () => send(body))().catch(({ message }) => message);
        body.push(null);
        if (!/already been read|lost its first bytes/.test(await outcome)) return `${send} after ${read}: ${await outcome}`;
        await first;
      }
    }
    return "rejected";
  },
  /** It follows the advice in the error of partlyReadSources. */
  async pausedSources() {
    const sends = formSenders.flatMap((send) => [(body) => send(`${api}/echo`, body), (body) => send(`${api}/form`, formOf(body))]);
    let answers = "";
    for (const send of [...sends, (body) => put(body, UNCHECKED, { ContentLength: 1 }), (body) => new NodeResponse(body).text()]) {
      const body = Readable.from([Buffer.from("a")]).on("data", () => {}).pause();
      await roundTrip();
      answers += await send(body);
    }
    return answers;
  },
  /** Code that has read a header on purpose may upload the rest. */
  async skippedHeaders() {
    const skips = [(body, done) => body.once("data", done), (body, done) => body.on("data", (chunk) => `${chunk}` === "header" && done(body.pause()))];
    const answers = [];
    for (const skip of skips) {
      for (const send of formSenders) {
        const body = new Readable({ read() {} });
        await new Promise((resolve) => skip(body, resolve).push("header"));
        const answer = send(`${api}/echo`, body);
        await roundTrip();
        for (const chunk of ["a", null]) body.push(chunk);
        answers.push(await answer);
      }
    }
    return answers.join("");
  },
  async watchedSources() {
    const client = axios.create();
    client.interceptors.request.use((config) => roundTrip().then(() => config));
    const viaAxios = [{}, WITH_AGENT].map((options) => async (body) => (await client.put(`${api}/echo`, body, options)).data);
    const others = [(body) => put(body, UNCHECKED, { ContentLength: 1 }), async (body) => (await readers.upload(body)).ETag, (body) => formSenders[0](`${api}/echo`, body)];
    const inObject = async (file) => (await afterPromises().then(() => axios.postForm(`${api}/form`, { file }))).data;
    const sendLater = async (...args) => (await afterPromises().then(() => fetch(...args))).text();
    const inRequest = (body) => sendLater(new Request(`${api}/echo`, { method: "PUT", body }));
    const inForms = [FormData, NodeFormData].map((Form) => (body) => sendLater(`${api}/form`, { method: "POST", body: formOf(body, Form) }));
    const answers = [];
    for (const send of [...viaAxios, ...others, inObject, inRequest, ...inForms]) {
      let watched = "";
      const body = Readable.from([Buffer.from("a")]).on("data", (chunk) => {
        watched += chunk;
      });
      answers.push((await send(body)) + watched);
    }
    return answers;
  },
  async sharedGenerator() {
    const body = generate();
    const send = () => put(body, UNCHECKED, { ContentLength: 3 });
    return [await send(), await send().catch(({ message }) => message.includes("already been read"))];
  },
  async sharedSources() {
    const answers = [];
    for (const send of formSenders.slice(1)) {
      const body = Readable.from(["a", "b"]);
      answers.push(await Promise.all([send(`${api}/echo`, body), send(`${api}/echo`, body).catch(({ message }) => message.includes("already been read"))]));
    }
    return answers;
  },
  async reusedBuffer() {
    const [form, bytes] = [new NodeFormData(), Object.assign(Buffer.from("a"), { name: "a.txt" })];
    form.append("file", bytes);
    bytes.fill("b");
    return [await formSenders[0](`${api}/form`, form), `${form.getBuffer()}`.includes("a.txt")];
  },
  async formPipedTwice() {
    const form = formOf(Readable.from(generate()));
    await buffer(form);
    return new Promise((resolve) => form.pipe(http.request(`${api}/echo`, { method: "PUT" }).on("error", ({ message }) => resolve(message.includes("already been sent")))));
  },
  async relayedLengths() {
    const download = async (key) => (await axios.get(`${api}/streams/${key}`, { responseType: "stream" })).data;
    const lengths = [];
    for (const send of formSenders) lengths.push((await send(`${api}/length`, await download("large"))) >> 20, (await send(`${api}/length`, formOf(await download("large")))) >> 20);
    return [lengths.join(""), (await axios.put(`${api}/large/a`, await download("gzip"))).headers.etag];
  },
  fileLengths() {
    writeFileSync("/tmp/upload", Buffer.alloc(2e6));
    return Promise.all(formSenders.map(async (send) => (await send(`${api}/length`, createReadStream("/tmp/upload"))) / 1e6));
  },
  async decompressedInForm() {
    const form = formOf((await axios.get(`${api}/streams/gzip`, { responseType: "stream" })).data);
    const length = await new Promise((resolve) => form.getLength((_, known) => resolve(known)));
    return length === undefined || length === (await buffer(form)).length;
  },
  async uploadsRedirected() {
    const post = (path, body, options = WITH_AGENT) => axios.post(`${api}/${path}`, body, options).then(({ data }) => data.length, ({ message }) => message.includes("use the final URL"));
    const blob = new Blob(["a".repeat(2e6)]);
    return [await post("moved", formOf(blob, FormData)), await post("moved", formOf(Readable.from(generate()))), await post("moved", megabytes(2)), await post("moved", megabytes(2), {}), await post("done", megabytes(2))];
  },
  async uploadHeaders() {
    const sent = async (type, options) => (await axios.post(`${api}/type`, new Blob(["a"], { type }), options)).data;
    const headers = { "Content-Type": "c/d" };
    return Promise.all([{}, WITH_AGENT].flatMap((options) => [sent("a/b", options), sent("a/b", { ...options, headers }), sent("", options)]));
  },
  async legacyStream() {
    const post = (path, source, options) => axios.post(`${api}/${path}`, legacy(source), options).then(({ data }) => data, ({ message }) => message.includes("use the final URL") || message);
    const unfinished = megabytes(200);
    const beforeRedirect = () => process.nextTick(() => unfinished.emit("data", "late"));
    return [await post("echo", Readable.from(["old"])), await post("moved", megabytes(2)), await post("done", megabytes(2)), await post("done-early", unfinished, { beforeRedirect })];
  },
  async retriedConfigs() {
    const given = { url: `${api}/echo`, method: "PUT", data: new Blob(["a"]), paramsSerializer: { serialize: String }, httpVersion: 2, ...WITH_AGENT };
    const outcomes = [await axios(given), await axios({ ...given, url: `${api}/missing` }).catch((error) => error)];
    return outcomes.map(({ config }) => config.data === given.data && config.paramsSerializer.serialize === String);
  },
  async nodeFetchBodyUsed() {
    const response = await nodeFetch(`${api}/done`);
    await buffer(response.body);
    return response.text().catch(({ message }) => message.includes("already been read"));
  },
  async abortedResult() {
    const controller = new AbortController();
    const client = clientOf({ maxAttempts: 1 });
    const abortAfterHeaders = (next) => (args) => next(args).finally(() => void roundTrip().then(() => controller.abort(new Error("too slow"))));
    client.middlewareStack.add(abortAfterHeaders, { step: "deserialize", priority: "low" });
    return client.send(new GetObjectTaggingCommand({ Bucket: "streams", Key: "stalled" }), { abortSignal: controller.signal }).catch(({ message, $metadata }) => [message, $metadata.attempts]);
  },
  async formParts() {
    const parsed = async (form) => new Response(await formSenders[0](`${api}/echo`, form), { headers: form.getHeaders() }).formData();
    const form = new NodeFormData();
    const empty = await parsed(form);
    const responses = await Promise.all([`${api}/streams/marked`, "/"].map((path) => new Promise((resolve) => http.get(api, { path }, resolve))));
    const files = new NodeFormData();
    for (const value of [Buffer.from("a"), Readable.from(generate()), ...responses]) files.append("file", value);
    return [[...empty].length, (await parsed(files)).getAll("file").map(({ name }) => name)];
  },
  async uploadOptions() {
    const seen = {};
    await axios.post(`${api}/form`, formOf(new Blob([new Uint8Array(2e6)])), { onUploadProgress: (event) => Object.assign(seen, event) });
    await axios.post(`${api}/moved`, formOf(new Blob(["a"])), { beforeRedirect: ({ path }) => Object.assign(seen, { path }) });
    await axios.post(`${api}/echo`, "text", { responseType: "blob", onUploadProgress: ({ loaded }) => Object.assign(seen, { ofText: loaded }) });
    return [seen.progress, seen.loaded > 2e6, seen.path, seen.ofText];
  },
  nodeRequests: async () => [await megabytesIn(readers.nodeRequest(megabytes(2))), await (await nodeFetch(`${api}/echo`, requestOf("a"))).text()],
  async nodeFetchResponses() {
    const echo = (body) => nodeFetch(`${api}/echo`, { method: "POST", body });
    const file = new File([await (await echo("blob")).blob()], "a.txt");
    const [marked, invalid] = [await echo("\ufeff1"), await echo("{")];
    return [await file.text(), await marked.json(), await invalid.json().catch(() => "invalid")];
  },
  /** Version 3 knows forms and Blobs, and version 2 does not. */
  async nodeFetchConstructors() {
    const blob = new Blob(["a"]);
    const post = async (path, body) => (await nodeFetch(new NodeRequest(`${api}/${path}`, { method: "POST", body }))).text();
    const isRejected = ({ message }) => message.includes("use the global");
    const isKeptOrRejected = (text) => text.then((got) => got === "a", isRejected);
    const ofResponse = async (body) => new NodeResponse(body).text();
    const streams = [post("echo", blob.stream()), ofResponse(blob.stream())].map((text) => text.catch(isRejected));
    return Promise.all([...streams, ...[post("form", formOf(blob, FormData)), post("echo", blob), ofResponse(blob)].map(isKeptOrRejected)]);
  },
  nodeRequestViaFetch: async () => (await nodeFetch(new NodeRequest(`${api}/echo`, { method: "POST" }), { body: new Blob(["a"]) })).text(),
  /** It makes more calls than limits.http_open allows at once. */
  async abandon(source) {
    for (let i = 0; i < 17; i++) (await sources[source]()).destroy();
    return "closed";
  },
  async axiosBodies() {
    const { config } = await axios.post(`${api}/echo`, "a");
    const bodies = ["longer", Buffer.from("b")];
    return Promise.all(bodies.map(async (data) => (await axios({ ...config, data, transformRequest: [] })).data));
  },
  async byteOrderMarks() {
    const { data } = await axios.get(`${api}/streams/marked`, { responseEncoding: "utf-8" });
    return [data, await (await get("marked")).transformToString()];
  },
  async localResponses() {
    const { data } = await axios.get("data:application/x-www-form-urlencoded,a=1", { responseType: "formData" });
    return [data.get("a"), (await axios.get("data:,[2]")).data, await (await nodeFetch("data:,3")).text()];
  },
  errorAsJson: () => axios.get(`${api}/reset`).catch((error) => JSON.stringify(error.request)),
  async responsesAsJson() {
    const responses = [await axios.get(`${api}/echo`), await axios.get(`${api}/missing`).catch((error) => error.response)];
    return JSON.parse(JSON.stringify(responses)).map(({ status }) => status);
  },
};

export default async (message, unit) => {
  const [verb, ...args] = message.type.split("/");
  api = message.text();
  unit.send("own", String(await verbs[verb](...args)));
};
