// Intl.RelativeTimeFormat, Intl.ListFormat and the part of Intl.Locale that date libraries read, with the data of build/intl/words.mjs.
import { unsupported } from "../../runtime/unsupported";
import { choice, join, localeOf, only, optionsOf, type Part, type Locale as Recorded, sectionOf } from "./data";
import { NumberFormat, numbersOf, PluralRules, type Template } from "./numbers";

interface Words {
  relativeTimes: Record<string, Record<string, { past: Record<string, Template>; future: Record<string, Template>; phrases: Record<number, string | undefined> }>>;
  lists: Record<string, Record<string, [two: string, first: string, middle: string, last: string] | null>>;
  weekInfo: object;
}

const STYLES = ["long", "short", "narrow"];

const wordsOf = (locale: Recorded) => sectionOf<Words>(locale, "words");

export class RelativeTimeFormat {
  readonly #locale: Recorded;
  readonly #options: { style: string; numeric: string; numberingSystem: string };

  constructor(locales: unknown, options?: unknown) {
    const given = optionsOf(options);
    this.#locale = localeOf(locales);
    const { numberingSystem } = numbersOf(this.#locale);
    only(given, "numberingSystem", numberingSystem);
    this.#options = { style: choice(given, "style", STYLES, "long"), numeric: choice(given, "numeric", ["always", "auto"], "always"), numberingSystem };
  }

  formatToParts(given: unknown, givenUnit: unknown): Part[] {
    const [value, unit] = [Number(given), `${givenUnit}`.replace(/s$/, "")];
    const units = wordsOf(this.#locale).relativeTimes[this.#options.style];
    if (!Number.isFinite(value)) throw new RangeError("a relative time must be a finite number");
    if (!Object.hasOwn(units, unit)) throw new RangeError(`the unit must be one of ${Object.keys(units).join(", ")}`);
    const { past, future, phrases } = units[unit];
    // As in ICU, a value has a phrase if it is an integer to two decimal places.
    const phrase = this.#options.numeric === "auto" && phrases[(Math.sign(value) * Math.round(100 * Math.abs(value))) / 100];
    if (phrase) return [{ type: "literal", value: phrase }];
    const size = Math.abs(value);
    const number = new NumberFormat(this.#locale.tag, { roundingMode: "halfEven" });
    const rounded = new NumberFormat("en-US", { roundingMode: "halfEven", useGrouping: false }).format(size);
    const template = (value < 0 || Object.is(value, -0) ? past : future)[new PluralRules(this.#locale.tag).select(rounded)];
    return template.flatMap(([type, text = ""]) => (type === "number" ? number.formatToParts(size).map((part) => ({ ...part, unit })) : { type, value: text }));
  }

  format(value: unknown, unit: unknown): string {
    return join(this.formatToParts(value, unit));
  }

  resolvedOptions() {
    return { locale: this.#locale.resolved, ...this.#options };
  }
}

/** Items before which a language changes its conjunction, as Spanish does from "y" to "e". */
const SOUND_CHANGES: [language: RegExp, separator: RegExp, item: RegExp][] = [
  [/^es\b/, / y $/, /^(?:i|hi(?![ae]))/i],
  [/^es\b/, / o $/, /^(?:h?o|8|11(?: |$))/i],
  [/^he\b/, /ו$/, /^\P{Script=Hebrew}/u],
];

export class ListFormat {
  readonly #locale: Recorded;
  readonly #options: { type: string; style: string };

  constructor(locales: unknown, options?: unknown) {
    const given = optionsOf(options);
    this.#locale = localeOf(locales);
    this.#options = { type: choice(given, "type", ["conjunction", "disjunction", "unit"], "conjunction"), style: choice(given, "style", STYLES, "long") };
  }

  formatToParts(list: Iterable<unknown> = []): Part[] {
    const { tag } = this.#locale;
    const separators = wordsOf(this.#locale).lists[this.#options.type][this.#options.style];
    if (!separators) throw unsupported(`This style of list in ${tag}`, "use join");
    return [...list].flatMap((value, i, { length }) => {
      if (typeof value !== "string") throw new TypeError("the items of a list must be strings");
      if (i === 0) return { type: "element", value };
      const separator = separators[length === 2 ? 0 : i === length - 1 ? 3 : i === 1 ? 1 : 2];
      const changes = SOUND_CHANGES.some(([language, before, item]) => language.test(tag) && before.test(separator) && item.test(value));
      const text = changes ? separator.replace(/ y $/, " e ").replace(/ o $/, " u ").replace(/ו$/, "ו-") : separator;
      return [...(text ? [{ type: "literal", value: text }] : []), { type: "element", value }];
    });
  }

  format(list?: Iterable<unknown>): string {
    return join(this.formatToParts(list));
  }

  resolvedOptions() {
    return { locale: this.#locale.resolved, ...this.#options };
  }
}

/** Without it, luxon would take every week to begin on Monday. */
export class Locale {
  readonly #locale: Recorded;

  constructor(tag: unknown, options?: object) {
    if (tag === undefined) throw new TypeError("Intl.Locale needs a language tag");
    for (const name in options) only(optionsOf(options), name);
    this.#locale = localeOf(tag);
  }

  get baseName() {
    return this.#locale.tag;
  }

  get language() {
    return this.baseName.split("-")[0];
  }

  get script() {
    return /-([A-Z][a-z]{3})/.exec(this.baseName)?.[1];
  }

  get region() {
    return /-([A-Z]{2}|\d{3})$/.exec(this.baseName)?.[1];
  }

  /** Node no longer has it. */
  get weekInfo() {
    return this.getWeekInfo();
  }

  getWeekInfo() {
    return JSON.parse(JSON.stringify(wordsOf(this.#locale).weekInfo));
  }

  toString() {
    return this.baseName;
  }
}

for (const name of ["Calendars", "Collations", "HourCycles", "NumberingSystems", "TextInfo", "TimeZones"].map((list) => `get${list}`).concat("maximize", "minimize")) {
  Object.defineProperty(Locale.prototype, name, {
    get() {
      throw unsupported(`${name} of Intl.Locale`, "only its subtags and getWeekInfo are");
    },
  });
}
