import { config } from "parley";
import { formatPrice, type Order } from "../shared/orders";

const TAX: Record<string, number> = {
  DE: 19,
  SE: 25,
};

export async function uploadInvoice(id: string, { item, cents, country = "DE" }: Order): Promise<string> {
  if (!(country in TAX)) throw new Error(`no tax rate for ${country}`);
  const path = `/invoices/${encodeURIComponent(id)}.txt`;
  const body = `One ${item}: ${formatPrice(cents)}, including ${TAX[country]}% tax\n`;
  const response = await fetch(config("store_url") + path, { method: "PUT", body });
  if (!response.ok) throw new Error(`the store answered ${response.status}`);
  return path;
}
