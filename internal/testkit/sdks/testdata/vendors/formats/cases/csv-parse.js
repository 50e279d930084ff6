import { Readable } from "node:stream";
import { parse } from "csv-parse";

export default async function sum(input) {
  const totals = {};
  const file = Readable.fromWeb(new Response(await input("orders.csv")).body);
  for await (const { customer, total } of file.pipe(parse({ columns: true }))) totals[customer] = (totals[customer] ?? 0) + Number(total);
  return JSON.stringify(totals);
}
