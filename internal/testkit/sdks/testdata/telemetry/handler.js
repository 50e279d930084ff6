// Uses the OpenTelemetry API without any set-up. The message type chooses how.
import { context, createTraceState, metrics, propagation, SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";
import { BasicTracerProvider } from "@opentelemetry/sdk-trace-base";
import { byType, workflow } from "parley";

const tracer = trace.getTracer("shop", "1.2");
const meter = metrics.getMeter("shop", "1.2");
const orders = meter.createCounter("orders");
const size = meter.createHistogram("size", { unit: "By", advice: { explicitBucketBoundaries: [1, 10] } });
meter.createObservableGauge("heap").addCallback((result) => result.observe(1));

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

async function* pages() {
  yield await sleep(1);
  console.log("in a generator");
}

async function order(message, unit) {
  trace.getActiveSpan().setAttribute("customer", propagation.getActiveBaggage().getEntry("customer").value);
  // biome-ignore lint/suspicious/noThenProperty: as a query builder, it runs when it is awaited
  const query = { then: (resolve) => resolve(unit.query("SELECT 1")) };
  const a = async (span) => {
    await sleep(2);
    console.log("in a");
    const headers = {};
    propagation.inject(context.active(), headers);
    await fetch(message.text(), { headers });
    span.recordException(new Error("declined"));
    span.setStatus({ code: SpanStatusCode.ERROR, message: "declined" }).end();
  };
  const b = async (span) => {
    await sleep(1).then(() => console.log("in b"));
    await new Promise((resolve) => setTimeout(() => resolve(console.log("in a timer"))));
    for await (const _ of pages());
    await query;
    span.end();
    return span;
  };
  await unit.span("order", async () => {
    trace.getActiveSpan().setAttributes({ total: 1.5, paid: false });
    const [, ended] = await Promise.all([tracer.startActiveSpan("a", { kind: SpanKind.CLIENT, attributes: { ids: [1, 2] } }, a), tracer.startActiveSpan("b", b)]);
    tracer.startSpan("late", {}, trace.setSpanContext(context.active(), ended.spanContext())).end();
    console.log("in order");
  });
  orders.add(2, { plan: "pro" });
  size.record(0.5);
}

function audit() {
  const linked = { ...trace.getActiveSpan().spanContext(), traceState: createTraceState("vendor=7") };
  tracer.startSpan("audit", { root: true, links: [{ context: linked }] }).end();
  orders.add(1, { "parley.on_commit": true });
}

function own() {
  const onEnd = (span) => console.log(`own provider: ${span.name}`);
  console.log(trace.setGlobalTracerProvider(new BasicTracerProvider({ spanProcessors: [{ onStart() {}, onEnd }] })));
  tracer.startSpan("charge").end();
}

const flow = workflow(async (w) => {
  for (const name of ["pack", "send"]) {
    tracer.startSpan(`before ${name}`).end();
    await w.step(name, (step) => step.span(name, () => sleep(1).then(() => tracer.startSpan("inside").end())));
    await Promise.race([w.sleep("rest", 3_600_000), w.signal("hurry")]);
  }
  return "shipped";
});

export default byType({ order, audit, own, flow });
