// The locale-sensitive methods of strings, for English. The engine's own ignore their arguments.
import { unsupported } from "../runtime/unsupported";

type Options = Record<string, unknown> | undefined;

const COMPARE_REMEDY = "compare with < and >, or sort in SQL with COLLATE";

const firstLocale = (locales: unknown) => `${(Array.isArray(locales) ? locales[0] : locales) ?? "en-US"}`;

/** Throws unless the locale is the default and all options that are set are among the known ones. */
function checked(locales: unknown, options: Options, known: string[]): Record<string, unknown> {
  const locale = firstLocale(locales);
  if (!/^en(?:-US)?$/i.test(locale)) throw unsupported(`Comparing strings in the locale ${locale}`, COMPARE_REMEDY);
  for (const name in options) if (options[name] !== undefined && !known.includes(name)) throw unsupported(`The locale option ${name}`, COMPARE_REMEDY);
  return options ?? {};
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
  const { numeric, sensitivity = "variant" } = checked(locales, options, ["numeric", "sensitivity"]);
  const levels = LEVELS.get(sensitivity);
  if (!levels) throw new RangeError("sensitivity must be base, accent, case or variant");
  if (first === second) return 0;
  const [a, b] = [sortKeys(first, Boolean(numeric)), sortKeys(second, Boolean(numeric))];
  const level = levels.find((name) => a[name] !== b[name]);
  return level === undefined ? 0 : a[level] < b[level] ? -1 : 1;
}
