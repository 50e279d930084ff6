// Finds the data that build/intl recorded for a locale, and reads options as ECMA-402 does.
import { unsupported } from "../../runtime/unsupported";
import { bridge } from "../bridge";

export type Options = Record<string, unknown>;

export interface Part {
  type: string;
  value: string;
}

export interface Locale {
  tag: string;
  resolved: string;
  sections: Record<string, number | undefined>;
}

const DEFAULT_LOCALE = "en-US";
const LANGUAGE_TAG = /^(?:[a-z]{2,3}|[a-z]{5,8})(?:-[a-z\d]{1,8})*$/i;

export const directory: { locales: Record<string, Locale | undefined>; zones?: number } = bridge.readLocaleData(0);

const loaded: unknown[] = [];

export const addLocale = (tag: string) => `add import "parley/intl/${tag}"`;

export function readSection<Data>(number: number): Data {
  loaded[number] ??= bridge.readLocaleData(number);
  return loaded[number] as Data;
}

export function sectionOf<Data>(locale: Locale, name: string): Data {
  const number = locale.sections[name];
  if (!number) throw unsupported(`Formatting ${name} without their data`, addLocale(locale.tag));
  return readSection(number);
}

function tagsOf(locales: unknown): string[] {
  if (locales === undefined) return [];
  if (locales === null) throw new TypeError("the locales must be a string or an array");
  const isOne = typeof locales === "string" || Object(locales)[Symbol.toStringTag] === "Intl.Locale";
  return Array.from(isOne ? [locales] : (locales as unknown[]), (item) => {
    if (Object(item) !== item && typeof item !== "string") throw new TypeError("a locale must be a string");
    if (!LANGUAGE_TAG.test(`${item}`)) throw new RangeError(`${item} is not a language tag such as en-US`);
    return `${item}`;
  });
}

function localeFor(tag: string): Locale {
  const locale = directory.locales[tag.toLowerCase()];
  if (locale) return locale;
  if (/-[a-z\d]-/i.test(tag)) throw unsupported(`The extension of the locale ${tag}`, "pass options instead");
  throw unsupported(`The locale ${tag} without its data`, addLocale(tag));
}

/** It never falls back to a later locale or to English, because Node would have had the first. */
export const localeOf = (locales: unknown) => localeFor(tagsOf(locales)[0] ?? DEFAULT_LOCALE);

export const supportedLocalesOf = (locales: unknown) => [...new Set(tagsOf(locales).map((tag) => localeFor(tag).tag))];

export function optionsOf(options: unknown): Options {
  if (options === null) throw new TypeError("the options must be an object");
  return Object(options);
}

export function choice<Value>(options: Options, name: string, values: readonly Value[], fallback?: Value): Value {
  if (options[name] === undefined) return fallback as Value;
  const value = `${options[name]}` as Value;
  if (!values.includes(value)) throw new RangeError(`${name} must be one of ${values.filter(Boolean).join(", ")}`);
  return value;
}

export function count(options: Options, name: string, least: number, most: number): number | undefined {
  if (options[name] === undefined) return undefined;
  const value = Number(options[name]);
  if (!(value >= least && value <= most)) throw new RangeError(`${name} must be from ${least} to ${most}`);
  return Math.floor(value);
}

/** Throws for an option that Node has, unless it has the one value that a plugin supports. */
export function only(options: Options, name: string, supported?: unknown): void {
  const value = options[name];
  if (value !== undefined && `${value}` !== `${supported}`) throw unsupported(`The option ${name}: ${value}`, supported === undefined ? "remove it" : `use ${supported}`);
}

export function join(parts: Part[]): string {
  let text = "";
  for (let i = 0; i < parts.length; i++) text += parts[i].value;
  return text;
}

export const withoutUndefined = (options: Options) => Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
