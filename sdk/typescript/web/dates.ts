// Reads dates as Node does. The standard leaves every format but ISO 8601 to the engine, and QuickJS reads many of them as other dates.

const MONTHS = "jan feb mar apr may jun jul aug sep oct nov dec".split(" ");
const ZONE_HOURS = new Map(Object.entries({ z: 0, ut: 0, utc: 0, gmt: 0, edt: -4, est: -5, cdt: -5, cst: -6, mdt: -6, mst: -7, pdt: -7, pst: -8 }));

const ISO_DATE = /^(\d{4}|(?!-0{6})[+-]\d{6})(?!\d)(?:-(?:(0[1-9]|1[0-2])(?!\d)(?:-(0[1-9]|[12]\d|3[01])?(?!\d)|-)?)?)?/;
const ISO_TIME = /^t(\d\d):(\d\d)(?::(\d\d)(?:\.(\d+))?)?(?:z|([+-])([01]\d|2[0-3]):?([0-5]\d))?$/;
const TOKEN = /\d+|[^\0-@\s]+|\s+|./gs;

const isNumber = (token = "") => /^\d/.test(token);
const isSign = (token = "") => token === "+" || token === "-";
const isDay = (n: number) => n >= 1 && n <= 31;
const millisecondsOf = (fraction: string) => Number(fraction.padEnd(3, "0").slice(0, 3));

/** The offset is in minutes. A day beyond the end of its month counts on into the next. */
function timestamp([year, month, day]: number[], [hour = 0, minute = 0, second = 0, ms = 0]: number[], offset: number): number {
  const isValidTime = hour === 24 ? minute + second + ms === 0 : hour < 24 && minute < 60 && second < 60 && ms < 1000;
  if (!isValidTime || month < 1 || month > 12 || !isDay(day)) return Number.NaN;
  return new Date(new Date(0).setUTCFullYear(year, month - 1, day) + 1000 * (60 * (60 * hour + minute - offset) + second) + ms).getTime();
}

/** Collects the parts of a date from its words and numbers, in any order. */
class LooseDate {
  readonly #tokens: string[];
  readonly #date: number[];
  readonly #time: number[] = [];
  #month = 0;
  #halfOfDay: number | undefined;
  #zone: { sign: number; hours: number; minutes?: number } | undefined;
  #hasNumber: boolean;

  constructor(text: string, date: number[]) {
    this.#tokens = (text.match(TOKEN) ?? []).reverse();
    this.#date = date;
    this.#hasNumber = date.length > 0;
  }

  get #next() {
    return this.#tokens.at(-1);
  }

  #skip(token: string): boolean {
    return this.#next === token && this.#tokens.pop() !== undefined;
  }

  #continuesTime(n: number): boolean {
    return this.#time.length === 3 ? n < 1000 : this.#time.length > 0 && this.#time.length < 3 && n < 60;
  }

  #endTime(...last: number[]): void {
    this.#time.push(...last);
    while (this.#time.length < 4) this.#time.push(0);
  }

  #readNumber(n: number): boolean {
    this.#hasNumber = true;
    if (this.#skip(":")) {
      if (this.#skip(":")) return this.#time.push(n, 0) === 2;
      this.#skip(".");
      return this.#time.push(n) <= 4;
    }
    if (this.#skip(".") && this.#continuesTime(n)) {
      if (!isNumber(this.#next)) return false;
      this.#endTime(n, millisecondsOf(this.#tokens.pop() as string));
      return true;
    }
    if (this.#zone && this.#zone.minutes === undefined && n < 60) {
      this.#zone.minutes = n;
      return true;
    }
    if (this.#continuesTime(n)) {
      this.#endTime(n);
      return /^(?:\s+|[z+-]|)$/.test(this.#next ?? "");
    }
    this.#skip("-");
    return this.#date.push(n) <= 3;
  }

  #readWord(word: string): boolean {
    const month = MONTHS.indexOf(word.slice(0, 3)) + 1;
    const hours = ZONE_HOURS.get(word);
    if ((word === "am" || word === "pm") && this.#time.length > 0) {
      this.#halfOfDay = word === "am" ? 0 : 12;
    } else if (month > 0) {
      this.#month = month;
      this.#skip("-");
    } else if (hours !== undefined && this.#hasNumber) {
      this.#zone = { sign: -1, hours: -hours, minutes: 0 };
    } else {
      return !this.#hasNumber && !isNumber(this.#next); // such as a weekday
    }
    return true;
  }

  #readOffset(sign: number): boolean {
    const digits = isNumber(this.#next) ? (this.#tokens.pop() as string) : "";
    const n = Number(digits);
    this.#hasNumber = true;
    if (this.#next === ":") this.#zone = { sign, hours: n };
    else this.#zone = digits.length <= 2 ? { sign, hours: n, minutes: 0 } : { sign, hours: Math.trunc(n / 100), minutes: n % 100 };
    return this.#next === ":" || (digits.length >= 1 && digits.length <= 4);
  }

  #read(token: string): boolean {
    if (isNumber(token)) return this.#readNumber(Number(token));
    if (/^[^\0-@\s]/.test(token)) return this.#readWord(token);
    if (isSign(token) && (this.#time.length > 0 || (this.#zone?.hours === 0 && this.#zone.minutes === 0))) return this.#readOffset(token === "-" ? -1 : 1);
    for (let depth = token === "(" ? 1 : 0; depth > 0 && this.#next !== undefined; this.#tokens.pop()) depth += Number(this.#next === "(") - Number(this.#next === ")");
    return !(this.#hasNumber && (isSign(token) || token === ")"));
  }

  parse(): number {
    while (this.#next !== undefined) if (!this.#read(this.#tokens.pop() as string)) return Number.NaN;
    const [first, second = 1, third = 1] = this.#date;
    if (first === undefined) return Number.NaN;
    const withNamedMonth = isDay(first) ? [second, this.#month, first] : [first, this.#month, second];
    const date = this.#month > 0 ? withNamedMonth : isDay(first) ? [third, first, second] : [first, second, third];
    if (date[0] >= 0 && date[0] < 100) date[0] += date[0] < 50 ? 2000 : 1900;
    if (this.#halfOfDay !== undefined) this.#time[0] = this.#time[0] > 12 ? Number.NaN : (this.#time[0] % 12) + this.#halfOfDay;
    const { sign = 0, hours = 0, minutes = 0 } = this.#zone ?? {};
    return timestamp(date, this.#time, sign * (60 * hours + minutes));
  }
}

export function parseDate(given: string): number {
  const text = given.toLowerCase();
  const [start = "", ...parts] = ISO_DATE.exec(text) ?? [];
  const date = parts.filter(Boolean).map(Number);
  const rest = text.slice(start.length);
  if (!/\d$/.test(start) || !/^(?:$|t(?![^\0-@\s]))/.test(rest)) return new LooseDate(rest, date).parse();
  const time = ISO_TIME.exec(rest || "t00:00");
  if (!time) return Number.NaN;
  const [, hour, minute, second = "0", fraction = "0", sign, offsetHours = "0", offsetMinutes = "0"] = time;
  const offset = (sign === "-" ? -1 : 1) * (60 * Number(offsetHours) + Number(offsetMinutes));
  return timestamp([...date, 1, 1], [Number(hour), Number(minute), Number(second), millisecondsOf(fraction)], offset);
}
