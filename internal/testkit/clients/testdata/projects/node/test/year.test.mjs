import assert from "node:assert/strict";
import { test } from "node:test";
import { startDev } from "parley-client/testing";

const DAY = 86_400_000;
const days = Number(process.env.DAYS);

test("each daily sleep ends", async (t) => {
  const dev = await startDev();
  t.after(() => dev.close());
  dev.workflow("shop", async (w) => {
    for (let day = 0; day < days; day++) await w.sleep("a day", DAY);
    return days;
  });
  const job = await dev.startJob("shop", null);
  await dev.advance((days - 1) * DAY);
  assert.equal((await job.state()).status, "waiting");
  await dev.advance(DAY);
  assert.equal((await job.state()).result, days);
});
