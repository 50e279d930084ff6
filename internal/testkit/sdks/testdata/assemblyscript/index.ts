// The handler of the behaviour suite in AssemblyScript: see ../go/main.go.
import * as parley from "./parley";

const kept: ArrayBuffer[] = [];

export function parley_handle(): i32 {
  return parley.run(handle);
}

function handle(): i32 {
  const type = parley.messageField(0, parley.FIELD_TYPE);
  if (type == "everything") everything();
  else if (type == "facts") facts();
  else if (type == "sort") sort();
  else if (type == "call") call();
  else if (type == "query") query();
  else if (type == "job") {
    parley.jobProgress(String.UTF8.encode("50"));
    parley.jobOutput(String.UTF8.encode("page 📄"));
    parley.jobResult(String.UTF8.encode('{"pages":3}'));
  } else if (type == "postpone") parley.postponed(1500);
  else if (type == "refused") nowhere();
  else if (type == "spans") {
    parley.spanAttribute(0, "customer", parley.PROPERTY_TEXT, parley.bytes("c-1"));
    parley.spanStart("outer");
    const a = parley.spanStart("a");
    parley.spanAttribute(a, "amount", parley.PROPERTY_INTEGER, parley.bytes("5"));
    parley.log(parley.LEVEL_INFO, "in a");
    parley.spanSet(a, parley.SPAN_ERROR, "declined");
    parley.spanEnd(a);
    parley.spanStart("b");
  } else if (type == "handled") {
    parley.attempt();
    nowhere();
    own(parley.bytes(parley.refusal().toString()));
  } else if (type == "fail") parley.failed("there is no stock");
  else if (type == "later") {
    parley.retryAfter(1500);
    parley.failed("not yet");
  } else if (type == "dead") {
    parley.deadLetter("Bad", "it is bad");
    return parley.DEAD_LETTER;
  } else if (type == "crash") throw new Error("boom");
  else if (type == "spin") while (true) kept.length = 0;
  else if (type == "allocate") while (true) kept.push(new ArrayBuffer(1 << 20));
  else if (type == "flood") while (true) own(parley.NONE);
  else parley.dialogSend("", type, parley.messageProperties(0), parley.messageBody(0));
  return parley.COMMIT;
}

function own(body: ArrayBuffer): void {
  parley.queueSend("own", "", "", "", parley.NONE, body, 0, 0);
}

function nowhere(): void {
  parley.queueSend("nowhere", "", "", "", parley.NONE, parley.NONE, 0, 0);
}

function everything(): void {
  const left = parley.stateGet("left");
  let list = parley.addProperty(parley.NONE, "a", parley.bytes("1"));
  list = parley.addProperty(list, "b", parley.bytes("2"));
  const dialog = parley.dialogBegin("//shop/Inventory", "//shop/Audit", "", "", -1);
  parley.statePut("left", parley.bytes(parley.text(left!) + "!"));
  parley.stateDelete("gone");
  parley.dialogSend(dialog, "//shop/Note", list, parley.bytes("first"));
  parley.dialogEnd(dialog);
  parley.timerAfter("", 1500);
  parley.timerCron("", "@daily", "Europe/Stockholm");
  parley.timerCancel("");
  parley.dialogMove("", "g-9");
  parley.sendProperty("qty", parley.PROPERTY_INTEGER, parley.bytes("9"));
  parley.sendField(parley.FIELD_SUBJECT, "order");
  parley.queueSend("triaged", "//t", "m", "s", list, parley.bytes("second"), 1000, 2000);
  parley.dialogEndError("", 127, "enough");
}

function facts(): void {
  const json = parley.text(parley.messageJson(0, "{a}")); // {"a":7}
  const text: string[] = [
    parley.messageCount().toString(),
    parley.messageField(0, parley.FIELD_MESSAGE_ID),
    parley.messageField(0, parley.FIELD_SESSION_ID),
    parley.messageField(0, parley.FIELD_KIND),
    parley.messageField(0, parley.FIELD_GROUP),
    parley.messageNumber(0, parley.NUMBER_SEQUENCE).toString(),
    parley.messageNumber(0, parley.NUMBER_MESSAGE_SEQUENCE).toString(),
    parley.text(parley.messageProperty(0, "名")!),
    parley.config("greeting")!,
    (parley.stateGet("none") !== null).toString(),
    json.substring(5, json.length - 1),
    parley.traceparent().length.toString(),
    parley.now().toString(),
  ];
  parley.log(parley.LEVEL_WARN, text.join(" "));
}

function call(): void {
  const headers = parley.addProperty(parley.NONE, "Idempotency-Key", parley.bytes(parley.messageKey(0, "charge")));
  const response = parley.http("POST", parley.text(parley.messageBody(0)), headers, parley.bytes("ping"));
  if (response.status != 200) parley.failed("not accepted");
  const items = parley.items(response.headers);
  let kind = "";
  for (let i = 0; i < items.length; i += 2) {
    if (parley.text(items[i]) == "A-Kind") kind = parley.text(items[i + 1]);
  }
  parley.queueSend("own", kind, "", "", parley.NONE, response.body, 0, 0);
}

function query(): void {
  const rows = parley.query(parley.text(parley.messageBody(0)), ["é", null, ""]);
  own(parley.bytes(rows.count.toString() + rows.columns.length.toString()));
  for (let i = 0; i < rows.values.length; i++) own(parley.bytes(rows.values[i] === null ? "null" : rows.values[i]!));
}

function sort(): void {
  for (let i = 0; i < parley.messageCount(); i++) {
    const body = parley.messageBody(i);
    const text = parley.text(body);
    if (text == "bad") parley.messageDeadLetter(i, "Bad", "it is bad");
    else if (text == "busy") parley.messageRetry(i, "it is busy", 1500);
    else if (text == "later") parley.messageDefer(i);
    else own(body);
  }
}
