// Intl.DateTimeFormat, with the patterns of build/intl/dates.mjs.
import { unsupported } from "../../runtime/unsupported";
import { choice, count, join, type Locale, localeOf, type Options, only, optionsOf, type Part, sectionOf, withoutUndefined } from "./data";
import { numbersOf, toLocalDigits } from "./numbers";
import { DATE_CHOICES, numberOf, STYLE_CHOICES, TIME_CHOICES } from "./options.mjs";
import { nameOf, offsetOf, resolveZone } from "./zones";

interface Field {
  type: string;
  /** Its value in resolvedOptions. */
  as?: string;
  hourCycle?: string;
  /** The number of a list of all its values, or else the least number of digits. */
  values?: number;
  width?: number;
}

/** The numbers are indexes into table, and 0 is none. */
interface Dates {
  calendar: string;
  numberingSystem: string;
  hasPlainSpaces: boolean;
  hourCycles: [without12: string, with12: string];
  dates: (0 | [alone: number, withTime: number, withZone: number])[];
  times: number[];
  styles: number[];
  table: unknown[];
}

/** What a caller formats: Intl.DateTimeFormat has neither, and the methods of Date have one or both. */
export interface Wanted {
  day?: boolean;
  time?: boolean;
}

const MAX_TIME = 8.64e15;
const FOUR_CENTURIES = 146097 * 86400000; // after which the calendar repeats

function readFields(given: Options, wanted: Wanted, data: Dates): Options {
  only(given, "calendar", data.calendar);
  only(given, "numberingSystem", data.numberingSystem);
  only(given, "dayPeriod");
  choice(given, "formatMatcher", ["basic", "best fit"]);
  if (`${given.timeZoneName}`.endsWith("Generic")) only(given, "timeZoneName", "long");
  const fields: Options = { fractionalSecondDigits: count(given, "fractionalSecondDigits", 1, 3) };
  for (const choices of [DATE_CHOICES, TIME_CHOICES, STYLE_CHOICES] as Record<string, unknown[]>[]) {
    for (const name in choices) if (given[name] !== undefined) fields[name] ??= choice(given, name, choices[name]);
  }
  if (given.hour12 !== undefined) fields.hourCycle = data.hourCycles[given.hour12 ? 1 : 0];
  const hasDay = fields.weekday || fields.year || fields.month || fields.day;
  const hasTime = fields.hour || fields.minute || fields.second || fields.fractionalSecondDigits;
  const [onlyDay, onlyTime] = [wanted.day && !wanted.time, wanted.time && !wanted.day];
  if (fields.dateStyle || fields.timeStyle) {
    if (hasDay || hasTime || fields.era || fields.timeZoneName) throw new TypeError("dateStyle and timeStyle cannot be combined with options for single fields");
    if ((onlyDay && fields.timeStyle) || (onlyTime && fields.dateStyle)) throw new TypeError("use toLocaleString for both dateStyle and timeStyle");
  } else if (onlyDay ? !hasDay : onlyTime ? !hasTime : !hasDay && !hasTime) {
    if (!onlyTime) fields.year = fields.month = fields.day = "numeric";
    if (wanted.time) fields.hour = fields.minute = fields.second = "numeric";
  }
  if (!fields.hour && !fields.timeStyle) fields.hourCycle = undefined;
  return fields;
}

function patternOf(fields: Options, data: Dates): string | null {
  const text = (number: number | undefined) => data.table[number ?? 0] as string | null;
  if (fields.dateStyle || fields.timeStyle) return text(data.styles[numberOf(STYLE_CHOICES, fields)]);
  const date = data.dates[numberOf(DATE_CHOICES, fields)] || [];
  if (!(fields.hour || fields.minute || fields.second || fields.fractionalSecondDigits)) return text(date[fields.timeZoneName ? 2 : 0]);
  const hasDate = fields.era || fields.year || fields.month || fields.day;
  const time = text(data.times[numberOf(TIME_CHOICES, { ...fields, weekday: hasDate ? undefined : fields.weekday, fractionalSecondDigits: fields.fractionalSecondDigits && 3 })]);
  return time && hasDate ? (text(date[1])?.replace("{time}", time) ?? null) : time;
}

/** Patterns that have been split into literals and fields. */
const compiled = new Map<Dates, Map<string, (string | Field)[]>>();

