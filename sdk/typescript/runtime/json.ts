// JSON that loses neither data nor digits.
import { describeLoss, Inspection } from "../../../clients/node/src/shared/lossy";
import { mapPositions } from "./stack";

/** No retry can help, so a handler that lets it escape makes a dead letter. */
export class NotJson extends TypeError {}

/** The engine has these members, which TypeScript's library lacks. */
const exact = JSON as unknown as {
  rawJSON(text: string): unknown;
  parse(text: string, reviver: (key: string, value: unknown, context: { source: string }) => unknown): unknown;
};

/** JSON.stringify, except that it rejects what JSON would empty or change beyond use, and writes a bigint as an integer. A job's value has a subject for warnings. */
export function stringify(value: unknown, subject?: string): string {
  const { loss, machinery } = new Inspection(value, subject === undefined ? undefined : { subject, mapSources: mapPositions });
  if (loss) throw new NotJson(describeLoss(loss));
  const withReplacer = () =>
    JSON.stringify(value, function (key, member) {
      if (machinery?.get(this)?.includes(key)) return undefined;
      return typeof member === "bigint" ? exact.rawJSON(String(member)) : member;
    });
  let json: string | undefined;
  try {
    json = machinery ? withReplacer() : JSON.stringify(value);
  } catch {
    // A replacer is slow, so only a value with a bigint or machinery gets one. Any other error is thrown again.
    json = withReplacer();
  }
  if (json === undefined) throw new NotJson("undefined cannot be written as JSON; use null for none");
  return json;
}

function hasLargeNumber(value: unknown): boolean {
  if (typeof value === "number") return Math.abs(value) > Number.MAX_SAFE_INTEGER;
  return typeof value === "object" && value !== null && Object.values(value).some(hasLargeNumber);
}

/** JSON.parse, except that an integer whose digits a number would change becomes a bigint. So every number that stringify wrote stays one. */
export function parse(text: string): unknown {
  const plain: unknown = JSON.parse(text);
  if (!hasLargeNumber(plain)) return plain;
  return exact.parse(text, (_, value, { source }) => {
    const losesDigits = typeof value === "number" && /^-?\d{16,}$/.test(source) && String(value) !== source;
    return losesDigits ? BigInt(source) : value;
  });
}
