// A program for the Node client of a release. main.py does the same.
import { setTimeout as sleep } from "node:timers/promises";
import { Client, DeadLetter } from "parley-client";

const parley = new Client();
const newGate = () => {
  const gate = {};
  gate.opened = new Promise((resolve) => (gate.open = resolve));
  return gate;
};
const [lastMail, endless] = [newGate(), newGate()];

await parley.send("mails", "bad", { sessionId: "s" });
await parley.sendBatch("mails", [{ body: "retried", sessionId: "s" }, { body: "last", sessionId: "s" }]);
const mailer = parley.work("mails", ({ body, attempt }) => {
  console.log(body, attempt);
  if (body === "bad") throw new DeadLetter("BadAddress", "no such user");
  if (body === "retried" && attempt === 1) throw new Error("try again");
  if (body === "last") lastMail.open();
});
await lastMail.opened;
await mailer.close();

const reporter = parley.work("reports", async ({ body, progress, signal }) => {
  progress("begun");
  if (body.pages) return { sheets: body.pages / 2 };
  endless.open();
  await sleep(3_600_000, null, { signal });
});
console.log("sheets", (await (await parley.startJob("reports", { pages: 6 })).result()).sheets);
const job = await parley.startJob("reports", {}, { id: "endless" });
await endless.opened;
await job.cancel();
await job.result().catch((error) => console.log(error.code));
await reporter.close();

await parley.setSchedule("yearly", "mails", "greetings", { cron: "@yearly" });
