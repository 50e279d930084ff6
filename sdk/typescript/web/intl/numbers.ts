// Intl.NumberFormat and Intl.PluralRules, with the layouts of build/intl/numbers.mjs.
import { unsupported } from "../../runtime/unsupported";
import { choice, join, type Locale, localeOf, type Options, only, optionsOf, type Part, sectionOf, withoutUndefined } from "./data";
import { type Decimal, digitsOf, magnitudeOf, type Rounding, readRounding, round, shifted, toDecimal } from "./decimal";

/** Parts in which those of the types "number" and "currency" have no value yet. */
export type Template = [type: string, value?: string][];

/** Here and below, a number that is not a count is an index into the table of its section. */
interface Layout {
  decimal: string;
  group?: string;
  /** The sizes of the last group of digits and of the others, and the least that the first has if there are two. */
  primary: number;
  secondary: number;
  minimumGroup: number;
  /** By plural category. */
  forms: Record<string, [unsigned: number, negative: number, positive: number] | undefined>;
}

interface Numbers {
  numberingSystem: string;
  digits: string[];
  nan: string;
  infinity: string;
  /** The source of a function from make-plural. */
  pluralRule: string | ((digits: string, isOrdinal: boolean) => string);
  pluralTypes: string[];
  pluralCategories: Record<string, string[]>;
  decimal: number;
  percent: number;
  compact: Record<string, [exponent: number, layout: number][]>;
  table: unknown[];
}

/** A text of 0 stands for the currency's code. */
type CurrencyForm = [text: string | 0 | Record<string, string | 0>, standard: number, accounting?: number];

interface Currencies {
  currencies: Record<string, [fractionDigits: number, ...forms: number[]] | undefined>;
  unknown: [fractionDigits: number, ...forms: number[]];
  table: unknown[];
}

const CURRENCY_DISPLAYS = ["symbol", "narrowSymbol", "code", "name"];

export const numbersOf = (locale: Locale) => sectionOf<Numbers>(locale, "numbers");

export const toLocalDigits = (text: string, { digits }: Numbers) => (digits[0] === "0" ? text : text.replace(/\d/g, (digit) => digits[Number(digit)]));

function categoryOf(numbers: Numbers, [whole, fraction]: [string, string], isOrdinal = false): string {
  const digits = whole.replace(/^0+(?=\d)/, "");
  if (digits.length > 15) throw unsupported("The plural of a number with more than 15 digits", "format the number alone");
  if (!numbers.pluralTypes.includes(isOrdinal ? "ordinal" : "cardinal")) throw unsupported("This locale's plural rule", "it differs in the Node.js that built the plugin, so build with another version");
  if (typeof numbers.pluralRule === "string") numbers.pluralRule = new Function(`return ${numbers.pluralRule}`)() as () => string;
  return numbers.pluralRule(digits + (fraction && `.${fraction}`), isOrdinal);
}

function digitParts([whole, fraction]: [string, string], layout: Layout, useGrouping: unknown, numbers: Numbers): Part[] {
  const parts: Part[] = [];
  const least = useGrouping === "always" ? 1 : useGrouping === "min2" ? 2 : layout.minimumGroup;
  let end = whole.length;
  if (useGrouping && layout.group && end >= layout.primary + least) {
    for (let size = layout.primary; end > size; end -= size, size = layout.secondary) {
      parts.unshift({ type: "group", value: layout.group }, { type: "integer", value: toLocalDigits(whole.slice(end - size, end), numbers) });
    }
  }
  parts.unshift({ type: "integer", value: toLocalDigits(whole.slice(0, end), numbers) });
  if (fraction) parts.push({ type: "decimal", value: layout.decimal }, { type: "fraction", value: toLocalDigits(fraction, numbers) });
  return parts;
}

/** Returns an index into the forms of a layout. */
function signOf(display: unknown, isNegative: boolean, isZero: boolean): number {
  if (display === "never" || (isZero && (display === "exceptZero" || display === "negative"))) return 0;
  return isNegative ? 1 : display === "always" || display === "exceptZero" ? 2 : 0;
}

