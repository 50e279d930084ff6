// Loads the files of web/ on first use, which keeps instances small and quick to start.
import polyfills from "../web/globals.json";
import { host, PART_FIRST_POLYFILL } from "./host";
import { onTimeline } from "./replayable";

/** Only the first job of an instance loads one, so that must not use up the job's random numbers. */
const evaluatePolyfill = (name: string) => onTimeline(undefined, () => host.evaluatePart(PART_FIRST_POLYFILL + Object.keys(polyfills).indexOf(name)));

/** Reads a section of what build/intl recorded. Section 0 lists the others. */
export const readLocaleData = (section: number) => JSON.parse(host.transcode(host.readPart(PART_FIRST_POLYFILL + Object.keys(polyfills).length + section)));

/** The files that serve the runtime itself. */
interface Helpers {
  args: typeof import("../web/args");
  buffer: typeof import("../web/buffer");
  charsets: typeof import("../web/charsets");
  dates: typeof import("../web/dates");
  environment: typeof import("../web/environment");
  formats: typeof import("../web/formats");
  intl: typeof import("../web/intl");
  locale: typeof import("../web/locale");
  subtle: typeof import("../web/subtle");
}

const loaded: Partial<Helpers> = {};

export function helper<Name extends keyof Helpers>(name: Name): Helpers[Name] {
  loaded[name] ??= evaluatePolyfill(name) as Helpers[Name];
  return loaded[name] as Helpers[Name];
}