function compile(pattern: string, data: Dates): (string | Field)[] {
  const known = compiled.get(data) ?? new Map();
  compiled.set(data, known);
  if (!known.has(pattern)) known.set(pattern, pattern.split(/\{(\d+)\}/).flatMap((item, i) => (i % 2 ? [data.table[Number(item)]] : item ? [item] : [])));
  return known.get(pattern);
}

/** Returns the index into a field's values, or its number. */
function readField(type: string, local: Date, year: number): number {
  switch (type) {
    case "era":
      return year > 0 ? 1 : 0;
    case "year":
      return year > 0 ? year : 1 - year;
    case "month":
      return local.getUTCMonth();
    case "weekday":
      return local.getUTCDay();
    case "day":
      return local.getUTCDate();
    case "minute":
      return local.getUTCMinutes();
    case "second":
      return local.getUTCSeconds();
    default:
      return local.getUTCHours();
  }
}

export class DateTimeFormat {
  readonly #locale: Locale;
  readonly #data: Dates;
  readonly #zone: string;
  readonly #fields: Options;
  readonly #items: (string | Field)[];

  constructor(locales: unknown, options: unknown, wanted: Wanted = {}) {
    this.#locale = localeOf(locales);
    this.#data = sectionOf(this.#locale, "dates");
    if (this.#data.calendar !== "gregory") throw unsupported(`The calendar ${this.#data.calendar} of ${this.#locale.tag}`, "use a locale with the Gregorian calendar");
    const given = optionsOf(options);
    this.#zone = resolveZone(given.timeZone);
    this.#fields = readFields(given, wanted, this.#data);
    const pattern = patternOf(this.#fields, this.#data);
    if (!pattern) throw unsupported(`The combination ${JSON.stringify(this.#fields)}`, "format the date and the time separately");
    this.#items = compile(pattern, this.#data);
  }

  formatToParts(date?: unknown): Part[] {
    const time = date === undefined ? Date.now() : Math.trunc(Number(date));
    if (!(Math.abs(time) <= MAX_TIME)) throw new RangeError("the date is invalid");
    const offset = offsetOf(this.#zone, time);
    const cycles = Math.trunc(time / FOUR_CENTURIES); // the local time of the last instant is beyond the range of Date
    const local = new Date(time - cycles * FOUR_CENTURIES + 1000 * offset);
    const year = local.getUTCFullYear() + 400 * cycles;
    const numbers = numbersOf(this.#locale);
    return this.#items.map((item) => {
      if (typeof item === "string") return { type: "literal", value: item };
      const { type, values, width = 1 } = item;
      if (values) return { type, value: (this.#data.table[values] as string[])[readField(type, local, year)] };
      if (type === "timeZoneName") return { type, value: nameOf(this.#locale, this.#zone, time, offset, item.as ?? (this.#fields.timeZoneName as string)) };
      if (type === "fractionalSecond") return { type, value: toLocalDigits(`${local.getUTCMilliseconds()}`.padStart(3, "0").slice(0, this.#fields.fractionalSecondDigits as number), numbers) };
      const digits = `${readField(type, local, year)}`;
      return { type, value: toLocalDigits(width === 2 ? digits.padStart(2, "0").slice(-2) : digits, numbers) };
    });
  }

  get format() {
    return (date?: unknown) => {
      const text = join(this.formatToParts(date));
      return this.#data.hasPlainSpaces ? text.replaceAll("\u202f", " ") : text;
    };
  }

  formatRange(): never {
    throw unsupported("Formatting a range", "format both ends");
  }

  formatRangeToParts(): never {
    return this.formatRange();
  }

  resolvedOptions() {
    const { dateStyle, timeStyle, fractionalSecondDigits, timeZoneName } = this.#fields;
    const field = (type: string) => this.#items.find((item) => typeof item !== "string" && item.type === type) as Field | undefined;
    const { calendar, numberingSystem } = this.#data;
    const hourCycle = field("hour")?.hourCycle;
    const resolved: Options = { locale: this.#locale.resolved, calendar, numberingSystem, timeZone: this.#zone, hourCycle, hour12: hourCycle && hourCycle < "h2" };
    for (const type of ["weekday", "era", "year", "month", "day", "dayPeriod", "hour", "minute", "second"]) resolved[type] = field(type)?.as;
    return withoutUndefined({ ...resolved, fractionalSecondDigits, timeZoneName, dateStyle, timeStyle });
  }
}
