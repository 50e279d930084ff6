import { fromBase64 } from "./bytes.js";
import { DeadLetter, errorText } from "./errors.js";
import { parse } from "./json.js";
import type { Lock } from "./locks.js";
import type { Properties } from "./outgoing.js";
import { misencodedJson } from "./shared/calls.js";
import type * as wire from "./wire.js";

const jsonType = /^application\/([^;]*\+)?json\s*(;|$)/i;

const looksLikeJson = /^\s*[[{]/;

/** As bytes, its fields would read as undefined. */
function rejectMisencodedJson(bytes: Uint8Array): void {
  const text = looksLikeJson.test(String.fromCharCode(...bytes.subarray(0, 16))) && new TextDecoder().decode(bytes);
  try {
    JSON.parse(text || "");
  } catch {
    return;
  }
  throw new DeadLetter("MalformedBody", misencodedJson("the body").message);
}

function decodeBody({ body, body_base64, content_type }: wire.Message): unknown {
  const isJson = jsonType.test(content_type);
  if (/^application\/octet-stream/i.test(content_type)) return fromBase64(body_base64);
  if (body === undefined) {
    const bytes = fromBase64(body_base64);
    if (isJson || content_type === "") rejectMisencodedJson(bytes);
    if (!isJson) return bytes;
  }
  if (/^text\//i.test(content_type)) return body;
  try {
    return parse((body ?? "").replace(/^\ufeff/, "")); // the command line, plugins and schedules set no content type
  } catch (error) {
    if (!isJson) return body;
    throw new DeadLetter("MalformedBody", `the content type is ${content_type}, but the body is not JSON: ${errorText(error)}`);
  }
}

/** A message that a handler works on. */
export class Message<Body = unknown> {
  /** Parsed JSON, a string or bytes, as it was sent. */
  readonly body: Body;
  readonly id: string;
  /** Empty without a session. */
  readonly sessionId: string;
  readonly type: string;
  readonly properties: Properties;
  /** Failed deliveries plus one. */
  readonly attempt: number;
  readonly #raw: wire.Message;
  readonly #lock: Lock;
  readonly #output: (chunk: string | Uint8Array) => void;

  /** @internal */
  constructor(raw: wire.Message, lock: Lock, output: (chunk: string | Uint8Array) => void) {
    this.body = decodeBody(raw) as Body;
    this.id = raw.message_id;
    this.sessionId = raw.session_id;
    this.type = raw.message_type;
    this.properties = raw.properties as Properties;
    this.attempt = raw.delivery_count;
    this.#raw = raw;
    this.#lock = lock;
    this.#output = output;
  }

  /** All fields, with the API's names. */
  get raw(): wire.Message {
    return this.#raw;
  }

  /** The body, undecoded. */
  get bytes(): Uint8Array {
    return fromBase64(this.#raw.body_base64);
  }

  /**
   * Aborts when the handler should stop. The reason is a ParleyError with the code JobCancelled, MessageLockLost or WorkerStopped. The message is
   * then not completed, even if the handler returns.
   */
  get signal(): AbortSignal {
    return this.#lock.signal;
  }

  /** Appends to a job's output. It never waits, and all is stored before the job ends. */
  get output(): (chunk: string | Uint8Array) => void {
    return this.#output;
  }

  /** Reports a job's progress, as JSON of at most 1 KiB. It never waits: the latest is stored once a second, and at the end. */
  get progress(): (value: unknown) => void {
    return (value) => this.#lock.setProgress(value);
  }
}
