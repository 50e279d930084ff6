// Rounds decimal numbers as ECMA-402 does. A number starts from its shortest decimal form, so unlike in toFixed 1.005 is a tie.
import { choice, count, type Options, only } from "./data";

/** The value is digits times ten to the power of exponent. digits has no leading zero, and is empty for 0. */
export interface Decimal {
  negative: boolean;
  digits: string;
  exponent: number;
}

export interface Rounding {
  minimumIntegerDigits: number;
  minimumFractionDigits?: number;
  maximumFractionDigits?: number;
  minimumSignificantDigits?: number;
  maximumSignificantDigits?: number;
  roundingMode: string;
  trailingZeroDisplay: string;
}

const MODES = ["ceil", "floor", "expand", "trunc", "halfCeil", "halfFloor", "halfExpand", "halfTrunc", "halfEven"];
const DECIMAL = /^([+-]?)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i;

/** Returns NaN and the infinities as numbers. A decimal string keeps all its digits. */
export function toDecimal(value: unknown): Decimal | number {
  const number = typeof value === "bigint" ? 1 : Number(value);
  if (!Number.isFinite(number)) return number;
  const isExact = typeof value === "bigint" || (typeof value === "string" && number !== 0 && DECIMAL.test(value));
  const [, sign, whole, fraction = "", exponent = 0] = DECIMAL.exec(`${isExact ? value : number}`) as string[];
  return { negative: sign === "-" || Object.is(number, -0), digits: (whole + fraction).replace(/^0+/, ""), exponent: Number(exponent) - fraction.length };
}

export const magnitudeOf = ({ digits, exponent }: Decimal) => (digits ? digits.length + exponent - 1 : 0);

export const shifted = (value: Decimal, places: number): Decimal => ({ ...value, exponent: value.exponent + places });

/** Without digit options, compact notation keeps both limits, and uses the more precise. */
export function readRounding(given: Options, leastFraction: number, mostFraction: number, isCompact = false): Rounding {
  only(given, "roundingIncrement", 1);
  only(given, "roundingPriority", "auto");
  const common = {
    minimumIntegerDigits: count(given, "minimumIntegerDigits", 1, 21) ?? 1,
    roundingMode: choice(given, "roundingMode", MODES, "halfExpand"),
    trailingZeroDisplay: choice(given, "trailingZeroDisplay", ["auto", "stripIfInteger"], "auto"),
  };
  if (given.minimumSignificantDigits !== undefined || given.maximumSignificantDigits !== undefined) {
    const minimumSignificantDigits = count(given, "minimumSignificantDigits", 1, 21) ?? 1;
    return { ...common, minimumSignificantDigits, maximumSignificantDigits: count(given, "maximumSignificantDigits", minimumSignificantDigits, 21) ?? 21 };
  }
  const [least, most] = [count(given, "minimumFractionDigits", 0, 20), count(given, "maximumFractionDigits", 0, 20)];
  if (isCompact && least === undefined && most === undefined) {
    return { ...common, minimumFractionDigits: 0, maximumFractionDigits: 0, minimumSignificantDigits: 1, maximumSignificantDigits: 2 };
  }
  if (least !== undefined && most !== undefined && least > most) throw new RangeError("minimumFractionDigits is above maximumFractionDigits");
  return { ...common, minimumFractionDigits: least ?? Math.min(leastFraction, most ?? leastFraction), maximumFractionDigits: most ?? Math.max(mostFraction, least ?? 0) };
}

function roundsAway(mode: string, negative: boolean, kept: string, dropped: string): boolean {
  if (dropped === "") return false;
  const isHalf = mode.startsWith("half");
  if (isHalf && dropped !== "5") return dropped > "5";
  const direction = isHalf ? mode.slice("half".length).toLowerCase() : mode;
  if (direction === "even") return /[13579]$/.test(kept);
  return direction === "expand" || direction === (negative ? "floor" : "ceil");
}

export function round(value: Decimal, rounding: Rounding): Decimal {
  const { maximumFractionDigits: fraction, maximumSignificantDigits: significant } = rounding;
  const exponent = Math.min(fraction === undefined ? Infinity : -fraction, significant === undefined ? Infinity : magnitudeOf(value) + 1 - significant);
  const excess = exponent - value.exponent;
  if (excess <= 0) return value;
  const kept = value.digits.slice(0, -excess);
  const dropped = value.digits.slice(-excess).padStart(excess, "0").replace(/0+$/, "");
  return { negative: value.negative, digits: roundsAway(rounding.roundingMode, value.negative, kept, dropped) ? `${BigInt(kept) + 1n}` : kept, exponent };
}

/** Returns the digits before and after the point of a number that has been rounded. */
export function digitsOf(value: Decimal, rounding: Rounding): [whole: string, fraction: string] {
  const places = Math.max(-value.exponent, 0);
  const all = value.digits ? (value.digits + "0".repeat(Math.max(value.exponent, 0))).padStart(places, "0") : "";
  const whole = all.slice(0, Math.max(all.length - places, 0));
  const fraction = all.slice(whole.length).replace(/0+$/, "");
  const least = rounding.minimumFractionDigits ?? (rounding.minimumSignificantDigits ?? 1) - 1 - magnitudeOf(value);
  return [whole.padStart(rounding.minimumIntegerDigits, "0"), fraction === "" && rounding.trailingZeroDisplay !== "auto" ? "" : fraction.padEnd(least, "0")];
}