function readGrouping(given: Options, fallback: string): string | false {
  const value = given.useGrouping;
  if (value === undefined || value === "true" || value === "false") return fallback;
  return value === true ? "always" : value ? choice(given, "useGrouping", ["always", "auto", "min2"]) : false;
}

/** What a style contributes to a NumberFormat. */
interface Style {
  resolved: Options;
  table: unknown[];
  layout: number;
  fractionDigits: [least: number, most: number];
  currencyText?: CurrencyForm[0];
}

function readStyle(given: Options, locale: Locale): Style {
  const style = choice(given, "style", ["decimal", "percent", "currency", "unit"], "decimal");
  if (given.currency !== undefined && !/^[a-z]{3}$/i.test(`${given.currency}`)) throw new RangeError(`${given.currency} is not a currency code such as EUR`);
  if (given[style] === undefined && (style === "currency" || style === "unit")) throw new TypeError(`the style ${style} needs the option ${style}`);
  const currencyDisplay = choice(given, "currencyDisplay", CURRENCY_DISPLAYS, "symbol");
  const chosenSign = choice(given, "currencySign", ["standard", "accounting"], "standard");
  const currencySign = given.signDisplay === "never" ? "standard" : chosenSign; // as in ICU
  const unitDisplay = choice(given, "unitDisplay", ["short", "long", "narrow"], "short");
  if (style === "currency") {
    const { currencies, unknown, table } = sectionOf<Currencies>(locale, "currencies");
    const currency = `${given.currency}`.toUpperCase();
    const [digits, ...forms] = currencies[currency] ?? unknown;
    const [currencyText, standard, accounting] = table[forms[CURRENCY_DISPLAYS.indexOf(currencyDisplay)]] as CurrencyForm;
    const layout = currencySign === "standard" ? standard : accounting;
    if (!layout) throw unsupported("The accounting sign with a currency's name", "use its symbol or code");
    return { resolved: { style, currency, currencyDisplay, currencySign }, table, layout, fractionDigits: [digits, digits], currencyText };
  }
  if (style === "unit") {
    const { units, table } = sectionOf<{ units: Record<string, Record<string, number>>; table: unknown[] }>(locale, "units");
    const unit = `${given.unit}`;
    if (unit.includes("-per-") && !Object.hasOwn(units, unit)) throw unsupported(`The unit ${unit}`, "format its first half, and add the second");
    if (!Object.hasOwn(units, unit)) throw new RangeError(`${unit} is not a unit`);
    return { resolved: { style, unit, unitDisplay }, table, layout: units[unit][unitDisplay], fractionDigits: [0, 3] };
  }
  const numbers = numbersOf(locale);
  return { resolved: { style }, table: numbers.table, layout: numbers[style as "decimal"], fractionDigits: [0, style === "percent" ? 0 : 3] };
}

export class NumberFormat {
  readonly #locale: Locale;
  readonly #numbers: Numbers;
  readonly #style: Style;
  readonly #rounding: Rounding;
  readonly #display: { useGrouping: string | false; notation: string; compactDisplay?: string; signDisplay: string };

  constructor(locales: unknown, options?: unknown) {
    const given = optionsOf(options);
    this.#locale = localeOf(locales);
    this.#numbers = numbersOf(this.#locale);
    only(given, "numberingSystem", this.#numbers.numberingSystem);
    this.#style = readStyle(given, this.#locale);
    const notation = choice(given, "notation", ["standard", "scientific", "engineering", "compact"], "standard");
    const isCompact = notation === "compact" && this.#style.resolved.style === "decimal";
    if (notation !== "standard" && !isCompact) throw unsupported(`The notation ${notation} with the style ${this.#style.resolved.style}`, "use compact for plain numbers, or toExponential");
    const compactDisplay = choice(given, "compactDisplay", ["short", "long"], "short");
    this.#rounding = readRounding(given, ...this.#style.fractionDigits, isCompact);
    this.#display = {
      useGrouping: readGrouping(given, isCompact ? "min2" : "auto"),
      notation,
      compactDisplay: isCompact ? compactDisplay : undefined,
      signDisplay: choice(given, "signDisplay", ["auto", "never", "always", "exceptZero", "negative"], "auto"),
    };
  }

