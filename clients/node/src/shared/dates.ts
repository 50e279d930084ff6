// Keeps the Dates in a step's result. Two carriage returns before a string mark it as one. JSON reads them as white space, so every other
// reader of the journal sees ISO text.

const MARK = "\r\r";
const isoText = /^(?:\d{4}|[+-]\d{6})-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/;
const mayHaveIsoText = /\.\d{3}Z"/;
const stringToken = /(\r\r)?"([^"\\]*(?:\\.[^"\\]*)*)"(:?)/g;

type Holder = Record<string, unknown>;

/** Visits the ISO texts of a parsed value in the order of its JSON, each with the part of the original that it came from. */
function visitIsoTexts(holder: Holder, original: unknown, visit: (holder: Holder, key: string, source: unknown) => void): void {
  for (const [key, member] of Object.entries(holder)) {
    const source = (original as Holder | undefined)?.[key] as { toJSON?(key: string): unknown } | undefined;
    if (typeof member === "string" && isoText.test(member)) visit(holder, key, source);
    if (typeof member === "object" && member !== null)
      visitIsoTexts(member as Holder, typeof source?.toJSON === "function" ? source.toJSON(key) : source, visit);
  }
}

/** Returns the JSON of a value with its Dates marked. */
export function markDates(json: string, value: unknown): string {
  if (!mayHaveIsoText.test(json)) return json;
  const areDates: boolean[] = [];
  visitIsoTexts({ "": JSON.parse(json) }, { "": value }, (_, __, source) => {
    areDates.push(Object.prototype.toString.call(source) === "[object Date]");
  });
  let next = 0;
  return json.replace(stringToken, (token, _, text, colon) => (!colon && isoText.test(text) && areDates[next++] ? MARK + token : token));
}

/** Returns the value that was parsed from json with the marked Dates in it. */
export function reviveDates(json: string, value: unknown): unknown {
  if (!json.includes(MARK)) return value;
  const texts = [...json.matchAll(stringToken)].filter(([, , text = "", colon]) => !colon && isoText.test(text));
  const root = { "": value };
  let next = 0;
  visitIsoTexts(root, undefined, (holder, key) => {
    if (texts[next++]?.[1]) holder[key] = new Date(holder[key] as string);
  });
  return root[""];
}
