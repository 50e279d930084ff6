// Types of the Parley SDK for TypeScript and JavaScript. `parley plugin build` supplies the implementation, and `parley plugin sdk .`
// updates this file. All durations are in milliseconds.

declare module "parley" {
  /**
   * The default export of handler.ts. It is called for each message of a unit of work, in order. When all calls have returned, the unit
   * commits: its messages are consumed, and its sends, state and SQL take effect together. If one throws, the unit rolls back.
   * On a job queue, what it returns is the job's result, encoded like the body of a send.
   */
  export type Handler<T = unknown> = (message: Message<T>, unit: Unit<T>) => unknown;

  /** Export a function named `batch` instead of a default to get all messages of a unit in one call. */
  export type BatchHandler<T = unknown> = (unit: Unit<T>) => unknown;

  /**
   * Chooses a handler or workflow by the message's type: `export default byType({ checkout, receipt })`. The key "*" gets all other types, and
   * "DEFAULT" the messages without one. A message without a handler is dead-lettered with the reason UnknownMessageType.
   * Unlike a spread, `byType(billing, mail)` throws if two groups have the same type.
   */
  // biome-ignore lint/suspicious/noExplicitAny: each handler has its own type of body
  export function byType(...groups: Record<string, Handler<any>>[]): Handler;

  /**
   * Makes a handler of a durable workflow. The queue needs `jobs: {}`. The function is run again whenever a host does not have it in
   * memory, so outside its steps it may depend only on its input and on what it awaits. Date and Math.random are safe there.
   */
  export function workflow<Input = unknown>(definition: (w: Workflow, input: Input) => unknown): Handler;

  /** What a value becomes by a round trip through JSON, as far as types can tell. */
  export type Journaled<T> = T extends Date ? Date : T extends { toJSON(): infer Json } ? Journaled<Json> : T extends object ? { [Key in keyof T]: Journaled<T[Key]> } : T;

  /** A failed step or child rejects with an Error named StepFailed, ChildFailed or ChildCancelled. Its cause has the original's code and details. */
  export interface Workflow {
    /** The job's id. */
    readonly id: string;
    /** The message type with which the job was started. */
    readonly type: string;
    /** The time of the latest outcome, in Unix milliseconds. Like random and uuid, it is the same in every replay, and inside a step it is the real one. */
    now(): number;
    random(): number;
    uuid(): string;
    /**
     * Runs body once, in a transaction of its own. It rejects after `attempts` failures or a Fatal error. Without `attempts`, a step that keeps
     * failing is dead-lettered, and the job waits for a fix and a retry.
     */
    step<Result>(name: string, body: (s: Step) => Result, options?: StepOptions): Promise<Journaled<Awaited<Result>>>;
    /** Registers a step that runs, last first, if the workflow throws or is cancelled. Register it before the step that it undoes. */
    undo(name: string, body: (s: Step) => unknown, options?: Omit<StepOptions, "attempts">): void;
    sleep(name: string, duration: number): Promise<void>;
    /** Takes a Date, Unix milliseconds or ISO 8601 text, which is UTC unless it has an offset. A past date ends the sleep at once. */
    sleepUntil(name: string, date: Date | number | string): Promise<void>;
    /** Resolves with the next signal of that name, which is true if it has no body, or with undefined after the timeout. If it loses a race, it takes none. */
    signal<Value = unknown>(name: string, options?: { timeout?: number }): Promise<Value | undefined>;
    /** Starts a job on a job queue, and resolves with its result. */
    child<Result = unknown>(name: string, queue: string, input?: unknown, options?: ChildOptions): Promise<Result>;
    /** Returns a new dialog with a service, which begins with its first message. If the workflow fails or is cancelled, the service gets an Error. */
    dialog(name: string, service: string, options?: WorkflowDialogOptions): Dialog;
    /** False for a job that passed this point before the call was added, so that new code can replay its journal. */
    changed(label: string): boolean;
    /** Begins again with that input, an empty journal and the deployed version. Return it. */
    restart(input?: unknown): Promise<never>;
  }

  export interface WorkflowDialogOptions {
    contract?: string;
    /** After so many milliseconds both sides get an Error. Without it, the dialog lasts as long as the job. */
    lifetime?: number;
  }

  export interface Reply<Value = unknown> {
    readonly type: string;
    json(): Value;
    text(): string;
    bytes(): Uint8Array;
  }

