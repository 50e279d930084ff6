// Records the locale data that a plugin needs from the ICU library in Node, by asking its Intl. web/intl formats with the recorded patterns, so
// it gives Node's answers without ICU's size or its search for patterns.
import { isUntrusted } from "../bundler.mjs";
import { cached } from "../cache.mjs";
import { recordDates } from "./dates.mjs";
import { recordCurrencies, recordNumbers, recordUnits } from "./numbers.mjs";
import { recordWords } from "./words.mjs";
import { recordZoneNames, recordZones } from "./zones.mjs";

export const LOCALE_MARK = "importedLocale";

const DEFAULT_LOCALE = "en-US";
const DATES = /\bDateTimeFormat\b|\btoLocale(?:Date|Time)?String\b/;
const NUMBERS = /\bNumberFormat\b|\btoLocaleString\b/;

/**
 * The default locale has a section if the code matches all its signs. An imported locale has every section.
 * @type {Record<string, {record: (locale: string) => unknown, signs: RegExp[]}>}
 */
const SECTIONS = {
  numbers: { record: recordNumbers, signs: [] },
  currencies: { record: recordCurrencies, signs: [NUMBERS, /\bcurrency\b/] },
  units: { record: recordUnits, signs: [NUMBERS, /"unit"/] },
  dates: { record: recordDates, signs: [DATES] },
  zoneNames: { record: recordZoneNames, signs: [DATES, /\btimeZoneName\b|\btimeStyle\b/] },
  words: { record: recordWords, signs: [/\bRelativeTimeFormat\b|\bListFormat\b|\bLocale\b/] },
};

/** @param {string} code */
export const needsIntl = (code) => /\bIntl\b/.test(code) || DATES.test(code) || code.includes(LOCALE_MARK);

/**
 * Returns why a locale cannot be imported, if it cannot.
 * @param {string} tag
 */
export function checkLocale(tag) {
  if (!/^[a-z]{2,3}(?:-[a-z]{4})?(?:-[a-z]{2}|-\d{3})?$/i.test(tag)) return `"${tag}" is not a locale: write a language with an optional script and region, such as de or pt-BR`;
  if (Intl.DateTimeFormat.supportedLocalesOf(tag).length === 0) return `this Node.js has no data for the locale "${tag}": check its spelling, and that Node.js has full ICU`;
  return undefined;
}

/**
 * Returns the other tags that mean the same locale, as de-DE does for de.
 * @param {string} tag
 */
function synonymsOf(tag) {
  const { language, region, baseName } = new Intl.Locale(tag).maximize();
  const sample = (/** @type {string} */ other) =>
    [new Intl.Locale(other).maximize().baseName, (-1234567.5).toLocaleString(other), new Date(0).toLocaleString(other, { dateStyle: "full", timeStyle: "full" })].join();
  return [tag, language, `${language}-${region}`, baseName].filter((other) => sample(other) === sample(tag));
}

/**
 * @param {string} name
 * @param {() => unknown} record
 */
function recorded(name, record) {
  const make = async () => Buffer.from(JSON.stringify(await record()));
  // An untrusted plugin could name any number of locales, and so fill the shared cache.
  const isShared = !isUntrusted || name === "zones" || Object.keys(SECTIONS).some((section) => name === `${DEFAULT_LOCALE}-${section}`);
  return isShared ? cached(`intl-${process.version}-${process.versions.icu}-${name}`, make) : make();
}

/**
 * Returns the parts of the payload that web/intl/data.ts reads. The first says where the others are.
 * @param {string} code the plugin's bundle
 */
export async function localeData(code) {
  if (!needsIntl(code)) return [];
  const imported = Intl.getCanonicalLocales(Array.from(code.matchAll(new RegExp(`${LOCALE_MARK}\\?\\.\\("([\\w-]+)"\\)`, "g")), (match) => match[1]));
  /** @type {Buffer[]} */
  const sections = [];
  /** @type {{locales: Record<string, {tag: string, resolved: string, sections: Record<string, number>}>, zones?: number}} */
  const directory = { locales: {} };
  for (const locale of [...imported.sort(), DEFAULT_LOCALE]) {
    if (locale.toLowerCase() in directory.locales) continue;
    /** @type {Record<string, number>} */
    const numbers = {};
    for (const [name, { record, signs }] of Object.entries(SECTIONS)) {
      if (imported.includes(locale) || signs.every((sign) => sign.test(code))) numbers[name] = sections.push(await recorded(`${locale}-${name}`, () => record(locale)));
    }
    for (const tag of synonymsOf(locale)) directory.locales[tag.toLowerCase()] ??= { tag, resolved: new Intl.NumberFormat(tag).resolvedOptions().locale, sections: numbers };
  }
  if (imported.length > 0 || (DATES.test(code) && /\btimeZone\b/.test(code))) directory.zones = sections.push(await recorded("zones", recordZones));
  return [Buffer.from(JSON.stringify(directory)), ...sections];
}
