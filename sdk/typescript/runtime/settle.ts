// Runs the event loop for one piece of work: a plugin's start, a handler, or the body of a workflow's step.
import { finishWork } from "./finish";
import { hasHadEvents, runNextEvent } from "./loop";
import { crash } from "./outcome";
import { runJobs } from "./ticks";

export type Ending = { state: "fulfilled"; value: unknown } | { state: "stuck" } | { state: "rejected"; reason: unknown };

const STUCK: Ending = { state: "stuck" };

/** Runs the event loop until work has settled. With a unit, a success also waits for what work has left running. No job is left in the queue afterwards. */
export function settle(work: Promise<unknown>, unit?: object): Ending {
  let ending = STUCK as Ending;
  work.then(
    (value) => {
      ending = { state: "fulfilled", value };
    },
    (reason) => {
      ending = { state: "rejected", reason };
    },
  );
  try {
    do runJobs();
    while (ending === STUCK && runNextEvent());
    if (unit && hasHadEvents && ending.state === "fulfilled") finishWork(unit);
  } catch (error) {
    crash("uncaught exception in a callback: ", error);
  }
  return ending;
}
