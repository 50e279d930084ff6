// Records the identifiers and names of time zones. Their offsets come from the host at run time.
import { identifiers, mapOf, Table } from "./table.mjs";

const DAY = 86400000;

/** Returns each identifier that Node accepts, with the one that it resolves to if that differs. */
export function recordZones() {
  /** @type {Record<string, string | 0>} */
  const zones = {};
  for (const id of identifiers("timezone", "tz").flatMap(([, { _alias }]) => _alias?.split(" ") ?? [])) {
    try {
      const { timeZone } = new Intl.DateTimeFormat("en", { timeZone: id }).resolvedOptions();
      zones[id] = timeZone === id ? 0 : timeZone;
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
    }
  }
  return zones;
}

/** Winter and summer of each year, in days since 1970. Few zones have names before then, so every fifth year is enough. */
const SAMPLES = Array.from({ length: 131 }, (_, i) => 1900 + i)
  .filter((year) => year >= 1965 || year % 5 === 0)
  .flatMap((year) => [Date.UTC(year, 0, 15) / DAY, Date.UTC(year, 6, 15) / DAY]);

/**
 * Returns a function from a day to the zone's name on it. It cuts the name out of the text, which is several times faster than formatToParts.
 * @param {string} locale
 * @param {string} timeZone
 * @param {any} timeZoneName
 */
function namer(locale, timeZone, timeZoneName) {
  const format = new Intl.DateTimeFormat(locale, { timeZone, timeZoneName, year: "numeric", calendar: "gregory" });
  const parts = format.formatToParts(Date.UTC(2000, 5));
  const at = parts.findIndex(({ type }) => type === "timeZoneName");
  const [before, after] = [parts.slice(0, at), parts.slice(at + 1)].map((others) => others.map(({ value }) => value).join("").length);
  return (/** @type {number} */ day) => {
    const text = format.format(day * DAY);
    return text.slice(before, text.length - after);
  };
}

/** @param {string} name such as GMT-03:30 */
function secondsOf(name) {
  const [hours = 0, minutes = 0, seconds = 0] = name.match(/\d+/g)?.map(Number) ?? [];
  return (/[-−]/.test(name) ? -1 : 1) * (3600 * hours + 60 * minutes + seconds);
}

/**
 * For each zone and offset, it returns periods as [short name, long name, first day, last day]. An offset that was renamed has several, and
 * the name is unknown between them. The first has no start and the last no end.
 * @param {string} locale
 */
export function recordZoneNames(locale) {
  const names = new Table();
  /** @type {Record<number, number[]>} */
  const offsets = {};
  const ids = new Set(Object.entries(recordZones()).map(([id, resolved]) => resolved || id));
  const zones = mapOf([...ids], (zone) => {
    const [offsetName, short, long] = [namer("en", zone, "longOffset"), namer(locale, zone, "short"), namer(locale, zone, "long")];
    /** @type {Record<number, number[][]>} */
    const periods = {};
    for (const day of SAMPLES) {
      const offset = secondsOf(offsetName(day));
      offsets[offset] ??= ["shortOffset", "longOffset"].map((style) => names.add(namer(locale, zone, style)(day)));
      periods[offset] ??= [];
      const [shortName, longName, last] = [names.add(short(day)), names.add(long(day)), periods[offset].at(-1)];
      if (last?.[0] === shortName && last[1] === longName) {
        last[3] = day;
      } else if (last && last[3] < 0 && day >= 0) { // CLDR's names begin with 1970
        last[3] = 0;
        periods[offset].push([shortName, longName, 0, day]);
      } else {
        periods[offset].push([shortName, longName, day, day]);
      }
    }
    for (const list of Object.values(periods)) if (list.length === 1) list[0].length = 2;
    return periods;
  });
  return { names: names.values, offsets, zones };
}
