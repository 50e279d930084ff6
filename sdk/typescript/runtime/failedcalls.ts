// Remembers an attempt's last failed HTTP calls. A client's error often names neither the server nor, after an await, a line of the plugin.
import { currentAttempt } from "./attempt";
import { framesOf } from "./stack";

const MAX_CALLS = 3;

let attempt = -1;
let failed: string[] = [];

/** Only the origin is kept. The rest of a URL often has a credential, as a webhook's path does, and the text reaches spans. */
export function noteFailedCall(method: string, url: string, outcome: string | number): void {
  if (attempt !== currentAttempt()) failed = [];
  attempt = currentAttempt();
  const call = `${method} ${url.replace(/\/\/(?:[^/?#]*@)?([^/?#]*).*/s, "//$1")} (${outcome})`;
  failed = [...failed.filter((each) => each !== call), call].slice(-MAX_CALLS);
}

/** Returns what to add to the summary of an error that a package has made. */
export function failedCallsBefore(thrown: unknown): string {
  if (attempt !== currentAttempt() || !(thrown instanceof Error) || !framesOf(thrown)[0]?.includes("node_modules/")) return "";
  return `; failed HTTP calls: ${failed.join(", ")}`;
}
