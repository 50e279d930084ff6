// Says where a script was when the host stopped it.
import { host } from "./host";
import { calls, timers } from "./loop";
import { framesOf } from "./stack";

const MAX_WAITS = 5;

/** A script that waits has no stack, so this names the calls and sleeps that it has begun. */
function waits(): string[] {
  const requests = Array.from(calls.values(), (call) => `    at fetch (${call.place()})`);
  const sleeps = Array.from(timers.values(), ({ origin }) => (origin ? framesOf(origin).join("\n") : ""));
  return [...requests, ...sleeps].filter(Boolean).slice(0, MAX_WAITS);
}

/** The engine has no position for a function that has not made a call yet. */
export function tellStack(): void {
  const here = new Error();
  const frames = framesOf(here);
  const [, interrupted = ""] = String(here.stack).split("\n");
  if (interrupted.endsWith(" (missing)")) frames.unshift(interrupted.replace(" (missing)", ""));
  host.fail((frames.length > 0 ? frames : waits()).join("\n"));
}
