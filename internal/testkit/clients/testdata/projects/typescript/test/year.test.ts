import { startDev } from "parley/testing";
import { expect, onTestFinished, test } from "vitest";

const DAY = 86_400_000;
const days = Number(process.env.DAYS);

test("each daily sleep ends", { timeout: 180_000 }, async () => {
  const dev = await startDev();
  onTestFinished(() => dev.close());
  const job = await dev.startJob("shop", days, { type: "daily" });
  await dev.advance((days - 1) * DAY);
  await expect(job.result()).rejects.toThrow("the job is waiting");
  await dev.advance(DAY);
  expect(await job.result()).toBe(days);
});
