// Starts three common libraries, and fails the first attempt of each message whose type ends with fail.
import { ListBucketsCommand, S3Client } from "@aws-sdk/client-s3";
import { config, type Message } from "parley";
import Stripe from "stripe";
import { z } from "zod";

const api = config("api") ?? "http://unused.invalid:1";
const [host, port] = api.slice("http://".length).split(":");

const order = z.object({ id: z.string(), email: z.email(), cents: z.number().int() });
const stripe = new Stripe("unused", { protocol: "http", host, port });
const s3 = new S3Client({ region: "eu-west-1", endpoint: api, credentials: { accessKeyId: "unused", secretAccessKey: "unused" } });

if (config("started")) Math.random(); // rules out a snapshot

export default async function handle(message: Message): Promise<void> {
  if (message.type === "pass") return;
  if (message.type === "sleep") return new Promise((resolve) => setTimeout(resolve, 2000));
  if (message.type === "call and fail") {
    await stripe.customers.retrieve(order.parse(message.json()).id);
    await s3.send(new ListBucketsCommand({}));
  }
  if (message.attempt === 1) throw new Error("the first attempt fails");
}