  /** Once it has ended, send, request, and receive after the last message reject with a DialogError. */
  export interface Dialog {
    /** A string or bytes are sent as they are, and any other value as JSON. It does not wait for the service, but end and the return do. */
    send(body?: unknown, options?: { type?: string }): Promise<void>;
    /** Resolves with the next message, or with undefined after the timeout. If it loses a race, it takes none. */
    receive<Value = unknown>(): Promise<Reply<Value>>;
    receive<Value = unknown>(options: { timeout?: number }): Promise<Reply<Value> | undefined>;
    /** Sends and then receives, and leaves the dialog open. It rejects while an earlier request has had no reply. */
    request<Value = unknown>(body?: unknown, options?: { type?: string; timeout?: undefined }): Promise<Reply<Value>>;
    request<Value = unknown>(body: unknown, options: { type?: string; timeout?: number }): Promise<Reply<Value> | undefined>;
    /** Ends it early. An error's code is above 0. Without one, it rejects if the dialog has failed and no call has said so. */
    end(error?: { code: number; description: string }): Promise<void>;
  }

  /** A workflow's dialog has ended. The code is 0 without an Error, 127 for a dead-lettered request, -8489 after its lifetime, or the service's own. */
  export class DialogError extends Error {
    constructor(dialog: string, code: number, description: string);
    readonly code: number;
    readonly description: string;
  }

  export interface StepOptions {
    attempts?: number;
    /** Of one attempt, which then counts as failed. At most the plugin's limits.time. */
    timeout?: number;
    /** In place of the queue's, up to 24 hours. A number is a fixed delay. By default max is 100 times initial, multiplier 2 and jitter 0. */
    backoff?: number | { initial: number; max?: number; multiplier?: number; jitter?: number };
  }

  export interface ChildOptions {
    /** The type of the child's message. */
    type?: string;
    /** Added to those that it inherits from its parent. */
    properties?: Readonly<Record<string, Exclude<PropertyValue, Uint8Array> | undefined>>;
    /** From 1 (last) to 10 (first). By default it is the parent's. */
    priority?: number;
    /** Its dead letter is not yet a failure. */
    awaitRetry?: boolean;
    /** In its parent's plugin, a child runs its parent's version unless this is "deployed". */
    version?: "parent" | "deployed";
  }

  /** The unit in which a step runs. Its sends and SQL commit with the step's result. */
  export interface Step extends Unit {
    /** An idempotency key, as a UUID. It is the same in every attempt, and differs for every other step and job. */
    readonly key: string;
    /** From 1. Postponed attempts count too. */
    readonly attempt: number;
  }

  /** Throw it in a step of a workflow to fail the step without a retry. */
  export class Fatal extends Error {}

  /** What a failed step or child throws. It also has the original error's own properties, as far as they are JSON. */
  export interface Failure extends Error {
    name: "StepFailed" | "ChildFailed" | "ChildCancelled";
    /** The first code among the causes. */
    code?: string | number;
    /** A copy of the original error, with its name, message, properties and cause. */
    cause?: Error;
    [detail: string]: unknown;
  }

  /** A string is sent as UTF-8, bytes as they are, undefined as an empty body, and anything else as JSON. */
  export type Body = string | ArrayBuffer | ArrayBufferView | object | number | boolean | null | undefined;

  /** A received integer is a bigint only if a number cannot hold it. Text that is not UTF-8 is a Uint8Array. */
  export type PropertyValue = string | number | bigint | boolean | Date | Uint8Array;

  /** Standard properties. On a received message, those that the sender did not set are empty. */
  export interface StandardProperties {
    contentType: string;
    correlationId: string;
    partitionKey: string;
    replyTo: string;
    replyToSessionId: string;
    subject: string;
    to: string;
  }

  export interface MessageOptions extends Partial<StandardProperties> {
    /** The message type; DEFAULT if omitted. */
    type?: string;
    properties?: Readonly<Record<string, PropertyValue | undefined>>;
  }

  export interface SendOptions extends MessageOptions {
    /** The message ID, for duplicate detection. The host makes one if it is omitted. */
    id?: string;
    sessionId?: string;
    /** How long after the commit the message becomes ready. */
    delay?: number;
    /** How long after it became ready the message expires. */
    ttl?: number;
    /** Of a job, from 1 (last) to 10 (first). The default is 5. */
    priority?: number;
  }

