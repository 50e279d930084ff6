// The options of DateTimeFormat whose combinations build/intl records, in the order that numbers them.

const TEXT = [undefined, "narrow", "short", "long"];
const NUMERIC = [undefined, "numeric", "2-digit"];
const STYLES = [undefined, "full", "long", "medium", "short"];
const HOUR_CYCLES = [undefined, "h11", "h12", "h23", "h24"];

/** @typedef {Record<string, unknown[]>} Choices */

export const DATE_CHOICES = { weekday: TEXT, era: TEXT, year: NUMERIC, month: [...NUMERIC, ...TEXT.slice(1)], day: NUMERIC };

/** A weekday alone is not joined to a time as other dates are, so it counts as part of the time. One number of fractional digits stands for all. */
export const TIME_CHOICES = {
  weekday: TEXT,
  hour: NUMERIC,
  minute: NUMERIC,
  second: NUMERIC,
  fractionalSecondDigits: [undefined, 3],
  timeZoneName: [undefined, "short", "long", "shortOffset", "longOffset"],
  hourCycle: HOUR_CYCLES,
};

export const STYLE_CHOICES = { dateStyle: STYLES, timeStyle: STYLES, hourCycle: HOUR_CYCLES };

/**
 * @param {Choices} choices
 * @param {Record<string, unknown>} options
 */
export function numberOf(choices, options) {
  let number = 0;
  for (const name in choices) number = number * choices[name].length + choices[name].indexOf(options[name]);
  return number;
}
