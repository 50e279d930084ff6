// Fails on an invoice line without a price. The console test looks for the line number of that failure.
import { config, type Message, secret } from "parley";

interface Line {
  price: { cents: number };
}

function cents(line: Line): number {
  return line.price.cents;
}

export default async function handle(message: Message) {
  const invoice: { customer: string; currency: string; lines: Line[] } = JSON.parse(message.text());
  console.log(`billing ${invoice.customer} with key ${secret("API_KEY")}`);
  const rate = await fetch(`${config("rates")}/${invoice.currency}`);
  if (!rate.ok) throw new Error(`no rate for ${invoice.currency}`);
  console.debug("total", invoice.lines.map(cents));
}