  /** A message whose JSON body has the type T. It can be used until its attempt ends. */
  export interface Message<T = unknown> extends Readonly<StandardProperties> {
    readonly id: string;
    /** Identifies the message across retries, forwarding and resubmits. */
    readonly uid: string;
    readonly type: string;
    readonly kind: "application" | "end" | "error" | "timer";
    readonly queue: string;
    /** Empty without a session. */
    readonly sessionId: string;
    /** The conversation group. It is empty for a plain message, as are service, farService and contract. */
    readonly group: string;
    readonly service: string;
    readonly farService: string;
    readonly contract: string;
    /** "locked" for a message of the unit. Peeked messages can also be ready, retrying, deferred, scheduled, dead or retained. */
    readonly status: string;
    /** Of a message from Conversation.retained: whether it was received, is still waiting, or was sent. */
    readonly retention: "received" | "waiting" | "sent";
    readonly sequenceNumber: number;
    /** The position in the conversation, from 0; -1 for a plain message. */
    readonly conversationSequence: number;
    readonly priority: number;
    readonly enqueuedAt: Date;
    readonly expiresAt: Date | undefined;
    /** Failed deliveries so far. */
    readonly deliveryCount: number;
    /** The number of this attempt, from 1. Postponed attempts count too. */
    readonly attempt: number;
    /** The sender's properties, which can be sent on as they are. */
    readonly properties: Record<string, PropertyValue>;
    /** For a plain message, the conversation's methods throw. */
    readonly conversation: Conversation;

    /** One property as text. It also finds the system's, such as parley.last_error. */
    property(name: string): string | undefined;
    bytes(): Uint8Array<ArrayBuffer>;
    text(): string;
    /**
     * Parses the body, without checking it against T. With `fields`, such as "{action repository{full_name}}", the host drops all other
     * members first, which is many times faster for a large body.
     */
    json<Result = T>(fields?: string): Result;
    /** An idempotency key for one action that this message causes. It is the same at every attempt. */
    key(label: string): string;
    /** Sends a message on this message's conversation. */
    reply(body?: Body, options?: MessageOptions): void;
    /** Dead-letters this message when the unit commits. The other messages are consumed, and the unit's effects happen. */
    deadLetter(reason: string, description?: string): void;
    /**
     * Fails this message alone when the unit commits. The other messages are consumed, and the unit's effects happen. It counts a failed
     * delivery, and returns after `delay` milliseconds or the queue's backoff. It throws in a session, dialog or job.
     * The last call of `retry`, `deadLetter` or `defer` for a message wins.
     */
    retry(error?: unknown, delay?: number): void;
    /** Defers this plain message when the unit commits. It can then be received only by its sequence number. */
    defer(): void;
  }

  /** One side of a dialog. Everything takes effect when the unit commits. */
  export interface Conversation {
    readonly handle: string;
    send(body?: Body, options?: MessageOptions): void;
    /** Ends this side. With an error, whose code is above 0, the far side receives it in an Error message. */
    end(error?: { code: number; description: string }): void;
    /** Sets the conversation's one timer. This side receives a message of the kind "timer" when it fires. */
    setTimer(after: number): void;
    /** Sets a repeating timer. The zone is an IANA name, and UTC if omitted. */
    setCronTimer(cron: string, zone?: string): void;
    /** Also withdraws a firing that still waits. */
    cancelTimer(): void;
    moveTo(group: string): void;
    /** The retained messages, oldest first. They can be read until the next call of this or of peekQueue. */
    retained(): Message[];
  }

  export interface DialogOptions {
    from: string;
    to: string;
    contract?: string;
    /** The conversation group to join; a new one if omitted. */
    group?: string;
    /** Without one, the dialog lives until it is ended. */
    lifetime?: number;
  }

  /** The state of the unit's conversation group or session. Changes commit with the unit. */
  export interface State {
    /** Reads a value that was stored with set. */
    get<Value = unknown>(key: string): Value | undefined;
    /** Stores a value as JSON. */
    set(key: string, value: NonNullable<unknown> | null): void;
    getBytes(key: string): Uint8Array<ArrayBuffer> | undefined;
    setBytes(key: string, value: string | Uint8Array): void;
    delete(key: string): void;
  }

