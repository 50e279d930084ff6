// The handlers of careless_test.go. A message's type names one, and its property api is the URL of a mock.
import { setTimeout as pause } from "node:timers/promises";
import { delay, poll } from "delay";
import type { Message, Unit } from "parley";
import { within } from "./within";

const seen = new Set<string>();
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const sleepInClosure = async (ms: number) => void (await new Promise<void>((resolve) => setTimeout(() => resolve(), ms)));
const hour = 3_600_000;

async function get(message: Message, path: string): Promise<string> {
  const response = await fetch(message.property("api") + path);
  if (!response.ok) throw new Error(`status ${response.status}`);
  return response.text();
}

async function callLater(url: string): Promise<void> {
  await delay(20);
  throw new Error(`status ${(await fetch(url)).status}`);
}

const handlers: Record<string, (message: Message, done: (suffix?: unknown) => void, unit: Unit) => unknown> = {
  unawaitedCalls: (message, done) => [1, 2, 3].forEach(async (i) => void done((await get(message, "/ok")) && i)),
  unawaitedSleeps: (_, done) => [sleep, sleepInClosure, pause].forEach(async (wait, i) => void done((await wait(20)) ?? i + 1)),
  timers(_, done, unit) {
    void sleep(20).then(() => done(1));
    setTimeout(() => done(2), 40);
    setTimeout((given: Unit) => given.send("out", "", { id: "a3" }), 60, unit);
  },
  packageSleep(message, done) {
    [1].forEach(async (i) => void done((await delay(20)) ?? i));
    void (async () => {
      await delay(100);
      await get(message, "/ok").then(() => done(2));
    })();
  },
  indirectSleeps(_, done) {
    const deferred = Promise.withResolvers<void>();
    setTimeout(() => deferred.resolve(), 20);
    const nested = new Promise<void>((resolve) => {
      const finish = () => resolve();
      setTimeout(() => finish(), 60);
    });
    [deferred.promise, nested].forEach(async (sleeping, i) => void done((await sleeping) ?? i + 1));
  },
  sleepWithoutUnit: (message) => void callLater(message.property("api") + "/broken"),
  unawaitedFailure: (message, done) => [1].forEach(async (i) => void done((await get(message, "/broken")) && i)),
  async lostRace(message, done) {
    const early = sleepInClosure(hour);
    await new Promise((resolve, reject) => {
      get(message, "/ok").then(resolve, reject);
      void (async () => reject(await sleep(hour)))();
    });
    const caught = get(message, "/hang");
    caught.catch(() => {});
    await get(message, "/ok");
    await Promise.race([get(message, "/ok"), early, caught, sleep(hour).then(() => done("late")), Promise.all([get(message, "/hang"), pause(hour)])]);
    done();
  },
  idleTask(message, done) {
    setInterval(() => {}, 5);
    void sleep(hour).then(() => seen.clear());
    setTimeout(() => seen.delete(message.id), hour);
    void poll(() => seen.size);
    done();
  },
  async leftovers(message, done) {
    if (seen.has(message.id)) return;
    seen.add(message.id);
    await get(message, "/unavailable-once");
    done();
  },
  selfRetry: (message, done, unit) => (message.text() === "copy" ? done() : unit.send("once", "copy", { id: message.id, type: message.type, delay: 1 })),
  unknownOption: (_, __, unit) => unit.send("out", "", { scheduledTime: new Date() } as object),
  json: (message, done) => done(message.json<{ name: string }>().name),
};

export async function batch(unit: Unit) {
  for (const message of unit.messages) {
    const done = (suffix: unknown = "") => unit.send("out", "", { id: message.id + suffix });
    const run = () => handlers[message.type](message, done, unit);
    if (message.type !== "stopsEarly") await within(unit, run);
    else done();
    if (message.id === "c") break;
  }
}
