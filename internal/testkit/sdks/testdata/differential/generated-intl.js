// Generates cases for Intl.
import { number } from "./generated.js";
import { below, oneOf, quote, several, times } from "./random.js";

const ZONES = [...Intl.supportedValuesOf("timeZone"), "Asia/Kolkata", "US/Eastern", "europe/kyiv", "Etc/GMT+5", "GMT"];

const rarely = (...choices) => (below(4) === 0 ? oneOf(...choices) : undefined);
const numeric = () => oneOf("numeric", "numeric", "2-digit");
const width = () => oneOf("long", "short", "narrow");
const style = () => oneOf(undefined, "full", "long", "medium", "short");

/** From 1990 to 2023: zone databases of different ages and builds differ before and after. */
const instant = () => (7305 + below(12400)) * 86400000 + below(86400000);

const zone = () => oneOf(undefined, "Europe/Berlin", "America/New_York", ZONES[below(ZONES.length)]);
/** Beside minutes, Node 26 takes h11 for h12. cases/intl.txt has it alone. */
const clock = () => ({ hour12: rarely(true, false), hourCycle: rarely("h12", "h23", "h24") });
const day = () => ({ weekday: rarely(width()), era: rarely(rarely(width())), year: oneOf(undefined, numeric(), numeric()), month: oneOf(undefined, numeric(), width(), width()), day: oneOf(undefined, numeric(), numeric()) });
const time = () => ({ hour: oneOf(undefined, numeric(), numeric(), numeric()), minute: oneOf(undefined, numeric(), numeric()), second: oneOf(undefined, numeric()), fractionalSecondDigits: rarely(rarely(1, 2, 3)) });
const zoneName = () => ({ timeZoneName: rarely("short", "long", "shortOffset", "longOffset") });
const anyDateOptions = () => ({ ...oneOf(day(), time(), { ...day(), ...time() }), ...zoneName(), ...clock(), timeZone: zone() });
const usualDateOptions = () => ({
  ...oneOf({}, { dateStyle: style(), timeStyle: style() }, { weekday: rarely(width()), year: numeric(), month: oneOf(numeric(), "short", "long"), day: numeric(), ...oneOf({}, { hour: numeric(), minute: numeric() }) }),
  ...clock(),
  timeZone: oneOf(undefined, "Asia/Tokyo", "America/New_York", "Australia/Lord_Howe"),
});

const digits = () =>
  oneOf({}, {}, { minimumFractionDigits: oneOf(undefined, below(4)), maximumFractionDigits: oneOf(undefined, below(6)) }, { minimumSignificantDigits: rarely(1 + below(4)), maximumSignificantDigits: 1 + below(8) });
const numberOptions = () => ({
  trailingZeroDisplay: rarely(rarely("stripIfInteger")),
  ...oneOf(
    {},
    { style: "percent" },
    { style: "currency", currency: oneOf("EUR", "usd", "JPY", "SEK", "KWD", "CHF", "BTC"), ...oneOf({ currencyDisplay: "name" }, { currencyDisplay: rarely("narrowSymbol", "code"), currencySign: rarely("accounting") }, {}) },
    { style: "unit", unit: oneOf("day", "hour", "megabyte", "percent", "celsius", "kilometer-per-hour"), unitDisplay: width() },
    { notation: "compact", compactDisplay: oneOf("short", "long"), trailingZeroDisplay: undefined }, // with it, Node 20 misreports roundingPriority
  ),
  ...digits(),
  minimumIntegerDigits: rarely(rarely(2, 5)),
  useGrouping: rarely(true, false, "min2", "always"),
  signDisplay: rarely("never", "always", "exceptZero", "negative"),
  roundingMode: rarely("ceil", "floor", "expand", "trunc", "halfCeil", "halfFloor", "halfTrunc", "halfEven"),
});
const count = () => oneOf(below(5), below(130), -below(4), below(40) / 10, 10 ** below(10), 10 ** below(10) - 0.5);
const modest = () => number() % 1e14; // a longer number has no plural
const amount = (options) =>
  oneOf(modest(), count(), `"${below(1e9)}.${below(1e9)}5"`, "-0", ...(options.unit || options.currencyDisplay === "name" ? [] : [number() % 1e25, `${1 + below(1e9)}${below(1e9)}123n`]));

function numberFormat(locale) {
  const options = numberOptions();
  return `{ const f = new Intl.NumberFormat(${locale}, ${quote(options)}); return [f.format(${amount(options)}), f.formatToParts(${amount(options)}), sorted(f.resolvedOptions())] }`;
}

/** scale multiplies the number of cases. */
export function generatedIntl(locales, scale = Math.ceil(locales.length / 3)) {
  const locale = () => quote(oneOf(...locales));
  const cases = (n, make) => times(n * scale, make);
  return {
    "generated date formats": [
      ...cases(150, () => `new Date(${instant()}).${oneOf("toLocaleString", "toLocaleDateString", "toLocaleTimeString")}(${locale()}, ${quote(usualDateOptions())})`),
      ...cases(250, () => `? { const f = new Intl.DateTimeFormat(${locale()}, ${quote(anyDateOptions())}); return [f.format(${instant()}), f.formatToParts(${instant()}), f.resolvedOptions().timeZone] }`),
    ],
    "generated number formats": cases(400, () => numberFormat(locale())),
    "generated words": [
      ...cases(50, () => `new Intl.PluralRules(${locale()}, ${quote(digits())}).select(${count()})`),
      ...cases(20, () => `? new Intl.PluralRules(${locale()}, { type: "ordinal" }).select(${below(130)})`),
      ...cases(80, () => `new Intl.RelativeTimeFormat(${locale()}, ${quote({ style: width(), numeric: oneOf("always", "auto") })}).formatToParts(${oneOf(count(), count(), modest())}, ${quote(oneOf("second", "minutes", "hour", "day", "days", "week", "month", "quarter", "year"))})`),
      ...cases(20, () => `new Intl.ListFormat(${locale()}, ${quote({ style: width(), type: rarely("disjunction", "unit") })}).formatToParts(${quote(several(5, () => oneOf("a", "Iris", "Otto", "8")))})`),
    ],
  };
}
