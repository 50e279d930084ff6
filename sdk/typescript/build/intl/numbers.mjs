// Records how a locale writes numbers, currencies and units. web/intl/numbers.ts describes the result.
import { identifiers, mapOf, Table } from "./table.mjs";

/** @typedef {Record<string, any>} Options */

const DIGITS = ["integer", "group", "decimal", "fraction"];
const ENDINGS = [...Array.from({ length: 26 }, (_, i) => i), 0.1, 0.2, 0.3, 0.5, 1.1, 1.5];
const ANY_DIGITS = { minimumFractionDigits: 0, maximumFractionDigits: 1 };

/**
 * Returns a number of each plural category that occurs among the candidates.
 * @param {string} locale
 */
export function pluralSamples(locale, candidates = [...ENDINGS.slice(1), 0, 100, 1e6]) {
  const rules = new Intl.PluralRules(locale);
  return Object.fromEntries(candidates.map((n) => /** @type {const} */ ([rules.select(n), n])).reverse());
}

/**
 * Replaces the digits with one part of the type "number", and leaves out the text of a currency.
 * @param {{type: string, value: string}[]} parts
 */
export const templateOf = (parts) =>
  parts.flatMap(({ type, value }, i) => (DIGITS.includes(type) ? (DIGITS.includes(parts[i - 1]?.type) ? [] : [["number"]]) : [type === "currency" ? [type] : [type, value]]));

class Recorder {
  table = new Table();

  /** @param {string} locale */
  constructor(locale) {
    this.locale = locale;
  }

  /** @param {Options} options */
  formatOf = (options) => new Intl.NumberFormat(this.locale, { ...ANY_DIGITS, ...options });

  /**
   * Returns the number of a layout.
   * @param {Options} options
   * @param {Record<string, number>} samples by plural category
   */
  layoutOf(options, samples = { other: 5 }) {
    const [unsigned, signed] = ["auto", "always"].map((signDisplay) => this.formatOf({ ...options, signDisplay }));
    const plain = options.notation ? this.formatOf({}) : unsigned;
    const scale = options.style === "percent" ? 100 : 1;
    const parts = plain.formatToParts(1234567890.5 / scale);
    const sizes = parts.filter(({ type }) => type === "integer").map(({ value }) => [...value].length);
    const textOf = (/** @type {string} */ wanted) => parts.find(({ type }) => type === wanted)?.value;
    const primary = sizes[sizes.length - 1];
    return this.table.add({
      decimal: textOf("decimal"),
      group: textOf("group"),
      primary,
      secondary: sizes.at(-2),
      minimumGroup: plain.formatToParts(10 ** primary / scale).some(({ type }) => type === "group") ? 1 : 2,
      forms: mapOf(Object.keys(samples), (category) =>
        [unsigned.formatToParts(samples[category]), signed.formatToParts(-samples[category]), signed.formatToParts(samples[category])].map((each) => this.table.add(templateOf(each))),
      ),
    });
  }

  /**
   * Returns the power of ten by which compact notation divides numbers of a magnitude, and their layout.
   * @param {string} compactDisplay
   * @param {number} magnitude
   */
  compactOf(compactDisplay, magnitude) {
    const options = { notation: "compact", compactDisplay };
    const shown = this.formatOf(options).formatToParts(2 * 10 ** magnitude).flatMap(({ type, value }) => (type === "integer" ? [...value] : [])).length;
    const exponent = magnitude + 1 - shown;
    const candidates = ENDINGS.map((ending) => 10 ** (shown - 1) + ending).filter((n) => n < 10 ** shown);
    // Exactly 1 can have a word of its own, as "mille" in French.
    /** @type {Record<string, number>} */
    const samples = { ...pluralSamples(this.locale, candidates.reverse()), ...(shown === 1 && { 1: 1 }) };
    return [exponent, this.layoutOf(options, mapOf(Object.keys(samples), (category) => Number(`${samples[category]}e${exponent}`)))];
  }
}

/**
 * Returns the source of a locale's plural rule, and the types of plural in which it agrees with this Node, whose CLDR may be of another age.
 * @param {string} locale
 */
