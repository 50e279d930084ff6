// Uses the AWS SDK as its own documentation shows.
import { DeleteObjectsCommand, GetObjectCommand, ListObjectsV2Command, NoSuchKey, PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { SESClient, SendEmailCommand } from "@aws-sdk/client-ses";
import { SendMessageCommand, SQSClient } from "@aws-sdk/client-sqs";

const options = (endpoint: string) => ({ endpoint, region: "eu-west-1", credentials: { accessKeyId: "mock", secretAccessKey: "mock" } });

export async function s3(api: string) {
  const client = new S3Client({ ...options(api), forcePathStyle: true });
  const Bucket = "shop";
  const Key = "a b/é+100%.txt";
  const put = await client.send(new PutObjectCommand({ Bucket, Key, Body: "Grüße" }));
  const got = await client.send(new GetObjectCommand({ Bucket, Key }));
  const list = await client.send(new ListObjectsV2Command({ Bucket }));
  const missing = await client.send(new GetObjectCommand({ Bucket, Key: "missing" })).catch((error) => error instanceof NoSuchKey);
  const deleted = await client.send(new DeleteObjectsCommand({ Bucket, Delete: { Objects: [{ Key }] } }));
  const listed = list.Contents?.map((item) => [encodeURI(item.Key ?? ""), item.Size, item.LastModified]);
  return [put.ETag, await got.Body?.transformToString(), listed, missing, deleted.Deleted?.length];
}

export async function s3Exact(api: string) {
  const client = new S3Client({ ...options(api), forcePathStyle: true });
  const stored = await client.send(new GetObjectCommand({ Bucket: "shop", Key: "stored.gz" }));
  const dots = await client.send(new PutObjectCommand({ Bucket: "shop", Key: "a/../b", Body: "x" }));
  return [stored.ContentEncoding, (await stored.Body?.transformToByteArray())?.[0], dots.ETag];
}

const UPLOAD = new Uint8Array(500_000).fill(7);
let uploader: S3Client | undefined;

export async function upload(api: string) {
  uploader ??= new S3Client({ ...options(api), forcePathStyle: true });
  return (await uploader.send(new PutObjectCommand({ Bucket: "shop", Key: "large", Body: UPLOAD }))).ETag;
}

export async function ses(api: string) {
  const Message = { Subject: { Data: "Grüße" }, Body: { Text: { Data: "Hello" } } };
  const mail = new SendEmailCommand({ Source: "shop@example.com", Destination: { ToAddresses: ["buyer@example.com"] }, Message });
  return (await new SESClient(options(api)).send(mail)).MessageId;
}

export async function sqs(api: string) {
  return (await new SQSClient(options(api)).send(new SendMessageCommand({ QueueUrl: `${api}/1/orders`, MessageBody: "Grüße" }))).MessageId;
}
