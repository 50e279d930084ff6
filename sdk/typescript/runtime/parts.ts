// Loads the files of web/ on first use, which keeps instances small and quick to start.
import polyfills from "../web/globals.json";
import { host, PART_FIRST_POLYFILL } from "./host";

export const evaluatePolyfill = (name: string) => host.evaluatePart(PART_FIRST_POLYFILL + Object.keys(polyfills).indexOf(name));

/** The files that define no global, and serve the runtime itself. */
interface Helpers {
  dates: typeof import("../web/dates");
  formats: typeof import("../web/formats");
  locale: typeof import("../web/locale");
}

const loaded: Partial<Helpers> = {};

export function helper<Name extends keyof Helpers>(name: Name): Helpers[Name] {
  loaded[name] ??= evaluatePolyfill(name) as Helpers[Name];
  return loaded[name] as Helpers[Name];
}
