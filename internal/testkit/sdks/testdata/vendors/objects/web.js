// Programs that give the clients the web's bodies. The mock echoes what it gets.
import { Readable } from "node:stream";
import { KinesisClient, PutRecordCommand } from "@aws-sdk/client-kinesis";
import { GetObjectCommand, PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import axios from "axios";
import NodeFormData from "form-data";

const clientOf = (endpoint, Client = S3Client) => new Client({ endpoint, region: "eu-west-1", forcePathStyle: true, credentials: { accessKeyId: "mock", secretAccessKey: "mock" } });
const streamOf = (text) => new Blob([text]).stream();
const firstChunk = async (stream) => `${(await stream[Symbol.asyncIterator]().next()).value}`;

async function postFormsTwice(api, onError) {
  const results = [];
  for (const content of [Buffer.from("a"), Readable.from([Buffer.from("b")])]) {
    const form = new NodeFormData();
    form.append("file", content, "a.txt");
    const post = () => axios.post(`${api}/form`, form).then(({ data }) => data, onError);
    results.push(await post(), await post());
  }
  return results;
}

const verbs = {
  async s3(api) {
    const s3 = clientOf(api);
    const put = async (Body, ContentLength) => (await s3.send(new PutObjectCommand({ Bucket: "shop", Key: "a", Body, ContentLength }))).ETag;
    const get = async () => (await s3.send(new GetObjectCommand({ Bucket: "shop", Key: "a" }))).Body;
    const stored = [await put(new Blob(["blob"])), await put(streamOf("stream"), 6)];
    return [...stored, await firstChunk(await get()), await new Response(await get()).text(), await Readable.fromWeb((await get()).transformToWebStream()).toArray()];
  },
  /** On Node it would use HTTP/2. */
  kinesis: async (api) => (await clientOf(api, KinesisClient).send(new PutRecordCommand({ StreamName: "a", PartitionKey: "b", Data: Uint8Array.of(1) }))).ShardId,
  async moreThanMemory(api) {
    const download = async () => (await fetch(`${api}/download/80`)).body;
    const { ETag } = await clientOf(api).send(new PutObjectCommand({ Bucket: "large", Key: "a", Body: await download(), ContentLength: 80 << 20 }));
    return [ETag, (await axios.put(`${api}/large/b`, await download())).headers.etag];
  },
  async axios(api) {
    const echo = async (data, responseType) => (await axios.post(`${api}/echo`, data, { responseType })).data;
    const number = (await echo(Uint8Array.of(1, 2), "arraybuffer")).readUInt16BE(0);
    return [number, await firstChunk(await echo(streamOf("stream"), "stream")), await (await echo(new Blob(["blob"]), "blob")).text()];
  },
  /** The stream never ends, so its start must be decompressed as it arrives. */
  async compressed(api) {
    const { data } = await axios.get(`${api}/stream/gzip`, { responseType: "stream" });
    const raw = await axios.get(`${api}/shop/packed`, { responseType: "arraybuffer", decompress: false });
    const responses = [await axios.get(`${api}/shop/packed`), await axios.post(`${api}/packed`, streamOf("an upload"))];
    const hasLengthAsSent = responses.map(({ headers }) => headers["content-length"] === raw.headers["content-length"]);
    return [await firstChunk(data), `${raw.headers["content-encoding"]} ${Buffer.from(raw.data).toString("hex", 0, 2)}`, hasLengthAsSent];
  },
  async forms(api) {
    const formOf = (Form, ...file) => {
      const form = new Form();
      form.append("file", ...file);
      return form;
    };
    return [
      (await axios.postForm(`${api}/form`, { file: new Blob(["a"]) })).data,
      (await axios.post(`${api}/form`, formOf(FormData, new Blob(["b"])))).data,
      (await axios.post(`${api}/form`, formOf(FormData, Readable.from([Buffer.from("b")]), "b.txt"))).data,
      (await axios.post(`${api}/form`, formOf(NodeFormData, new Blob(["c"]), "c.txt"))).data,
      await (await fetch(`${api}/form`, { method: "POST", body: formOf(NodeFormData, Buffer.from("d"), "d.txt") })).text(),
    ];
  },
  /** A library that retries sends the same form again. A stream can be read only once, so that must fail and not hang. */
  repeatedForms: (api) => postFormsTwice(api, () => "caught"),
  refusedForms: (api) => postFormsTwice(api, (error) => error.code),
  /** The answer takes longer than the host waits by default. */
  uploadTimeouts: (api) => Promise.all([100, 60000].map((timeout) => axios.post(`${api}/slow`, new Blob(["a"]), { timeout }).then(({ status }) => status, ({ code }) => code))),
  uncaught: async (api) => (await axios(`${api}/missing`)).data,
};

export default async (message, unit) => unit.send("own", String(await verbs[message.type](message.text())));
