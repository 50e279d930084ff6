// Runs SQL statements, and converts between JavaScript values and PostgreSQL's text forms.
import type { QueryOptions, Rows, SqlValue } from "parley";
import { hostFor } from "./attempt";
import { parseBytes } from "./bytea";
import { BYTES_MARKER, decode, ListReader, NULL_LENGTH, viewOf } from "./bytes";
import { bound } from "./context";
import { checked, ERR_NO_ANSWER, ERR_SQL, required, SqlError } from "./errors";
import { stringify } from "./json";
import { setTimeout } from "./loop";
import { activate, activeSpan } from "./spans";

/** Joins the literal parts of a tagged template with $1, $2 and so on. */
export function templateText(parts: TemplateStringsArray): string {
  if (!Array.isArray(parts?.raw)) throw new TypeError("sql is a template tag: write sql`SELECT …` without parentheses, so that values are bound");
  return parts.map((part, i) => (i === 0 ? "" : `$${i}`) + (part ?? parts.raw[i])).join("");
}

function textOf(value: SqlValue): string {
  if (value === undefined) throw new TypeError("an SQL parameter is undefined: pass null for NULL");
  if (value instanceof Date) return value.toISOString();
  if (Array.isArray(value)) return `{${Array.from(value, arrayElement).join(",")}}`;
  return typeof value === "object" || typeof value === "function" ? stringify(value) : String(value);
}

function arrayElement(value: SqlValue): string {
  if (value === null) return "NULL";
  if (Array.isArray(value)) return textOf(value);
  const bytes = viewOf(value);
  return `"${(bytes ? `\\x${bytes.toHex()}` : textOf(value)).replace(/["\\]/g, "\\$&")}"`;
}

function parameterItems(value: SqlValue): (string | Uint8Array | number)[] {
  if (value === null) return [NULL_LENGTH];
  const bytes = viewOf(value);
  return bytes ? [BYTES_MARKER, bytes] : [textOf(value).toWellFormed()];
}

/** A timestamp without a zone is read as UTC. One that has no four-digit year, such as infinity, stays a string. */
function parseTimestamp(text: string): Date | string {
  const parts = /^(\d{4}-\d\d-\d\d) ([\d:.]+)(?:([+-])(\d\d)(?::(\d\d))?(?::(\d\d))?)?$/.exec(text);
  if (!parts) return text;
  const [, day, time, sign, hours = 0, minutes = 0, seconds = 0] = parts;
  const offset = 1000 * (3600 * Number(hours) + 60 * Number(minutes) + Number(seconds));
  return new Date(Date.parse(`${day}T${time}Z`) + (sign === "-" ? offset : -offset));
}

/** Parsers by type OID. Other types stay strings, among them bigint and numeric, which a number would round. */
const PARSERS: Record<string, ((text: string) => unknown) | undefined> = {
  16: (text) => text === "t",
  17: parseBytes,
  21: Number,
  23: Number,
  114: JSON.parse,
  700: Number,
  701: Number,
  1114: parseTimestamp,
  1184: parseTimestamp,
  3802: JSON.parse,
};

function checkArguments(text: unknown, values: unknown, { rowMode, types, signal, ...others }: QueryOptions): void {
  if (typeof text !== "string" || !Array.isArray(values)) throw new TypeError("query takes a string, an array of values, and options");
  if (rowMode !== undefined && rowMode !== "array") throw new TypeError('rowMode must be "array" or omitted');
  if (types !== undefined && typeof types.getTypeParser !== "function") throw new TypeError("types needs a method getTypeParser");
  if (signal != null && typeof signal.aborted !== "boolean") throw new TypeError("the option signal must be an AbortSignal");
  for (const name in others) throw new TypeError(`query has no option ${name}`);
}

const WAIT_MARKER = -4;
/** How long a statement with a signal blocks before timers and calls get their turn. */
const POLL_MS = 10;
const CANCEL = 0;

/** The statement that has outlasted its first wait. The transaction runs one at a time. */
let running: { attempt: number; rows: Promise<unknown> } | undefined;

export function runStatement<Row>(attempt: number, text: string, values: readonly SqlValue[], options?: QueryOptions): Rows<Row> | Promise<Rows<Row>> {
  if (options) checkArguments(text, values, options);
  const host = hostFor(attempt);
  const signal = options?.signal;
  if (signal?.aborted) throw signal.reason;
  if (running?.attempt === attempt) return settledOrAborted(running.rows, signal).then(bound(() => runStatement<Row>(attempt, text, values, options)));
  activate(activeSpan());
  const params = Array.from(values, parameterItems).flat();
  if (signal) {
    const count = host.sql_run(text, host.packList([WAIT_MARKER, POLL_MS, ...params]));
    if (count === ERR_NO_ANSWER) {
      const rows = awaitRows<Row>(attempt, signal, options);
      running = { attempt, rows };
      return rows;
    }
    return readRows(attempt, count, options);
  }
  return readRows(attempt, host.sql_run(text, host.packList(params)), options);
}

function settledOrAborted(promise: Promise<unknown>, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      signal?.removeEventListener("abort", end);
      resolve();
    };
    signal?.addEventListener("abort", end);
    promise.then(end, end);
  });
}

async function awaitRows<Row>(attempt: number, signal: AbortSignal, options?: QueryOptions): Promise<Rows<Row>> {
  let count = ERR_NO_ANSWER;
  while (count === ERR_NO_ANSWER) {
    await new Promise((resolve) => setTimeout(resolve));
    const host = hostFor(attempt);
    count = host.sql_run("", host.packList([WAIT_MARKER, signal.aborted ? CANCEL : POLL_MS]));
  }
  running = undefined;
  if (count < 0 && signal.aborted) throw signal.reason;
  return readRows(attempt, count, options);
}

function readRows<Row>(attempt: number, count: number, options?: QueryOptions): Rows<Row> {
  const host = hostFor(attempt);
  if (count !== ERR_SQL) checked(count, "run the statement");
  const items = new ListReader(required(host.sql_read(true), "read the result"));
  if (count === ERR_SQL) throw new SqlError(items.text(), items.text());

  const columns: string[] = [];
  const parsers: (typeof PARSERS)[string][] = [];
  for (let name = items.next(); name !== null; name = items.next()) {
    columns.push(decode(name));
    parsers.push(options?.types ? options.types.getTypeParser(Number(items.text()), "text") : PARSERS[items.text()]);
  }
  const nextCell = (parse: (typeof PARSERS)[string]) => {
    const bytes = items.next();
    if (bytes === null) return null;
    return parse ? parse(decode(bytes)) : decode(bytes);
  };
  // In a copy of this, a column named __proto__ is a member like any other.
  const blank: Record<string, unknown> = Object.fromEntries(columns.map((name) => [name, null]));
  const nextObject = () => {
    const row = { ...blank };
    for (let i = 0; i < columns.length; i++) row[columns[i]] = nextCell(parsers[i]);
    return row;
  };
  const rows: Row[] = [];
  while (!items.done) rows.push((options?.rowMode ? parsers.map(nextCell) : nextObject()) as Row);
  return Object.defineProperties(rows, { count: { value: count }, columns: { value: columns } }) as Rows<Row>;
}
