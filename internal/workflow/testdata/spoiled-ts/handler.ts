// The handlers that checkWarmInstances expects.
import { byType, Fatal, workflow } from "parley";

let isSpoiled = false;
let started = 0;
let left = "";

function work(spoils: boolean): string {
  isSpoiled ||= spoils;
  if (isSpoiled) throw new Error("spoiled");
  return "done";
}

export default byType({
  "*": (message) => void work(message.text() === "spoil" && message.attempt === 1),
  leave: async (message) => {
    if (message.attempt > 1) return left === message.text();
    left = message.text();
    if (left === "timer") setTimeout(() => work(true), 60_000);
    if (left === "interval") setInterval(() => {}, 60_000);
    if (left === "timeout") AbortSignal.timeout(60_000);
    if (left === "promise") await new Promise(() => {});
    throw new Error("once");
  },
  waiter: workflow(async (w) => {
    started++;
    await w.signal("go");
    return started;
  }),
  flaky: workflow((w) => {
    let calls = 0;
    return w.step("flaky", (step) => {
      calls++;
      if (step.attempt === 1) throw new Error("once");
      return calls;
    });
  }),
  limited: workflow((w) => w.step("limited", (step) => work(step.attempt === 1), { attempts: 2 })),
  fatal: workflow((w) =>
    w.step("fatal", (step) => {
      if (isSpoiled) throw new Fatal("spoiled");
      return work(step.attempt === 1);
    }),
  ),
});
