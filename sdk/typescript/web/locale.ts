// The locale-sensitive methods, for en-US and UTC. The engine has no locale data, and its own methods ignore their arguments.
import { unsupported } from "../runtime/unsupported";

type Options = Record<string, unknown> | undefined;

const DATE_REMEDY = "use toISOString, or a package with its own locale data such as date-fns";
const NUMBER_REMEDY = "use toFixed, or to_char in SQL";
const COMPARE_REMEDY = "compare with < and >, or sort in SQL with COLLATE";

const firstLocale = (locales: unknown) => `${(Array.isArray(locales) ? locales[0] : locales) ?? "en-US"}`;

/** Throws unless the locale is the default and all options that are set are among the known ones. */
function checked(locales: unknown, options: Options, known: string[], remedy: string): Record<string, unknown> {
  const locale = firstLocale(locales);
  if (!/^en(?:-US)?$/i.test(locale)) throw unsupported(`The locale ${locale}`, remedy);
  for (const name in options) if (options[name] !== undefined && !known.includes(name)) throw unsupported(`The locale option ${name}`, remedy);
  return options ?? {};
}

export function formatDate(date: Date, parts: { day?: boolean; time?: boolean }, locales: unknown, options: Options): string {
  if (Number.isNaN(date.getTime())) return "Invalid Date";
  const { timeZone = "UTC" } = checked(locales, options, ["timeZone"], DATE_REMEDY);
  if (!/^(?:Etc\/)?(?:UTC|GMT)$/i.test(`${timeZone}`)) throw unsupported(`The time zone ${timeZone}`, "use toISOString for UTC, or convert in SQL with AT TIME ZONE");
  if (date.getUTCFullYear() < 1) throw unsupported("Formatting a year before 1", DATE_REMEDY);
  const hours = date.getUTCHours();
  const day = `${date.getUTCMonth() + 1}/${date.getUTCDate()}/${date.getUTCFullYear()}`;
  const time = `${hours % 12 || 12}${date.toISOString().slice(-11, -5)} ${hours < 12 ? "AM" : "PM"}`;
  return parts.day && parts.time ? `${day}, ${time}` : parts.day ? day : time;
}

function digitCount(name: string, value: unknown): number | undefined {
  if (value === undefined) return undefined;
  if (!(Number(value) >= 0 && Number(value) <= 20)) throw new RangeError(`${name} must be from 0 to 20`);
  return Math.floor(Number(value));
}

/** Multiplies by a power of ten and rounds half away from zero. Unlike toFixed, it starts from the shortest decimal form. */
function scaled(unsigned: string, places: number): bigint {
  const [, whole, fraction = "", exponent = "0"] = /^(\d+)(?:\.(\d+))?(?:e(.+))?$/.exec(unsigned) as string[];
  const shift = places + Number(exponent) - fraction.length;
  const factor = 10n ** BigInt(Math.abs(shift));
  return shift >= 0 ? BigInt(whole + fraction) * factor : (BigInt(whole + fraction) + factor / 2n) / factor;
}

export function formatNumber(value: number | bigint, locales: unknown, options: Options): string {
  const given = checked(locales, options, ["minimumFractionDigits", "maximumFractionDigits", "useGrouping"], NUMBER_REMEDY);
  const { useGrouping = true } = given;
  if (typeof useGrouping !== "boolean") throw unsupported(`useGrouping: ${useGrouping}`, "pass true or false");
  const least = digitCount("minimumFractionDigits", given.minimumFractionDigits) ?? 0;
  const most = digitCount("maximumFractionDigits", given.maximumFractionDigits) ?? Math.max(least, 3);
  if (least > most) throw new RangeError("minimumFractionDigits is above maximumFractionDigits");
  const sign = value < 0 || Object.is(value, -0) ? "-" : "";
  const unsigned = String(value).replace(/^-/, "");
  if (unsigned === "NaN" || unsigned === "Infinity") return sign + unsigned.replace("Infinity", "∞");
  const digits = String(scaled(unsigned, most)).padStart(most + 1, "0");
  const whole = digits.slice(0, digits.length - most);
  const fraction = digits.slice(whole.length).replace(/0+$/, "").padEnd(least, "0");
  return sign + (useGrouping ? whole.replace(/\B(?=(?:\d{3})+$)/g, ",") : whole) + (fraction && `.${fraction}`);
}

/** Returns the text for toUpperCase or toLowerCase, unless the language has its own rules for it. */
export function withoutCaseRules(text: string, locales: unknown): string {
  const locale = firstLocale(locales);
  if (/^(?:tr|az|lt|el|hy)\b/i.test(locale)) throw unsupported(`Changing case in the locale ${locale}`, "replace its special letters, then call toUpperCase or toLowerCase");
  return text;
}

/** ASCII and the accents of Latin letters, each in the order of Unicode's default collation. */
const CHARACTERS = "\t\n\v\f\r _-,;:!?.'\"()[]{}@*/\\&#%`^+<=>|~$0123456789abcdefghijklmnopqrstuvwxyz";
const ACCENTS = "\u0301\u0300\u0306\u0302\u030c\u030a\u0308\u030b\u0303\u0307\u0327\u0328\u0304";

/** Returns strings that sort by letters, by accents and by case. */
function sortKeys(text: string, numeric: boolean) {
  const keys = { letters: "", accents: "", cases: "" };
  for (const token of text.normalize("NFD").match(numeric ? /\d+|./gsu : /./gsu) ?? []) {
    const accent = ACCENTS.indexOf(token);
    if (accent >= 0) {
      keys.accents += String.fromCharCode(accent + 1);
      continue;
    }
    const lower = token.toLowerCase();
    const number = numeric && /^\d/.test(token) ? token.replace(/^0+/, "") : undefined;
    const rank = CHARACTERS.indexOf(number === undefined ? lower : "0");
    if (rank < 0) throw unsupported(`localeCompare of the character U+${token.codePointAt(0)?.toString(16).toUpperCase().padStart(4, "0")}`, COMPARE_REMEDY);
    keys.letters += number === undefined ? String.fromCharCode(rank) : String.fromCharCode(rank, number.length) + number;
    keys.accents += "\0";
    keys.cases += token === lower ? "0" : "1";
  }
  return keys;
}

const LEVELS = new Map<unknown, ("letters" | "accents" | "cases")[]>([
  ["base", ["letters"]],
  ["accent", ["letters", "accents"]],
  ["case", ["letters", "cases"]],
  ["variant", ["letters", "accents", "cases"]],
]);

export function compare(first: string, second: string, locales: unknown, options: Options): number {
  const { numeric, sensitivity = "variant" } = checked(locales, options, ["numeric", "sensitivity"], COMPARE_REMEDY);
  const levels = LEVELS.get(sensitivity);
  if (!levels) throw new RangeError("sensitivity must be base, accent, case or variant");
  if (first === second) return 0;
  const [a, b] = [sortKeys(first, Boolean(numeric)), sortKeys(second, Boolean(numeric))];
  const level = levels.find((name) => a[name] !== b[name]);
  return level === undefined ? 0 : a[level] < b[level] ? -1 : 1;
}