  /** An array is bound as a PostgreSQL array, a Uint8Array as bytea, and any other object as JSON. */
  export type SqlValue = string | number | bigint | boolean | null | Date | Uint8Array | object;

  export type Rows<Row> = Row[] & {
    /** The number of rows returned or affected. */
    readonly count: number;
    readonly columns: readonly string[];
  };

  export interface QueryOptions {
    /** Returns each row as an array. In an object, the last of several columns with one name hides the others. */
    rowMode?: "array";
    /** Replaces the conversion of all columns, as in node-postgres. The parser of a type OID gets each value that is not NULL as text. */
    types?: { getTypeParser(oid: number, format: "text"): (text: string) => unknown };
    /** Cancels the statement, and rejects with the signal's reason. If the statement was running, the unit can no longer commit. */
    signal?: AbortSignal;
  }

  export type Sql = <Row = Record<string, unknown>>(text: TemplateStringsArray, ...values: SqlValue[]) => Promise<Rows<Row>>;

  /** One attempt at a unit of work: one plain message, a batch of them, or messages of one conversation group or session. */
  export interface Unit<T = unknown> {
    readonly messages: readonly Message<T>[];
    readonly state: State;
    /** The W3C trace context of the attempt; empty when tracing is off. */
    readonly traceparent: string;
    /** Runs a statement in the attempt's transaction. Each ${value} is bound as a parameter, and never becomes part of the text. */
    readonly sql: Sql;

    /** Like sql, for a statement with $1, $2 and so on, such as one from a query builder. */
    query<Row = unknown[]>(this: Unit<T>, text: string, values: readonly SqlValue[], options: QueryOptions & { rowMode: "array" }): Promise<Rows<Row>>;
    query<Row = Record<string, unknown>>(this: Unit<T>, text: string, values?: readonly SqlValue[], options?: QueryOptions): Promise<Rows<Row>>;
    /** Sends a message to a queue when the unit commits. */
    send(this: Unit<T>, queue: string, body?: Body, options?: SendOptions): void;
    /** Publishes a message to a topic when the unit commits. */
    publish(this: Unit<T>, topic: string, body?: Body, options?: SendOptions): void;
    /** Reports how far the job is, in at most 1 KiB. It is visible within about a second, and is not rolled back. */
    progress(this: Unit<T>, value: Body): void;
    /** Appends to the job's output, which readers see at once. If the attempt fails, they are told to discard its output. */
    output(this: Unit<T>, chunk: string | Uint8Array): void;
    /** Signals a job when the unit commits, with a JSON value. It waits an hour for a job that does not exist yet. Needs `signal:QUEUE`. */
    signal(this: Unit<T>, queue: string, id: string, name: string, value?: unknown): void;
    /** Cancels a job when the unit commits. It waits for the job as a signal does. Needs `signal:QUEUE`. */
    cancel(this: Unit<T>, queue: string, id: string): void;
    beginDialog(this: Unit<T>, options: DialogOptions): Conversation;
    /** The conversation with a handle that an earlier attempt stored. */
    conversation(this: Unit<T>, handle: string): Conversation;
    /** Runs work in a span, which ends when work returns or its promise settles. Spans, calls and log lines inside belong to it, and a throw marks it. */
    span<Result>(this: Unit<T>, name: string, work: () => Result): Result;
    /** Reads up to 100 messages of any queue without locking them. Needs the capability queue_peek. */
    peekQueue(this: Unit<T>, queue: string, options?: { from?: number; max?: number }): Message[];
    /** Ends a conversation of another queue after the commit. Needs the capability conversation_end. */
    endConversation(this: Unit<T>, queue: string, handle: string, error: { code: number; description: string }): void;
    /** Turns a queue ON after the commit, if it still has the epoch of its queue_disabled event. Needs the capability queue_enable. */
    enableQueue(this: Unit<T>, queue: string, epoch: number): void;
  }

  /** A value of the plugin's configuration. It can be read at the top level of a module. */
  export function config(key: string): string | undefined;

  /** A secret, which plugin.yaml requests with the capability secret:NAME. It can be read at the top level of a module. */
  export function secret(name: string): string;

  /** Throw it to dead-letter all messages of the unit and drop its effects. A batch of plain messages is retried one by one first. */
  export class DeadLetter extends Error {
    constructor(reason: string, description?: string);
    readonly reason: string;
  }