async function pluralRuleOf(locale) {
  /** @type {Record<string, Function>} */
  const rules = await import("make-plural/plurals");
  const { language, region } = new Intl.Locale(locale);
  const isEuropean = language === "pt" && region && new Intl.PluralRules(locale).select(0) === "other";
  const rule = rules[isEuropean ? "pt_PT" : language] ?? (() => "other");
  const samples = [0, 100, 1000, 1e6].flatMap((base) => [...ENDINGS, 30, 40, 50, 60, 70, 80, 90].map((ending) => base + ending));
  const pluralTypes = /** @type {const} */ (["cardinal", "ordinal"]).filter((type) => {
    const nodes = new Intl.PluralRules(locale, { type });
    return samples.every((n) => (type === "ordinal" && !Number.isInteger(n)) || rule(`${n}`, type === "ordinal") === nodes.select(n));
  });
  return { pluralRule: rule.toString(), pluralTypes };
}

/** @param {string} locale */
export async function recordNumbers(locale) {
  const recorder = new Recorder(locale);
  const format = recorder.formatOf({});
  const textOf = (/** @type {number} */ n) => format.formatToParts(n).find(({ type }) => type !== "literal")?.value;
  return {
    numberingSystem: format.resolvedOptions().numberingSystem,
    digits: Array.from({ length: 10 }, (_, digit) => textOf(digit)),
    nan: textOf(Number.NaN),
    infinity: textOf(Number.POSITIVE_INFINITY),
    ...(await pluralRuleOf(locale)),
    pluralCategories: mapOf(["cardinal", "ordinal"], (type) => new Intl.PluralRules(locale, { type }).resolvedOptions().pluralCategories),
    decimal: recorder.layoutOf({}),
    percent: recorder.layoutOf({ style: "percent" }),
    compact: mapOf(["short", "long"], (display) => Array.from({ length: 21 }, (_, magnitude) => recorder.compactOf(display, magnitude))),
    table: recorder.table.values,
  };
}

/** @param {string} locale */
export function recordCurrencies(locale) {
  const recorder = new Recorder(locale);
  const samples = pluralSamples(locale);
  const UNKNOWN = "ZZZ";
  const codes = new Set([...Intl.supportedValuesOf("currency"), ...identifiers("currency", "cu").map(([code]) => code.toUpperCase()), UNKNOWN]);
  const currencies = mapOf([...codes], (currency) => {
    const options = (/** @type {string} */ currencyDisplay) => ({ style: "currency", currency, currencyDisplay });
    // 0 stands for the code.
    const textOf = (/** @type {string} */ display, /** @type {number} */ n) => {
      const text = recorder.formatOf(options(display)).formatToParts(n).find(({ type }) => type === "currency")?.value;
      return text === currency ? 0 : text;
    };
    const symbolic = (/** @type {string} */ display) =>
      recorder.table.add([textOf(display, 1), recorder.layoutOf(options(display)), recorder.layoutOf({ ...options(display), currencySign: "accounting" })]);
    return [
      new Intl.NumberFormat(locale, { style: "currency", currency }).resolvedOptions().maximumFractionDigits,
      ...["symbol", "narrowSymbol", "code"].map(symbolic),
      recorder.table.add([mapOf(Object.keys(samples), (category) => textOf("name", samples[category])), recorder.layoutOf(options("name"), samples)]),
    ];
  });
  return { currencies, unknown: currencies[UNKNOWN], table: recorder.table.values };
}

/** @param {string} locale */
export function recordUnits(locale) {
  const recorder = new Recorder(locale);
  const samples = pluralSamples(locale);
  const names = [...Intl.supportedValuesOf("unit"), "kilometer-per-hour", "mile-per-hour", "meter-per-second"];
  const units = mapOf(names, (unit) => mapOf(["short", "long", "narrow"], (unitDisplay) => recorder.layoutOf({ style: "unit", unit, unitDisplay }, samples)));
  return { units, table: recorder.table.values };
}
