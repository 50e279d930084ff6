// A program whose package.json pins the clients to "browser", and that gives the AWS SDK its transport. It uses Node's streams and Buffers.
import { Readable } from "node:stream";
import { GetObjectCommand, PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { FetchHttpHandler } from "@smithy/fetch-http-handler";
import axios from "axios";
import FormData from "form-data";

const textOf = (stream) => new Promise((resolve) => stream.once("data", (chunk) => resolve(chunk.toString("utf8"))));
const streamOf = (text) => Readable.from([Buffer.from(text)]);

function storeOf(endpoint, requestHandler) {
  const s3 = new S3Client({ endpoint, requestHandler, maxAttempts: 1, region: "eu-west-1", forcePathStyle: true, credentials: { accessKeyId: "mock", secretAccessKey: "mock" } });
  return {
    put: async (Body, ContentLength) => (await s3.send(new PutObjectCommand({ Bucket: "shop", Key: "a", Body, ContentLength }))).ETag,
    get: async (Key) => (await s3.send(new GetObjectCommand({ Bucket: "shop", Key }))).Body,
  };
}

async function transfer({ put, get }) {
  const packed = await (await get("packed")).transformToByteArray();
  return [await put(streamOf("stream"), 6), await put(new Blob(["blob"])), await textOf(await get("a")), `gzip ${packed[0] === 0x1f}`];
}

const verbs = {
  s3: (api) => transfer(storeOf(api)),
  fetchHandler: (api) => transfer(storeOf(api, new FetchHttpHandler())),
  dotsInKey: (api) => storeOf(api, new FetchHttpHandler()).get("a/../b").then(() => "another object", (error) => error.name),
  requestTimeout: (api) => storeOf(api, { requestTimeout: 20 }).get("hang").catch((error) => `${error.name} ${error.message.includes("20 ms")}`),
  async progress(api) {
    const loaded = [];
    for (const body of ["text", new Blob(["a"]), streamOf("stream")]) await axios.post(`${api}/echo`, body, { onUploadProgress: (event) => loaded.push(event.loaded) });
    return loaded;
  },
  async axios(api) {
    const form = new FormData();
    form.append("file", Buffer.from("form"), "a.txt");
    const echo = async (data, responseType) => (await axios.post(`${api}/echo`, data, { responseType })).data;
    const posted = await axios.post(`${api}/form`, form, { headers: form.getHeaders(), proxy: { host: "127.0.0.1", port: 1 } });
    const broken = await axios.get(`${api}/reset`).catch((error) => error.code);
    return [posted.data, (await echo("buffer", "arraybuffer")).toString("utf8"), await textOf(await echo(streamOf("stream"), "stream")), broken];
  },
};

export default async (message, unit) => unit.send("own", String(await verbs[message.type](message.text())));