  /** Throw it to roll back without counting a failure. Without a delay, the backoff is 1 s doubling to 5 min. */
  export class Postpone extends Error {
    constructor(delay?: number);
    readonly delay: number;
  }

  /** Throw it to roll back, count a failure, and retry after a delay other than the queue's backoff. */
  export class RetryAfter extends Error {
    constructor(delay: number, message?: string, options?: ErrorOptions);
    readonly delay: number;
  }

  /** The host rejected a call, such as a send to an unknown queue. The call had no effect. */
  export class HostError extends Error {
    private constructor();
    /** The ABI's name for the error, such as ERR_UNKNOWN_QUEUE. */
    readonly code: string;
    readonly errno: number;
  }

  /** The database rejected a statement. The unit can commit only after a rollback to a savepoint. */
  export class SqlError extends Error {
    private constructor();
    /** The SQLSTATE, such as 23505 for a duplicate key. */
    readonly code: string;
  }
}

/** Adds a locale to `Intl` and the `toLocaleString` methods, as in `import "parley/intl/de-DE"`. */
declare module "parley/intl/*" {}

declare module "parley/pg" {
  import type { Unit } from "parley";

  /**
   * A node-postgres pool for Drizzle and Kysely, whose one connection is the attempt's transaction. A transaction on it is a savepoint.
   *
   *     const db = drizzle(pool(unit)); // from "drizzle-orm/node-postgres"
   *     const db = new Kysely<Tables>({ dialect: new PostgresDialect({ pool: pool(unit) }) });
   */
  // biome-ignore lint/suspicious/noExplicitAny: each library declares its own type of pool, which may not be installed
  export function pool(unit: Unit): any;
}

// Imported files. For another extension, add `with { type: "text" }` or `with { type: "bytes" }` to the import, and declare it likewise.
declare module "*.css" { const text: string; export default text; }
declare module "*.csv" { const text: string; export default text; }
declare module "*.ejs" { const text: string; export default text; }
declare module "*.gql" { const text: string; export default text; }
declare module "*.graphql" { const text: string; export default text; }
declare module "*.hbs" { const text: string; export default text; }
declare module "*.htm" { const text: string; export default text; }
declare module "*.html" { const text: string; export default text; }
declare module "*.liquid" { const text: string; export default text; }
declare module "*.md" { const text: string; export default text; }
declare module "*.mustache" { const text: string; export default text; }
declare module "*.pem" { const text: string; export default text; }
declare module "*.sql" { const text: string; export default text; }
declare module "*.svg" { const text: string; export default text; }
declare module "*.tsv" { const text: string; export default text; }
declare module "*.txt" { const text: string; export default text; }
declare module "*.xml" { const text: string; export default text; }
declare module "*.yaml" { const text: string; export default text; }
declare module "*.yml" { const text: string; export default text; }
declare module "*.bin" { const bytes: ReturnType<typeof Uint8Array.of>; export default bytes; }
declare module "*.docx" { const bytes: ReturnType<typeof Uint8Array.of>; export default bytes; }
declare module "*.gif" { const bytes: ReturnType<typeof Uint8Array.of>; export default bytes; }
declare module "*.ico" { const bytes: ReturnType<typeof Uint8Array.of>; export default bytes; }
declare module "*.jpeg" { const bytes: ReturnType<typeof Uint8Array.of>; export default bytes; }
declare module "*.jpg" { const bytes: ReturnType<typeof Uint8Array.of>; export default bytes; }
declare module "*.otf" { const bytes: ReturnType<typeof Uint8Array.of>; export default bytes; }
declare module "*.pdf" { const bytes: ReturnType<typeof Uint8Array.of>; export default bytes; }
declare module "*.png" { const bytes: ReturnType<typeof Uint8Array.of>; export default bytes; }
declare module "*.ttf" { const bytes: ReturnType<typeof Uint8Array.of>; export default bytes; }
declare module "*.webp" { const bytes: ReturnType<typeof Uint8Array.of>; export default bytes; }
declare module "*.woff" { const bytes: ReturnType<typeof Uint8Array.of>; export default bytes; }
declare module "*.woff2" { const bytes: ReturnType<typeof Uint8Array.of>; export default bytes; }
declare module "*.xlsx" { const bytes: ReturnType<typeof Uint8Array.of>; export default bytes; }
declare module "*.zip" { const bytes: ReturnType<typeof Uint8Array.of>; export default bytes; }
