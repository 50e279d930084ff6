// Tracks which attempt is running, so that objects kept from an earlier one cannot act in it.
import { ERR_NO_UNIT, HostError } from "./errors";
import { host } from "./host";

let current = 0;

export const currentAttempt = (): number => current;

export function endAttempt(): void {
  current++;
}

/** Returns the host if the attempt is still running. */
export function hostFor(attempt: number): typeof host {
  if (attempt !== current) throw new HostError(ERR_NO_UNIT, "use a unit, message or conversation of an earlier attempt");
  return host;
}
