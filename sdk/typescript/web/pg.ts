// The module "parley/pg": a node-postgres pool whose one connection is the attempt's transaction. Drizzle and Kysely use it with their own
// PostgreSQL drivers.
import type { QueryOptions, SqlValue, Unit } from "parley";
import * as pgTypes from "pg-types";
import { parseBytes } from "../runtime/bytea";
import { unsupported } from "../runtime/unsupported";

// The package's declarations do not match its code.
const types = pgTypes as unknown as NonNullable<QueryOptions["types"]> & {
  setTypeParser(oid: number, parse: (text: string) => unknown): void;
  arrayParser: { create(text: string, parse: (item: string) => unknown): { parse(): unknown } };
};

const BYTEA = 17;
const BYTEA_ARRAY = 1001;
types.setTypeParser(BYTEA, parseBytes);
types.setTypeParser(BYTEA_ARRAY, (text: string) => types.arrayParser.create(text, parseBytes).parse());

const SAVEPOINT = "parley_transaction";
const IN_FAILED_TRANSACTION = "25P02";

/** Comments, quoted text, parentheses and words. */
const TOKEN = /--.*|\/\*[\s\S]*?\*\/|\be'(?:[^'\\]|\\[\s\S])*'|'[^']*'|"[^"]*"|(\$(?:[a-z_]\w*)?\$)[\s\S]*?\1|[()]|\w+/gi;

/** The first word of a statement's command tag, which the host does not pass on. After WITH, it is that of the main statement. */
function commandOf(text: string): string {
  let depth = 0;
  let hasWith = false;
  for (const [token] of text.matchAll(TOKEN)) {
    depth += Number(token === "(") - Number(token === ")");
    if (!/^\w+$/.test(token)) continue;
    const word = token.toUpperCase();
    if (hasWith ? depth === 0 && /^(?:SELECT|INSERT|UPDATE|DELETE|MERGE)$/.test(word) : word !== "WITH") return word;
    hasWith = true;
  }
  return "SELECT";
}

function parameterOf(value: unknown): SqlValue {
  if (Array.isArray(value)) return Array.from(value, parameterOf);
  const { toPostgres } = Object(value);
  return typeof toPostgres === "function" ? parameterOf(toPostgres.call(value, parameterOf)) : ((value ?? null) as SqlValue);
}

type Query = string | ({ text: string; values?: readonly unknown[]; query_timeout?: number } & QueryOptions);

function signalOf({ signal, query_timeout }: Exclude<Query, string>): AbortSignal | undefined {
  if (!query_timeout) return signal;
  const timeout = AbortSignal.timeout(query_timeout);
  return signal ? AbortSignal.any([signal, timeout]) : timeout;
}

const done = (command: string) => ({ command, rowCount: null, rows: [], fields: [] });

/** The connection, from connect until release. */
class Client {
  readonly #unit: Unit;
  #inTransaction = false;

  constructor(
    unit: Unit,
    readonly release: () => void,
  ) {
    this.#unit = unit;
  }

  async query(query: Query, values?: readonly unknown[], callback?: unknown) {
    if (typeof values === "function" || callback || Object(query).submit) throw unsupported("A callback or cursor in query", "await its result");
    const config: Exclude<Query, string> = typeof query === "string" ? { text: query } : query;
    const { text, rowMode } = config;
    if (/^\s*(?:begin|start\s+transaction)\b/i.test(text)) return this.#begin(text);
    if (/^\s*commit[\s;]*$/i.test(text)) return this.#end("COMMIT");
    if (/^\s*rollback[\s;]*$/i.test(text)) return this.#end("ROLLBACK");
    const signal = signalOf(config);
    const rows = await this.#unit.query<unknown>(text, Array.from(values ?? config.values ?? [], parameterOf), { rowMode, signal, types: config.types ?? types });
    return { command: commandOf(text), rowCount: rows.count, rows: [...rows], fields: rows.columns.map((name) => ({ name })) };
  }

  async #begin(text: string) {
    try {
      if (!/^\s*(?:begin|start\s+transaction)[\s;]*$/i.test(text)) throw unsupported("A transaction with an isolation level or access mode", "it is a savepoint, so remove the option");
      if (!this.#inTransaction) await this.#unit.query(`SAVEPOINT ${SAVEPOINT}`);
    } catch (error) {
      this.release(); // Drizzle does not
      throw error;
    }
    this.#inTransaction = true;
    return done("BEGIN");
  }

  /** As in PostgreSQL, committing a transaction in which a statement has failed rolls it back. */
  async #end(command: "COMMIT" | "ROLLBACK"): Promise<ReturnType<typeof done>> {
    if (!this.#inTransaction) return done(command);
    if (command === "ROLLBACK") await this.#unit.query(`ROLLBACK TO ${SAVEPOINT}`);
    try {
      await this.#unit.query(`RELEASE ${SAVEPOINT}`);
    } catch (error) {
      if (command === "COMMIT" && Object(error).code === IN_FAILED_TRANSACTION) return this.#end("ROLLBACK");
      throw error;
    }
    this.#inTransaction = false;
    return done(command);
  }
}

/** Resolves when the unit's last client is released. Clients take turns, or the rollback of one would undo the statements of another. */
const released = new WeakMap<Unit, Promise<void>>();

/** Drizzle recognizes a pool by the word Pool in the name of its class. */
class UnitPool {
  readonly #unit: Unit;

  constructor(unit: Unit) {
    this.#unit = unit;
  }

  async connect() {
    const previous = released.get(this.#unit);
    const { promise, resolve } = Promise.withResolvers<void>();
    released.set(this.#unit, promise);
    await previous;
    return new Client(this.#unit, () => resolve());
  }

  async query(...args: Parameters<Client["query"]>) {
    const client = await this.connect();
    try {
      const text = typeof args[0] === "string" ? args[0] : args[0].text;
      if (/^\s*(?:begin|start)\b/i.test(text)) throw unsupported("BEGIN on the pool", "call transaction(), or use a client from connect()");
      return await client.query(...args);
    } finally {
      client.release();
    }
  }

  async end() {} // the host owns the connection
}

export function pool(unit: Unit) {
  if (typeof unit?.query !== "function") throw new TypeError("pool needs the handler's unit");
  return new UnitPool(unit);
}

/** Stands in for the package pg, which Drizzle's driver imports. */
export const pg = {
  types,
  Pool: class {
    constructor() {
      throw unsupported("A connection of its own", 'pass pool(unit) from "parley/pg" to drizzle');
    }
  },
};
