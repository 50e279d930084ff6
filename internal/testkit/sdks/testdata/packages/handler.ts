// Uses four npm packages as their own documentation shows. The message is JSON with the URL of a mock API and a date.
import { addBusinessDays, format } from "date-fns";
import OpenAI from "openai";
import type { Message, Unit } from "parley";
import Stripe from "stripe";
import { z } from "zod";

const Order = z.object({ api: z.url(), day: z.coerce.date() });

export default async function handle(message: Message, unit: Unit) {
  const order = Order.parse(message.json());
  unit.send("own", format(addBusinessDays(order.day, 1), "EEEE, d MMMM yyyy"));

  const { hostname, port } = new URL(order.api);
  const stripe = new Stripe("sk_test_mock", { host: hostname, port, protocol: "http", httpClient: Stripe.createFetchHttpClient() });
  const customer = await stripe.customers.create({ name: "Ada Ö" }, { idempotencyKey: message.key("customer") });
  unit.send("own", `${customer.id} ${customer.name}`);

  const openai = new OpenAI({ apiKey: "mock", baseURL: `${order.api}/v1` });
  const completion = await openai.chat.completions.create({ model: "mock", messages: [{ role: "user", content: "hi" }] });
  unit.send("own", completion.choices[0].message.content);
}
