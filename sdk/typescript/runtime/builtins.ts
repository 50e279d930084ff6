// Replaces the built-in functions whose results would differ from Node's.
import { helper } from "./parts";
import { sourceOf } from "./sources";

type Options = Record<string, unknown> | undefined;
type Localized = { toLocaleString(locales: unknown, options: Options): string } | null | undefined;

/** The dates that the engine and Node read alike. They need not load the other parser. */
const COMMON_DATE = /^[1-9]\d{3}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])(?:T(?:[01]\d|2[0-3]):[0-5]\d(?::[0-5]\d(?:\.\d{1,9})?)?(?:Z|[+-][01]\d:[0-5]\d)?)?$/;

function replace<Target extends object>(target: Target, methods: object & ThisType<Target>): void {
  for (const [name, value] of Object.entries(methods)) Object.defineProperty(target, name, { value, writable: true, configurable: true });
}

function replaceDate(): void {
  const EngineDate = Date;
  const parse = (given: unknown) => {
    const text = `${given}`;
    return COMMON_DATE.test(text) ? EngineDate.parse(text) : helper("dates").parseDate(text);
  };
  function NodeDate(...args: unknown[]) {
    if (!new.target) return new EngineDate(Date.now()).toString();
    if (args.length === 0) args[0] = Date.now(); // a workflow replaces it
    if (args.length === 1 && (typeof args[0] === "string" || args[0] instanceof String)) args[0] = parse(args[0]);
    return Reflect.construct(EngineDate, args, new.target);
  }
  Object.defineProperties(NodeDate, { name: { value: "Date" }, length: { value: 7 }, prototype: { value: EngineDate.prototype } });
  replace(NodeDate, { now: EngineDate.now, UTC: EngineDate.UTC, parse });
  replace(globalThis, { Date: NodeDate });

  const withZoneName = (format: () => string) =>
    function (this: Date) {
      return format.call(this).replace("GMT+0000", "$& (Coordinated Universal Time)");
    };
  const localized = (parts: { day?: boolean; time?: boolean }) =>
    function (this: Date, locales: unknown, options: Options) {
      return helper("intl").formatDate(this, parts, locales, options);
    };
  replace(EngineDate.prototype, {
    constructor: NodeDate,
    toString: withZoneName(EngineDate.prototype.toString),
    toTimeString: withZoneName(EngineDate.prototype.toTimeString),
    toLocaleString: localized({ day: true, time: true }),
    toLocaleDateString: localized({ day: true }),
    toLocaleTimeString: localized({ time: true }),
  });
}

function formatNumber(this: number | bigint, locales: unknown, options: Options) {
  return helper("intl").formatNumber(this.valueOf(), locales, options);
}

function formatList(this: ArrayLike<Localized>, locales: unknown, options: Options) {
  return Array.from(this, (item) => item?.toLocaleString(locales, options)).join();
}

export function replaceBuiltins(): void {
  replaceDate();
  const withoutSource = Function.prototype.toString;
  replace(Function.prototype, {
    toString() {
      return sourceOf(this) ?? withoutSource.call(this);
    },
  });
  for (const prototype of [Number.prototype, BigInt.prototype]) replace(prototype, { toLocaleString: formatNumber });
  for (const prototype of [Array.prototype, Object.getPrototypeOf(Uint8Array.prototype)]) replace(prototype, { toLocaleString: formatList });
  replace(String.prototype, {
    localeCompare(other: unknown, locales: unknown, options: Options) {
      return helper("locale").compare(`${this}`, `${other}`, locales, options);
    },
    toLocaleUpperCase(locales: unknown) {
      return helper("locale").withoutCaseRules(`${this}`, locales).toUpperCase();
    },
    toLocaleLowerCase(locales: unknown) {
      return helper("locale").withoutCaseRules(`${this}`, locales).toLowerCase();
    },
  });
}

/** Runs when an instance starts. The engine's timeOrigin is a reading of the monotonic clock, and cannot be changed. */
export function replacePerformance(): void {
  const { now } = performance;
  let origin: number | undefined;
  replace(globalThis, {
    performance: {
      now,
      get timeOrigin() {
        // The uptime is read first, so that a pause between the readings cannot date the origin before the start.
        origin ??= -now() + Date.now();
        return origin;
      },
    },
  });
}
