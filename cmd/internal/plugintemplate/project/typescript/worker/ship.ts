import { config, secret, workflow } from "parley";
import type { Order } from "../shared/orders";

// parley.yaml has the API's URL, allows calls to it, and names the variable with its key.
export const ship = workflow((w, order: Order) =>
  w.step("book", async (step) => {
    const response = await fetch(`${config("shipping_url")}/shipments`, {
      method: "POST",
      headers: { authorization: `Bearer ${secret("SHIPPING_KEY")}`, "content-type": "application/json", "idempotency-key": step.key },
      body: JSON.stringify({ email: order.email }),
    });
    if (!response.ok) throw new Error(`the shipping API answered ${response.status}`);
    return response.text();
  }, { attempts: 5 }),
);
