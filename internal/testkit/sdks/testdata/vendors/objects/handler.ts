// A job's input names a function and an object. The functions that store an object return its key.
import { createHash } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import type { Readable } from "node:stream";
import { finished, pipeline } from "node:stream/promises";
import { GetObjectCommand, PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { Upload } from "@aws-sdk/lib-storage";
import axios from "axios";
import FormData from "form-data";
import { workflow } from "parley";
import "./required.cjs";
import { stamp } from "./stamp.js";

type Task = Record<"verb" | "bucket" | "key" | "api", string>;

const { AWS_REGION, AWS_ENDPOINT_URL, AWS_ACCESS_KEY_ID = "", AWS_SECRET_ACCESS_KEY = "" } = process.env;
const credentials = { accessKeyId: AWS_ACCESS_KEY_ID, secretAccessKey: AWS_SECRET_ACCESS_KEY };
const s3 = new S3Client({ region: AWS_REGION, endpoint: AWS_ENDPOINT_URL, credentials, forcePathStyle: true });

const get = ({ bucket, key }: Task) => s3.send(new GetObjectCommand({ Bucket: bucket, Key: key }));
const bytesOf = async (task: Task) => (await (await get(task)).Body?.transformToByteArray()) as Uint8Array;

async function put({ verb, bucket, key }: Task, Body: Uint8Array | Readable, ContentLength?: number) {
  await s3.send(new PutObjectCommand({ Bucket: bucket, Key: `${verb}/${key}`, Body, ContentLength }));
  return `${verb}/${key}`;
}

async function download(task: Task) {
  await pipeline((await get(task)).Body as Readable, createWriteStream(task.key));
  return createReadStream(task.key);
}

const verbs: Record<string, (task: Task) => Promise<string>> = {
  stamp: async (task) => put(task, await stamp(await bytesOf(task))),
  copyBytes: async (task) => put(task, await bytesOf(task)),
  copyFile: async (task) => put(task, await download(task)),
  async copyStream(task) {
    const { Body, ContentLength } = await get(task);
    return put(task, Body as Readable, ContentLength);
  },
  async copyInParts(task) {
    await finished(((await get(task)).Body as Readable).pipe(createWriteStream(task.key)));
    const Key = `${task.verb}/${task.key}`;
    await new Upload({ client: s3, params: { Bucket: task.bucket, Key, Body: createReadStream(task.key) } }).done();
    return Key;
  },
  async hash(task) {
    const hash = createHash("sha256");
    await pipeline(await download(task), hash);
    return hash.digest("hex");
  },
  async postFormStream(task) {
    const form = new FormData();
    form.append("file", await download(task));
    const headers = form.getHeaders({ "content-length": form.getLengthSync() });
    return (await axios.post(`${task.api}/form`, form, { headers, maxBodyLength: 1e9, responseType: "arraybuffer" })).data.toString("utf8");
  },
  async postFormBuffer(task) {
    const form = new FormData();
    form.append("file", Buffer.from(await bytesOf(task)), task.key);
    const { data } = await axios.post(`${task.api}/form`, form.getBuffer(), { headers: form.getHeaders(), responseType: "stream" });
    return (await data.setEncoding("utf8").toArray()).join("");
  },
  postForm: async (task) => (await axios.postForm(`${task.api}/form`, { file: await download(task) })).data,
  async postFormData(task) {
    const form = new FormData();
    form.append("file", Buffer.from(await bytesOf(task)), { filename: task.key });
    return (await axios.post(`${task.api}/form`, form, { headers: form.getHeaders() })).data;
  },
};

export default workflow((w, task: Task) => w.step(task.verb, () => verbs[task.verb](task)));
