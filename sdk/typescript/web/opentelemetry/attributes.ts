// Encodes attributes and times as the ABI has them.
import type { Attributes, TimeInput } from "@opentelemetry/api";
import { bridge } from "../bridge";

const { host } = bridge.telemetry;

const [TEXT, INTEGER, FLOAT, BOOLEAN, ARRAY] = [0, 1, 2, 3, 16];
/** The host counts and logs an attribute of a type that it does not know. */
const INVALID = 15;

function typeOf(value: unknown): number {
  if (typeof value === "number") return Number.isSafeInteger(value) ? INTEGER : FLOAT;
  if (typeof value === "boolean") return BOOLEAN;
  return typeof value === "string" || value === null || value === undefined ? TEXT : INVALID;
}

export function encode(value: unknown): [type: number, value: string | Uint8Array] {
  if (!Array.isArray(value)) {
    const type = typeOf(value);
    return [type, type === INVALID ? "" : String(value)];
  }
  const types = new Set(Array.from(value, typeOf));
  if (types.has(INVALID)) return [INVALID, ""];
  if (types.has(FLOAT)) types.delete(INTEGER);
  const [itemType] = types.size === 1 ? types : [TEXT];
  return [ARRAY + itemType, host.packList(Array.from(value, (item) => String(item ?? "")))];
}

export function attributeList(attributes: Attributes | undefined): Uint8Array {
  const items: (string | Uint8Array)[] = [];
  for (const [key, value] of Object.entries(attributes ?? {})) {
    if (value === undefined || value === null) continue;
    const [type, text] = encode(value);
    items.push(String.fromCharCode(type) + key, text);
  }
  return host.packList(items);
}

export const isTime = (value: unknown): value is TimeInput => typeof value === "number" || value instanceof Date || Array.isArray(value);

/** Returns Unix nanoseconds, or 0 for now. As in OpenTelemetry's SDK, a small number is one of performance.now. */
export function nanosecondsOf(time: TimeInput | undefined): bigint {
  const given = Array.isArray(time) ? time[0] * 1e3 + time[1] / 1e6 : Number(time);
  if (!Number.isFinite(given)) return 0n;
  const isRelative = typeof time === "number" && time <= performance.now();
  return BigInt(Math.round((isRelative ? performance.timeOrigin + given : given) * 1e3)) * 1000n;
}
