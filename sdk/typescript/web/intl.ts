// The global Intl, and the toLocaleString methods that are defined by it.
import { bridge } from "./bridge";
import { type Options, optionsOf, supportedLocalesOf } from "./intl/data";
import { DateTimeFormat, type Wanted } from "./intl/dates";
import { NumberFormat, PluralRules } from "./intl/numbers";
import { ListFormat, Locale, RelativeTimeFormat } from "./intl/words";

class Collator {
  readonly compare: (first: unknown, second: unknown) => number;

  constructor(locales: unknown, options: unknown) {
    const given = { ...optionsOf(options) };
    this.compare = (first, second) => bridge.helper("locale").compare(`${first}`, `${second}`, locales, given);
    this.compare("", ""); // it throws for a locale or option that is not supported
  }
}

/** The older constructors also work without new. */
function callable(type: new (locales: unknown, options: unknown) => object) {
  function construct(locales: unknown, options: unknown) {
    return Reflect.construct(type, [locales, options], new.target ?? construct);
  }
  type.prototype.constructor = construct;
  return Object.defineProperties(construct, { name: { value: type.name }, prototype: { value: type.prototype } });
}

const hidden = (value: unknown) => ({ value, writable: true, configurable: true });

const namespace = Object.defineProperty({}, Symbol.toStringTag, { value: "Intl" });

const oldest = { Collator: callable(Collator), DateTimeFormat: callable(DateTimeFormat), NumberFormat: callable(NumberFormat) };
for (const [name, type] of Object.entries({ ...oldest, ListFormat, Locale, PluralRules, RelativeTimeFormat })) {
  if (type !== Locale) Object.defineProperty(type, "supportedLocalesOf", hidden(supportedLocalesOf));
  Object.defineProperty(type.prototype, Symbol.toStringTag, { value: `Intl.${name}` });
  Object.defineProperty(namespace, name, hidden(type));
}

export { namespace as Intl };

export function formatDate(date: Date, wanted: Wanted, locales: unknown, options: Options | undefined): string {
  return Number.isNaN(date.getTime()) ? "Invalid Date" : new DateTimeFormat(locales, options, wanted).format(date);
}

export const formatNumber = (value: number | bigint, locales: unknown, options: Options | undefined) => new NumberFormat(locales, options).format(value);