  /** Returns the number as it is shown, and its layout. */
  #scaled(value: Decimal): [Decimal, number] {
    const { compactDisplay } = this.#display;
    if (!compactDisplay) return [round(this.#style.resolved.style === "percent" ? shifted(value, 2) : value, this.#rounding), this.#style.layout];
    const steps = this.#numbers.compact[compactDisplay];
    const stepOf = (magnitude: number) => steps[Math.min(Math.max(magnitude, 0), steps.length - 1)];
    const [first] = stepOf(magnitudeOf(value));
    const rounded = shifted(round(shifted(value, -first), this.#rounding), first);
    const [exponent, layout] = stepOf(magnitudeOf(rounded)); // 999,999 becomes 1M
    return [round(shifted(rounded, -exponent), this.#rounding), layout];
  }

  formatToParts(given: unknown): Part[] {
    const { table, currencyText, resolved } = this.#style;
    const value = toDecimal(given);
    let layout = table[this.#style.layout] as Layout;
    let [category, sign] = ["other", 0];
    let number: Part[];
    if (typeof value === "number") {
      if (resolved.currency) throw unsupported(`Formatting ${value} as a currency`, "check the amount with Number.isFinite");
      const type = Number.isNaN(value) ? "nan" : "infinity";
      number = [{ type, value: this.#numbers[type] }];
      sign = signOf(this.#display.signDisplay, value < 0, type === "nan");
    } else {
      const [shown, layoutNumber] = this.#scaled(value);
      const digits = digitsOf(shown, this.#rounding);
      layout = table[layoutNumber] as Layout;
      if (Object.keys(layout.forms).length > 1) category = layout.forms[1] && /^0*1,$/.test(digits.join()) && !shown.negative ? "1" : categoryOf(this.#numbers, digits);
      number = digitParts(digits, layout, this.#display.useGrouping, this.#numbers);
      sign = signOf(this.#display.signDisplay, shown.negative, shown.digits === "");
    }
    const forms = layout.forms[category] ?? layout.forms.other ?? (Object.values(layout.forms)[0] as number[]);
    const currency = ((typeof currencyText === "object" ? currencyText[category] : currencyText) || resolved.currency) as string;
    return (table[forms[sign]] as Template).flatMap(([type, text = currency]) => (type === "number" ? number : { type, value: text }));
  }

  get format() {
    return (value: unknown) => join(this.formatToParts(value));
  }

  formatRange(): never {
    throw unsupported("Formatting a range", "format both ends");
  }

  formatRangeToParts(): never {
    return this.formatRange();
  }

  resolvedOptions() {
    const { roundingMode, trailingZeroDisplay, ...digits } = this.#rounding;
    const roundingPriority = "maximumFractionDigits" in digits && "maximumSignificantDigits" in digits ? "morePrecision" : "auto";
    const { numberingSystem } = this.#numbers;
    return withoutUndefined({ locale: this.#locale.resolved, numberingSystem, ...this.#style.resolved, ...digits, ...this.#display, roundingMode, roundingIncrement: 1, trailingZeroDisplay, roundingPriority });
  }
}

export class PluralRules {
  readonly #locale: Locale;
  readonly #type: string;
  readonly #rounding: Rounding;

  constructor(locales: unknown, options?: unknown) {
    const given = optionsOf(options);
    only(given, "roundingMode", "halfExpand");
    only(given, "trailingZeroDisplay", "auto");
    this.#locale = localeOf(locales);
    this.#type = choice(given, "type", ["cardinal", "ordinal"], "cardinal");
    this.#rounding = readRounding(given, 0, 3);
  }

  select(given: unknown): string {
    const value = toDecimal(Number(given));
    return typeof value === "number" ? "other" : categoryOf(numbersOf(this.#locale), digitsOf(round(value, this.#rounding), this.#rounding), this.#type === "ordinal");
  }

  selectRange(): never {
    throw unsupported("selectRange", "select by the end of the range");
  }

  resolvedOptions() {
    const { roundingMode, trailingZeroDisplay, ...digits } = this.#rounding;
    return { locale: this.#locale.resolved, type: this.#type, ...digits, pluralCategories: [...numbersOf(this.#locale).pluralCategories[this.#type]] };
  }
}
