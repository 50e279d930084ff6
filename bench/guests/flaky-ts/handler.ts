// Starts three common libraries, and fails the first attempt of each message of the type fail.
import { ListBucketsCommand, S3Client } from "@aws-sdk/client-s3";
import type { Message } from "parley";
import Stripe from "stripe";
import { z } from "zod";

const order = z.object({ id: z.string(), email: z.email(), cents: z.number().int() });
const stripe = new Stripe("unused");
const s3 = new S3Client({ region: "eu-west-1", credentials: { accessKeyId: "unused", secretAccessKey: "unused" } });

export default async function handle(message: Message): Promise<void> {
  if (message.type === "fail" && message.attempt === 1) throw new Error("the first attempt fails");
  if (message.type !== "call") return; // never sent; it keeps the clients in the module
  await stripe.customers.retrieve(order.parse(message.json()).id);
  await s3.send(new ListBucketsCommand({}));
}
