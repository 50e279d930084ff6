// Checks of single arguments.

export const PROPERTY_INTEGER = 1;
export const PROPERTY_FLOAT = 2;
export const PROPERTY_BOOLEAN = 3;
export const PROPERTY_TIME = 4;

/** Validates a duration, because the engine would turn NaN or "5s" into 0. */
export function milliseconds(duration: number): number {
  if (typeof duration !== "number" || !(duration >= 0 && duration <= Number.MAX_SAFE_INTEGER)) {
    throw new RangeError(`a duration must be a number of milliseconds, 0 or more, but is ${String(duration)}`);
  }
  return Math.ceil(duration);
}

/** Validates a number that must not be rounded or wrapped on its way to the host. */
export function integer(value: number, name: string, max = 2 ** 31 - 1): number {
  if (!Number.isInteger(value) || value < 0 || value > max)
    throw new RangeError(`${name} must be an integer from 0 to ${max}, but is ${String(value)}`);
  return value;
}

/** Validates an optional name, such as an ID. A number is accepted, because IDs often are numbers in JSON. */
export function optionalText(value: unknown, name: string): string | undefined {
  if (value === undefined || typeof value === "string") return value;
  if (typeof value === "number" || typeof value === "bigint") return String(value);
  throw new TypeError(`${name} must be a string, but is ${value === null ? "null" : `of type ${typeof value}`}`);
}

export function priorityOf(given: number | undefined): number | undefined {
  if (given === undefined || (Number.isInteger(given) && given >= 1 && given <= 10)) return given;
  throw new RangeError(`priority must be a whole number from 1 (last) to 10 (first), but is ${JSON.stringify(given)}`);
}

export function typedProperty(name: string, value: unknown): [name: string, type: number, text: string] {
  if (typeof value === "bigint" || Number.isSafeInteger(value)) return [name, PROPERTY_INTEGER, String(value)];
  if (typeof value === "number") return [name, PROPERTY_FLOAT, String(value)];
  if (typeof value === "boolean") return [name, PROPERTY_BOOLEAN, String(value)];
  if (value instanceof Date) return [name, PROPERTY_TIME, value.toISOString()];
  throw new TypeError(`the property ${name} must be a string, number, bigint, boolean, Date or Uint8Array`);
}
