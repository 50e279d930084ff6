// Validates header fields as the Fetch standard does. Both fetch and the Headers class use it.

const NOT_IN_TOKEN = /[^\w!#$%&'*+.^`|~-]/;
const PLAIN_VALUE = /^[!-~](?:[ -~]*[!-~])?$/;

export const isToken = (text: string) => text !== "" && !NOT_IN_TOKEN.test(text);

export function fieldName(name: unknown): string {
  const text = `${name}`;
  if (!isToken(text)) throw new TypeError(`${JSON.stringify(text)} is not a valid header name`);
  return text.toLowerCase();
}

/** The errors never repeat the value, which may be a credential. */
export function fieldValue(name: string, value: unknown): string {
  const text = `${value}`;
  if (PLAIN_VALUE.test(text)) return text;
  const trimmed = text.replace(/^[\t\n\r ]+|[\t\n\r ]+$/g, "");
  if (/[\0\r\n]/.test(trimmed)) throw new TypeError(`the value of the header ${name} has a line break or NUL`);
  if (/[\u0100-\uffff]/.test(trimmed)) throw new TypeError(`the value of the header ${name} has a character outside Latin-1: encode it, for example with encodeURIComponent`);
  return trimmed;
}

export const joinValues = (name: string, first: string, second: string) => `${first}${name === "cookie" ? ";" : ","} ${second}`;

/** Returns the names and values of a HeadersInit, not yet validated. */
export function pairsOf(init: unknown): unknown[][] {
  if (typeof init !== "object" || init === null) throw new TypeError("headers must be an object or a list of pairs");
  if (!(Symbol.iterator in init)) return Object.entries(init);
  return Array.from(init as Iterable<Iterable<unknown>>, (item) => {
    const pair = typeof item === "object" ? [...item] : [];
    if (pair.length !== 2) throw new TypeError("each header in a list must be a pair of a name and a value");
    return pair;
  });
}
