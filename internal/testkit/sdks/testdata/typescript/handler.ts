// The handler of the behaviour suite in TypeScript: see ../go/main.go.
import { config, DeadLetter, HostError, type Message, Postpone, RetryAfter, type Unit } from "parley";

const kept: Uint8Array[] = [];

export async function batch(unit: Unit) {
  const [message] = unit.messages;
  switch (message.type) {
    case "everything":
      return everything(message, unit);
    case "facts":
      return facts(message, unit);
    case "sort":
      return sort(unit);
    case "call":
      return call(message, unit);
    case "query":
      return query(message, unit);
    case "job":
      unit.progress(50);
      for (const half of "page 📄".split("")) unit.output(half);
      return { pages: 3 };
    case "postpone":
      throw new Postpone(1500);
    case "refused":
      return unit.send("nowhere");
    case "spans":
      return spans(unit);
    case "handled":
      try {
        return unit.send("nowhere");
      } catch (error) {
        return unit.send("own", error instanceof HostError && error.errno);
      }
    case "fail":
      throw new Error("there is no stock");
    case "later":
      throw new RetryAfter(1500, "not yet");
    case "dead":
      throw new DeadLetter("Bad", "it is bad");
    case "crash":
      return new Promise(() =>
        setTimeout(() => {
          throw new Error("boom");
        }),
      );
    case "spin":
      return forever(() => {});
    case "allocate":
      return forever(() => kept.push(new Uint8Array(1 << 20)));
    case "flood":
      return forever(() => unit.send("own"));
    default:
      return message.reply(message.bytes(), { type: message.type, properties: message.properties });
  }
}

function forever(step: () => void) {
  for (;;) step();
}

function everything({ conversation }: Message, unit: Unit) {
  const properties = { a: "1", b: "2" };
  const dialog = unit.beginDialog({ from: "//shop/Inventory", to: "//shop/Audit", lifetime: Infinity });
  unit.state.setBytes("left", `${unit.state.get("left")}!`);
  unit.state.delete("gone");
  dialog.send("first", { type: "//shop/Note", properties });
  dialog.end();
  conversation.setTimer(1500);
  conversation.setCronTimer("@daily", "Europe/Stockholm");
  conversation.cancelTimer();
  conversation.moveTo("g-9");
  unit.send("triaged", "second", { type: "//t", id: "m", sessionId: "s", properties: { ...properties, qty: 9 }, subject: "order", delay: 1000, ttl: 2000 });
  conversation.end({ code: 127, description: "enough" });
}

function facts(message: Message, unit: Unit) {
  console.warn(
    unit.messages.length,
    message.id,
    message.sessionId,
    message.kind === "application" && "S",
    message.group,
    message.sequenceNumber,
    message.conversationSequence,
    message.property("名"),
    config("greeting"),
    unit.state.get("none") !== undefined,
    message.json<{ a: number }>("{a}").a,
    unit.traceparent.length,
    `${Date.now()}000000`,
  );
}

async function call(message: Message, unit: Unit) {
  const response = await fetch(message.text(), { method: "POST", headers: { "Idempotency-Key": message.key("charge") }, body: "ping" });
  if (!response.ok) throw new Error("not accepted");
  unit.send("own", await response.arrayBuffer(), { type: response.headers.get("A-Kind") ?? "" });
}

async function query(message: Message, unit: Unit) {
  const rows = await unit.query<Record<string, string | null>>(message.text(), ["é", null, ""]);
  unit.send("own", `${rows.count}${rows.columns.length}`);
  for (const value of rows.flatMap(Object.values)) unit.send("own", value);
}

function sort(unit: Unit) {
  for (const message of unit.messages) {
    if (message.text() === "bad") message.deadLetter("Bad", "it is bad");
    else if (message.text() === "busy") message.retry("it is busy", 1500);
    else if (message.text() === "later") message.defer();
    else unit.send("own", message.bytes());
  }
}

async function spans(unit: Unit) {
  await unit.span("outer", async () => {
    await undefined;
    const a = unit.span("a", async () => {
      await undefined;
      console.log("in a");
      throw new Error("declined");
    });
    await Promise.allSettled([a, unit.span("b", () => a.catch(() => {}))]);
  });
}
