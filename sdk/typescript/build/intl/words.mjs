// Records relative times, lists and the conventions of the week.
import { pluralSamples, templateOf } from "./numbers.mjs";
import { mapOf } from "./table.mjs";

const STYLES = ["long", "short", "narrow"];
const UNITS = ["second", "minute", "hour", "day", "week", "month", "quarter", "year"];

/**
 * @param {string} locale
 * @param {any} style
 * @param {any} unit
 */
function relativeTimesOf(locale, style, unit) {
  const [always, auto] = /** @type {const} */ (["always", "auto"]).map((numeric) => new Intl.RelativeTimeFormat(locale, { style, numeric }));
  const samples = pluralSamples(locale);
  const forms = (/** @type {number} */ sign) => mapOf(Object.keys(samples), (category) => templateOf(always.formatToParts(sign * samples[category], unit)));
  const phrases = [-2, -1, 0, 1, 2].filter((n) => auto.format(n, unit) !== always.format(n, unit));
  return { past: forms(-1), future: forms(1), phrases: mapOf(phrases.map(String), (n) => auto.format(Number(n), unit)) };
}

/**
 * Returns what separates two items, and the first, middle and last of more. It returns null if a list also has words around it.
 * @param {Intl.ListFormat} format
 */
function separatorsOf(format) {
  const [two, four] = [2, 4].map((length) => format.format(Array(length).fill("X")).split("X"));
  return [two, four].some((texts) => texts[0] || texts.at(-1)) ? null : [two[1], ...four.slice(1, -1)];
}

/** @param {string} locale */
export function recordWords(locale) {
  const info = /** @type {any} */ (new Intl.Locale(locale));
  return {
    relativeTimes: mapOf(STYLES, (style) => mapOf(UNITS, (unit) => relativeTimesOf(locale, style, unit))),
    lists: mapOf(["conjunction", "disjunction", "unit"], (type) => mapOf(STYLES, (style) => separatorsOf(new Intl.ListFormat(locale, { type, style })))),
    weekInfo: info.getWeekInfo(),
  };
}
