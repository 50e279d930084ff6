// Records the pattern of each combination of date and time options. In a pattern, {N} stands for field N of the table.
import { DATE_CHOICES, STYLE_CHOICES, TIME_CHOICES } from "../../web/intl/options.mjs";
import { Table } from "./table.mjs";

/** @typedef {Record<string, any>} Options */

/** Each numeric field has one digit, so that padding shows. */
const PROBE = Date.UTC(2009, 0, 5, 3, 4, 7, 89);

const range = (/** @type {number} */ length, /** @type {(i: number) => number} */ make) => Array.from({ length }, (_, i) => make(i));
const HOURS = range(24, (hour) => Date.UTC(2009, 0, 5, hour, 4));

/** @type {Record<string, number[] | undefined>} The fields that are recorded with all their values, and an instant for each value. */
const INSTANTS = {
  era: [Date.UTC(-5, 0), PROBE],
  month: range(12, (month) => Date.UTC(2009, month, 5)),
  weekday: range(7, (day) => Date.UTC(2009, 0, 4 + day)),
  hour: HOURS,
  dayPeriod: HOURS,
};

/** Times with which a date must be joined in the same way, or else the combination is not supported. */
const SAMPLE_TIMES = [{ hour: "numeric" }, { hour: "2-digit", minute: "2-digit", hourCycle: "h23" }, { hour: "numeric", minute: "numeric", second: "numeric", timeZoneName: "long" }];

/**
 * Returns all combinations in the order of their numbers.
 * @param {Record<string, unknown[]>} choices
 */
const combinations = (choices) =>
  Object.entries(choices).reduce((all, [name, values]) => all.flatMap((options) => values.map((value) => ({ ...options, [name]: value }))), /** @type {Options[]} */ ([{}]));

/** @param {Options} time */
const isUsualTime = ({ hour, minute, second, fractionalSecondDigits, hourCycle }) =>
  (hour ? minute || !second : (minute || second) && !hourCycle) && (second || !fractionalSecondDigits);

class Recorder {
  table = new Table();
  /** @type {Map<string, number>} */
  #values = new Map();

  /** @param {string} locale */
  constructor(locale) {
    this.locale = locale;
  }

  /** @param {Options} options */
  formatOf = (options) => new Intl.DateTimeFormat(this.locale, { ...options, timeZone: "UTC" });

  /** @param {Options} options */
  patternOf(options) {
    const format = this.formatOf(options);
    const resolved = /** @type {Options} */ (format.resolvedOptions());
    if (options.year && !resolved.year) return ""; // a kind of year that crashes Node's formatToParts, as in de-CH with an era
    const parts = format.formatToParts(PROBE);
    const fieldOf = (/** @type {string} */ type, /** @type {string} */ value) => {
      if (type === "fractionalSecond") return { type };
      if (type === "timeZoneName") return options.timeStyle ? { type, as: options.timeStyle === "full" ? "long" : "short" } : { type };
      const field = { type, as: resolved[type], hourCycle: type === "hour" ? resolved.hourCycle : undefined };
      const instants = INSTANTS[type];
      if (!instants) return { ...field, width: [...value].length };
      // Names differ by their context, as a month does with and without a day.
      const context = type === "hour" || type === "dayPeriod" ? [resolved.hourCycle, resolved.dayPeriod, options.timeStyle] : [options.dateStyle, ...Object.keys(DATE_CHOICES).map((name) => options[name])];
      const key = [type, value, ...context].join();
      if (!this.#values.has(key)) this.#values.set(key, this.table.add(instants.map((at) => format.formatToParts(at).find((part) => part.type === type)?.value)));
      return { ...field, values: this.#values.get(key) };
    };
    return parts.map(({ type, value }) => (type === "literal" ? value : `{${this.table.add(fieldOf(type, value))}}`)).join("");
  }

  /**
   * Returns the number of a pattern in which {time} stands for any of these times, or 0 if they are joined to the date in different ways.
   * @param {Options} date
   * @param {{options: Options, pattern: string}[]} times
   */
  joined(date, times) {
    const [first, ...others] = times.map(({ options, pattern }) => this.patternOf({ ...date, ...options }).replace(pattern, "{time}"));
    return first.includes("{time}") && others.every((other) => other === first) ? this.table.add(first) : 0;
  }
}

/** @param {string} locale */
export function recordDates(locale) {
  const recorder = new Recorder(locale);
  const { calendar, numberingSystem } = recorder.formatOf({}).resolvedOptions();
  if (calendar !== "gregory") return { calendar };
  const record = (/** @type {Options} */ options) => recorder.table.add(recorder.patternOf(options));
  const times = SAMPLE_TIMES.map((options) => ({ options, pattern: recorder.patternOf(options) }));
  const clock = recorder.formatOf({ hour: "numeric", minute: "numeric", hourCycle: "h12" });
  return {
    calendar,
    numberingSystem,
    // Some versions of Node replace a narrow no-break space in format, but not in formatToParts.
    hasPlainSpaces: !new Intl.DateTimeFormat("en", { timeStyle: "short" }).format(0).includes("\u202f") && !clock.format(0).includes("\u202f"),
    hourCycles: [false, true].map((hour12) => /** @type {Options} */ (recorder.formatOf({ hour: "numeric", hour12 }).resolvedOptions()).hourCycle),
    // Each date alone, with a time, and with only the name of a zone.
    dates: combinations(DATE_CHOICES).map((date) =>
      (date.era && !date.year) || !(date.weekday || date.year || date.month || date.day) ? 0 : [record(date), recorder.joined(date, times), record({ ...date, timeZoneName: "short" })],
    ),
    times: combinations(TIME_CHOICES).map((time) => (isUsualTime(time) ? record(time) : 0)),
    styles: combinations(STYLE_CHOICES).map((style) => (style.timeStyle || (style.dateStyle && !style.hourCycle) ? record(style) : 0)),
    table: recorder.table.values,
  };
}
