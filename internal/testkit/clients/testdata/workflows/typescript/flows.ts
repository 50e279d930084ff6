// The workflows of workflows_test.go. The plugin and the Node worker both run this file.
import { DialogError, Fatal, type Step, type Workflow } from "parley";

const DAY = 86_400_000;

class CardError extends Fatal {
  override name = "CardError";
  code = "declined";
}

const note = (w: Workflow, text: string) => (s: Step) => s.send("notes", `${w.id} ${text}`);

export const flows = {
  async echo(w: Workflow, input: unknown) {
    return w.step("echo", async () => input);
  },
  async hex(w: Workflow, input: Uint8Array) {
    return [...input, ...(await w.child<Uint8Array>("more", "latin1"))].map((byte) => byte.toString(16)).join("");
  },
  async count(w: Workflow, steps: number) {
    let sum = 0;
    for (let i = 1; i <= steps; i++) sum += await w.step("add", () => i);
    return sum;
  },
  async retry(w: Workflow, attempts: number) {
    const flaky = (s: Step) => {
      note(w, `attempt ${s.attempt}`)(s);
      if (s.attempt < 4) throw new Error("outage");
      return "done";
    };
    return w.step("flaky", flaky, attempts ? { attempts, backoff: 1 } : {}).catch((error) => error.name);
  },
  async order(w: Workflow, isDeclined: boolean) {
    w.undo("release", note(w, "release"));
    await w.step("reserve", note(w, "reserve"));
    w.undo("refund", note(w, "refund"));
    await w.step("charge", (s) => {
      if (isDeclined) throw new CardError("no funds");
      note(w, "charge")(s);
    });
    await w.sleep("delivery", DAY);
  },
  async timers(w: Workflow) {
    const began = w.now();
    await w.sleep("nap", 100);
    await w.sleepUntil("alarm", w.now() + 100);
    const timedOut = (await w.signal("never", { timeout: 100 })) === undefined;
    return timedOut && w.now() - began >= 300;
  },
  async review(w: Workflow) {
    for (;;) {
      const event = await Promise.race([w.signal("approve").then((by) => ({ by })), w.signal<string>("comment")]);
      if (typeof event === "object") return event.by;
      await w.step("forward", note(w, String(event)));
    }
  },
  async steer(w: Workflow, queue: string) {
    await w.step("steer", (s) => {
      s.signal(queue, `${w.id}/review`, "approve", "a step");
      s.cancel(queue, `${w.id}/order`);
    });
  },
  async parent(w: Workflow, { queues, type, input }: { queues: string[]; type: string; input: unknown }) {
    return Promise.all(queues.map((queue) => w.child("child", queue, input, { type }).catch((error) => `${error.name} ${error.code}`)));
  },
  async countdown(w: Workflow, left: number) {
    await w.step("tick", note(w, String(left)));
    return left > 0 ? w.restart(left - 1) : w.type;
  },
  async digest(w: Workflow, queue: string) {
    const items: unknown[] = [];
    while (items.length < 20) {
      const item = await w.signal("add", { timeout: 0 });
      if (item === undefined) break;
      items.push(item);
    }
    await w.step("send", (s) => s.send(queue, items.join(" ")));
    return items.length < 20 ? null : w.restart(queue);
  },
  async replay(w: Workflow) {
    const drawn = `${w.now()} ${w.random()} ${w.changed("new")}`;
    await w.step("before", note(w, drawn));
    await w.signal("go");
    return drawn;
  },
  async haggle(w: Workflow, last: string) {
    const [seller, other] = [w.dialog("seller", "Seller", { contract: "Sale" }), w.dialog("seller", "Seller", { contract: "Sale", lifetime: Infinity })];
    const offer = await seller.request<{ cents: number }>({ cents: 7 }, { type: "a 100% offer" });
    const heard = [`${offer.type} ${offer.json().cents}`, (await seller.receive({ timeout: 1 }))?.text() ?? "timeout"];
    await Promise.race([seller.receive(), w.sleep("wins", 1)]);
    for (const patience of [0, 500]) {
      await Promise.race([seller.request("quiet"), w.sleep("wins", patience)]);
      await seller.request("early").catch(() => heard.push("due"));
      await seller.send("late");
      await seller.receive();
    }
    const bytes = await seller.request(new Uint8Array([255, 10]));
    heard.push(`${bytes.type} ${[...bytes.bytes()].map((byte) => byte.toString(16).padStart(2, "0")).join("")}`);
    heard.push((await Promise.all([seller.request("a"), other.request("b")])).map((reply) => reply.text()).join(" "));
    await other.end();
    if (last === "wait") {
      await w.step("note", note(w, "waits"));
      await seller.receive();
    }
    for (const call of [() => seller.request(last), () => seller.send()]) {
      await call().catch((error) => heard.push(error instanceof DialogError ? `${error.code} ${error.description.length}` : String(error)));
    }
    return heard;
  },
  async unread(w: Workflow, ending: string) {
    w.undo("release", note(w, "release"));
    const seller = w.dialog("seller", "Seller", { contract: "Sale" });
    await seller.send(`${w.id} rejected`);
    if (ending === "restart") return w.restart("return");
    if (ending === "return") return 0;
    const code = await seller.end().catch((error: DialogError) => error.code);
    await seller.end();
    return code;
  },
  async nested(w: Workflow) {
    await w.step("outer", () => w.step("inner", () => 1));
  },
  async nan(w: Workflow) {
    const again = (s: Step) => {
      s.send("notes", "lost");
      return Number.NaN;
    };
    await Promise.all([w.step("divide", () => Number.NaN), w.step("again", again)]);
  },
};
