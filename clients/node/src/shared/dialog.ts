// A workflow's dialog with a service. Its sends are steps that the host runs, and its replies are signals; docs/reference/abi.md has their form.
import { integer, milliseconds, optionalText } from "./arguments.js";
import { type Command, checkKeys, signalCommand } from "./calls.js";
import { DialogError } from "./dialogerror.js";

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

/** Bytes if the data is not UTF-8, and undefined for a send that was made or a wait that timed out. */
type Outcome = string | Uint8Array | undefined;

/** What differs between a plugin and a worker. */
export interface DialogRuntime {
  /** Returns what check does. If that throws, the job becomes a dead letter. */
  valid<Value>(check: () => Value): Value;
  call(kind: "step" | "signal", name: string, describe: () => Command): Promise<Outcome>;
  stringify(value: unknown): string | undefined;
  parse(json: string): unknown;
  encode(text: string): Uint8Array;
  decode(bytes: Uint8Array): string;
  toBase64(bytes: Uint8Array): string;
}

const LINE_FEED = 10;
const FOREVER = -1;
const REPLY_IS_DUE = "has an earlier request without a reply; receive the late reply first, or end the dialog and begin another";

function replyOf(runtime: DialogRuntime, name: string, outcome: Outcome): Reply | DialogError | undefined {
  if (outcome === undefined) return undefined;
  const textOf = (part: string | Uint8Array) => (typeof part === "string" ? part : runtime.decode(part));
  const lineEnd = typeof outcome === "string" ? outcome.indexOf("\n") : outcome.indexOf(LINE_FEED);
  const [kind, detail = ""] = textOf(outcome.slice(0, lineEnd)).split(" ");
  const body = outcome.slice(lineEnd + 1);
  if (kind !== "message") return new DialogError(name, Number(detail), textOf(body));
  return {
    type: decodeURIComponent(detail) || "DEFAULT",
    text: () => textOf(body),
    bytes: () => (typeof body === "string" ? runtime.encode(body) : body.slice()),
    json() {
      if (typeof body !== "string") throw new SyntaxError(`the reply on dialog "${name}" is not in UTF-8; read it with bytes()`);
      return runtime.parse(body);
    },
  };
}

function bodyOf(runtime: DialogRuntime, body: unknown): object {
  const view = body instanceof ArrayBuffer ? new Uint8Array(body) : body;
  if (ArrayBuffer.isView(view)) return { body_base64: runtime.toBase64(new Uint8Array(view.buffer, view.byteOffset, view.byteLength)) };
  return { body: typeof body === "string" ? body : runtime.stringify(body) };
}

function settingsOf(name: string, service: string, options: WorkflowDialogOptions): object {
  if (typeof name !== "string" || typeof service !== "string") throw new TypeError("dialog takes a name, and then the name of a service");
  checkKeys(options, `dialog "${name}"`, "contract", "lifetime");
  const { contract, lifetime = 0 } = options;
  return { service, contract: optionalText(contract, "contract"), lifetime: lifetime === Infinity ? FOREVER : milliseconds(lifetime) };
}

function endingOf(name: string, error: { code: number; description: string } | undefined): object {
  if (error === undefined) return { end: true };
  checkKeys(error, `the end of dialog "${name}"`, "code", "description");
  if (integer(error.code, "an error's code") === 0) throw new RangeError("an error's code must be above 0");
  return { end: true, code: error.code, description: optionalText(error.description, "description") };
}

/** The dialogs of one job's function. */
export interface Dialogs {
  begin(name: string, service: string, options?: WorkflowDialogOptions): Dialog;
  /** Precedes a return or restart. The host fails the workflow if a dialog has failed by then. It is undefined with nothing to wait for. */
  flush(): Promise<unknown> | undefined;
}

/** They chain with then, because a plugin cannot see who awaits the SDK's async functions. */
export function dialogsOf(seed: string, runtime: DialogRuntime): Dialogs {
  const counts = new Map<string, number>();
  /** The names of the calls of those with a send that their service may have yet to handle. */
  const unflushed = new Set<string>();
  const flush = (calls: string) => runtime.call("signal", calls, () => ({ data: "flush" }));
  const begin = (name: string, service: string, dialogOptions: WorkflowDialogOptions = {}): Dialog => {
    const settings = runtime.valid(() => settingsOf(name, service, dialogOptions));
    counts.set(name, (counts.get(name) ?? 0) + 1);
    const calls = `parley.dialog:${seed.slice(0, 8)}.${counts.get(name)}:${name}`;
    let isReplyDue = false;
    let hasEnded = false; // and the function knows it
    const read = (outcome: Outcome) => {
      const reply = replyOf(runtime, name, outcome);
      if (reply instanceof DialogError) {
        hasEnded = true;
        throw reply;
      }
      if (reply) isReplyDue = false;
      return reply;
    };
    const step = (own: () => object) => runtime.call("step", calls, () => ({ data: JSON.stringify({ ...settings, ...own() }) }));
    const wait = (command: Command) => runtime.call("signal", calls, () => command).then(read);
    const post = (body: unknown, type: unknown) =>
      step(() => ({ type: optionalText(type, "type"), ...bodyOf(runtime, body) })).then((outcome) => void read(outcome));
    /** Returns the wait that the options ask for. */
    const check = (method: string, options: { type?: string; timeout?: number }, ...known: string[]) =>
      runtime.valid(() => {
        checkKeys(options, `${method} of dialog "${name}"`, ...known);
        return signalCommand(name, options.timeout === undefined ? {} : { timeout: options.timeout });
      });
    return {
      send(body, options = {}) {
        check("send", options, "type");
        unflushed.add(calls);
        return post(body, options.type);
      },
      receive: (options: { timeout?: number } = {}) => wait(check("receive", options, "timeout")),
      request(body: unknown, options: { type?: string } = {}) {
        const command = check("request", options, "type", "timeout");
        if (isReplyDue && !hasEnded) return Promise.reject(new Error(`dialog "${name}" ${REPLY_IS_DUE}`));
        isReplyDue = true;
        return post(body, options.type).then(() => wait(command));
      },
      end(error) {
        const end = () => step(() => endingOf(name, error));
        const needsFlush = unflushed.delete(calls) && error === undefined;
        return (needsFlush ? flush(calls).then(end) : end()).then((outcome) => {
          const unread = hasEnded || error ? undefined : replyOf(runtime, name, outcome);
          hasEnded = true;
          if (unread instanceof DialogError && unread.code !== 0) throw unread;
        });
      },
    } as Dialog;
  };
  return { begin, flush: () => (unflushed.size > 0 ? Promise.all([...unflushed].map(flush)) : undefined) };
}
