// The handler of main.go.
import { metrics, trace } from "@opentelemetry/api";
import type { Message, Unit } from "parley";

const meter = metrics.getMeter("shop");
const paid = meter.createCounter("orders.paid");
const items = meter.createHistogram("orders.items", { advice: { explicitBucketBoundaries: [3, 7] } });

export default function handle(_message: Message, unit: Unit): void {
  const span = trace.getTracer("shop").startSpan("charge the card");
  span.setAttribute("customer", "Ada Lovelace");
  span.addEvent("card accepted");
  paid.add(2, { plan: "gold" });
  items.record(5);
  unit.send("out", "charged");
  span.end();
}
