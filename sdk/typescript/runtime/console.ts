// The console, which writes to the attempt's log.
import { host, LEVEL_DEBUG, LEVEL_ERROR, LEVEL_INFO, LEVEL_WARN } from "./host";
import { activate, activeSpan } from "./spans";
import { framesOf, mapPositions } from "./stack";

const MAX_DEPTH = 4;
const MAX_ITEMS = 100;

/** These have their entries in private fields. */
const PAIR_LISTS = ["FormData", "Headers", "URLSearchParams"];

function list<Item>(items: readonly Item[], count: number, show: (item: Item) => string): string {
  const shown = items.slice(0, MAX_ITEMS).map(show);
  if (count > MAX_ITEMS) shown.push(`… ${count - MAX_ITEMS} more`);
  return shown.length > 0 ? ` ${shown.join(", ")} ` : "";
}

/** Formats a value for people. Only a string at the top level goes without quotes. */
export function inspect(value: unknown, parents: readonly unknown[] = []): string {
  if (typeof value === "string") return parents.length > 0 ? JSON.stringify(value) : value;
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "function") return `[Function ${value.name}]`;
  if (typeof value !== "object" || value === null || value instanceof RegExp) return String(value);
  if (parents.includes(value)) return "[Circular]";
  if (parents.length > MAX_DEPTH) return "[…]";
  const inner = (item: unknown) => inspect(item, [...parents, value]);
  if (value instanceof Error) {
    const cause = value.cause === undefined ? [] : [`caused by ${inner(value.cause)}`];
    return [`${value.name}: ${value.message}`, ...framesOf(value), ...cause].join("\n");
  }
  if ("toJSON" in value && typeof value.toJSON === "function") return inner(value.toJSON());
  if (Array.isArray(value)) return `[${list(value, value.length, inner)}]`;
  if (value instanceof Uint8Array) return `Uint8Array [${list([...value.subarray(0, MAX_ITEMS)], value.length, String)}]`;
  if (value instanceof Set) return `Set {${list([...value], value.size, inner)}}`;
  if (value instanceof Map) return `Map {${list([...value], value.size, ([key, item]) => `${inner(key)} => ${inner(item)}`)}}`;
  if (value instanceof Promise) return "[Promise]";
  const tag = Reflect.get(value, Symbol.toStringTag);
  const entries = PAIR_LISTS.includes(tag) ? [...(value as Iterable<[string, unknown]>)] : Object.entries(value);
  return `{${list(entries, entries.length, ([key, item]) => `${key}: ${inner(item)}`)}}`;
}

function format(args: unknown[]): string {
  if (typeof args[0] === "string" && args.length > 1) {
    args[0] = args[0].replace(/%[sdifoOjc%]/g, (directive) => {
      if (directive === "%%") return "%";
      if (args.length === 1) return directive;
      const [value] = args.splice(1, 1);
      return directive === "%c" ? "" : inspect(value);
    });
  }
  return mapPositions(args.map((value) => inspect(value)).join(" "));
}

const logAt =
  (level: number) =>
  (...args: unknown[]): void => {
    const line = format(args);
    activate(activeSpan());
    host.log(level, line);
  };

const info = logAt(LEVEL_INFO);
const debug = logAt(LEVEL_DEBUG);
const error = logAt(LEVEL_ERROR);
const startTimes = new Map<string, number>();
const counts = new Map<string, number>();

function timeLog(label = "default", ...args: unknown[]): void {
  const start = startTimes.get(label);
  if (start !== undefined) info("%s: %s ms", label, (performance.now() - start).toFixed(3), ...args);
}

export const console = {
  log: info,
  info,
  debug,
  error,
  warn: logAt(LEVEL_WARN),
  trace: debug,
  dir: (value: unknown) => info(value),
  table: (value: unknown) => info(value),
  group: info,
  groupCollapsed: info,
  groupEnd() {}, // log lines are not indented
  assert(condition: unknown, ...args: unknown[]) {
    if (!condition) error("Assertion failed:", ...args);
  },
  time(label = "default") {
    startTimes.set(label, performance.now());
  },
  count(label = "default") {
    counts.set(label, (counts.get(label) ?? 0) + 1);
    info("%s: %d", label, counts.get(label));
  },
  countReset(label = "default") {
    counts.delete(label);
  },
  timeLog,
  timeEnd(label = "default") {
    timeLog(label);
    startTimes.delete(label);
  },
};
