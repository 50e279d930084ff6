// Tracks which attempt is running, so that objects kept from an earlier one cannot act in it.
import { ERR_NO_UNIT, HostError } from "./errors";
import { host } from "./host";

let current = 0;

/** Set while the code that runs was started by a timer of an earlier attempt. */
let detached = false;

export const currentAttempt = (): number => current;

export const isDetached = (): boolean => detached;

export function setDetached(value: boolean): void {
  detached = value;
}

export function endAttempt(): void {
  current++;
}

export function checkRunning(attempt: number): void {
  if (attempt !== current) throw new HostError(ERR_NO_UNIT, "use a unit, message or conversation of an earlier attempt");
}

/** Returns the host if the attempt is still running. */
export function hostFor(attempt: number): typeof host {
  if (attempt !== current) checkRunning(attempt);
  detached = false; // code that has the current unit is the handler's, whichever timer resumed it
  return host;
}
