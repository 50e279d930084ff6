import { bytesOf } from "./bytes.js";
import { describeLoss, Inspection, isBoxed, type Loss } from "./shared/lossy.js";

// JSON that keeps 64-bit integers.

/** Written out, so that V8 skips ahead instead of trying each position. */
const sixteenDigits = new RegExp("\\d".repeat(16));
const mayHaveLargeInteger = /(?:^|[\s:,[-])\d{16}/;
const integer = /^-?[1-9]\d*$/;

/** JSON.parse, except that an integer that a number cannot hold exactly becomes a bigint. */
export function parse(text: string): unknown {
  if (!sixteenDigits.test(text) || !mayHaveLargeInteger.test(text)) return JSON.parse(text); // a reviver is slow
  return JSON.parse(text, (_, value, { source = "" }: { source?: string } = {}) =>
    typeof value === "number" && !Number.isSafeInteger(value) && integer.test(source) ? BigInt(source) : value,
  );
}

/**
 * JSON.stringify, except that it rejects a value that has no JSON, and writes a bigint as an integer. A number that parse would take for a
 * bigint gets an exponent.
 */
export function stringify(value: unknown, { loss, machinery } = new Inspection(value)): string {
  if (loss) throw new TypeError(describeLoss(loss));
  try {
    const plain = machinery ? undefined : JSON.stringify(value);
    if (plain !== undefined && !sixteenDigits.test(plain)) return plain;
  } catch {
    // A replacer is slow, so only a value with a bigint, a large number or machinery gets one. Any other error is thrown again.
  }
  const text = JSON.stringify(value, function (key, member) {
    if (machinery?.get(this)?.includes(key)) return undefined;
    const isLarge = Number.isInteger(member) && !Number.isSafeInteger(member);
    if (typeof member !== "bigint" && !isLarge) return member;
    return JSON.rawJSON(isLarge ? member.toExponential() : String(member));
  });
  if (text === undefined) throw new TypeError(`a value of type ${typeof value} cannot be written as JSON; use null for none`);
  return text;
}

/** Returns the path of the first difference, other than the conversions that docs/reference/values.md lists. */
function findChange(sent: unknown, received: unknown, machinery: Inspection["machinery"]): Loss["path"] | undefined {
  if (sent === received || typeof (sent as { toJSON?: unknown } | null | undefined)?.toJSON === "function") return undefined;
  if (sent === undefined || typeof sent === "function") return received === null || received === undefined ? undefined : "";
  if (isBoxed(sent)) return findChange(sent.valueOf(), received, machinery);
  if (typeof sent === "bigint") return Number(sent) === received ? undefined : "";
  if (typeof sent !== "object" || typeof received !== "object" || sent === null || received === null) return "";
  const isArray = Array.isArray(sent);
  if (isArray !== Array.isArray(received) || (isArray && sent.length !== (received as unknown[]).length)) return "";
  for (const key of isArray ? sent.keys() : Object.keys(sent)) {
    if (machinery?.get(sent)?.includes(key as string)) continue;
    const path = findChange(Reflect.get(sent, key), Object.hasOwn(received, key) ? Reflect.get(received, key) : undefined, machinery);
    if (path !== undefined) return (isArray ? `[${key}]` : `.${key}`) + path;
  }
  return undefined;
}

/** The JSON of a job's or workflow's value, checked by reading it back. No content type can tell bytes from it, so they are rejected. */
export function jsonOnly(what: string, value: unknown, subject = what): string {
  if (bytesOf(value)) throw new TypeError(`${what} must be a JSON value: encode bytes as base64`);
  const inspection = new Inspection(value, { subject });
  const json = stringify(value, inspection);
  const path = typeof value === "object" ? findChange(value, parse(json), inspection.machinery) : undefined;
  if (path === undefined) return json;
  throw new TypeError(describeLoss({ what: "a value that reads back as another", remedy: "copy its data into a plain object", path }));
}
