// One job's function: it is fed the events of tasks, and collects the calls that the host does not have yet.
import { errorText } from "../errors.js";
import { parse } from "../json.js";
import { withCallersStores } from "../scope.js";
import * as calls from "../shared/calls.js";
import { reviveDates } from "../shared/dates.js";
import { type DialogRuntime, type Dialogs, dialogsOf } from "../shared/dialog.js";
import type { Interest } from "../shared/interest.js";
import { seededRandom, uuidFrom } from "../shared/random.js";
import { activeTrace } from "../trace.js";
import type * as wire from "../wire.js";
import { adviseOnBigint, adviseOnStep, isAdvising, watchUnrepeatable } from "./advice.js";
import { hasHandler, interestIn, sourcePromise, untilBlocked } from "./promises.js";
import { enterTimeline } from "./replayable.js";
import type { Step, StepOptions, Workflow, WorkflowFunction } from "./types.js";
import {
  bytesIn,
  decodeFailure,
  decodeValue,
  encodeThrown,
  encodeValue,
  failureOf,
  isBug,
  isInstance,
  messageOfThrown,
  NotJson,
} from "./values.js";

type Kind = wire.TaskCall["kind"];

export interface Body {
  readonly name: string;
  readonly run: (step: Step) => unknown;
  readonly isUndo: boolean;
  readonly timeout?: number;
  readonly backoff?: unknown;
}

/** A call that has no outcome yet. */
interface Pending {
  readonly kind: Kind;
  readonly name: string;
  readonly interest: Interest;
  resolve(value: unknown): void;
  reject(error: unknown): void;
}

const outOfTurn =
  "was called inside a step, or after the workflow awaited something that is no step, sleep, signal or child; do all I/O inside steps, " +
  "do not nest them, and create limiters and locks inside the workflow's function";

function describe({ kind, name, queue }: Pick<wire.TaskEvent, "kind" | "name" | "queue">): string {
  return `${kind}${name ? ` "${name}"` : ""}${queue ? ` on queue "${queue}"` : ""}`;
}

/** Says how a call names another service or contract than the dialog that the recorded one began. */
function dialogMismatch(recorded: wire.TaskEvent, made: wire.TaskCall): string | undefined {
  if (!recorded.service) return undefined;
  const named: { service?: string; contract?: string } = JSON.parse(made.data ?? "{}");
  const contract = named.contract || "DEFAULT";
  if (named.service === recorded.service && contract === recorded.contract) return undefined;
  const name = made.name?.split(":").slice(2).join(":");
  const began = `service "${recorded.service}" and contract "${recorded.contract}"`;
  return `dialog "${name}" began with ${began}, but the code now names "${named.service}" and "${contract}"`;
}

/** Node would read a time without an offset in the machine's zone, where a plugin has UTC. */
const inUtc = (date: unknown) => (typeof date === "string" && /[T ][\d:.]+$/.test(date) ? `${date}Z` : date);

export class Run {
  /** Of the last task that it was fed. */
  stamp = "";
  /** About how much memory its values take. */
  weight = 0;
  /** The function is fed nothing more, even if it has caught the error. */
  failure: wire.TaskFailure | undefined;
  /** What was thrown for it, if anything. */
  thrown: unknown;
  readonly bodies = new Map<number, Body>();

  readonly #unconfirmed = new Map<number, wire.TaskCall>();
  readonly #pending = new Map<number, Pending>();
  /** The waits for signals that the host has closed after a lost race, with their deadlines. */
  readonly #closed = new Map<Pending, number>();
  /** The kinds and names of the calls among the events that are being fed. */
  readonly #recorded = new Map<number, wire.TaskEvent>();
  /** Those that had no handler when the function blocked. */
  readonly #rejections = new Map<object, unknown>();
  #issued = 0;
  #fed = 0;
  #now = 0;
  /** For Math.random. It is not the stream of w.random, which a library's draws must not shift. */
  #globalRandom = Math.random;
  #isOwnTurn = false;
  #ending: Kind | undefined;
  #hasFailures = false;
  #traceAtStart: unknown;
  readonly #isAdvising = isAdvising();

  constructor(
    private readonly definition: WorkflowFunction,
    private readonly id: string,
    private readonly type: string,
    private readonly brokerTime: () => number,
  ) {}

  get newCalls(): wire.TaskCall[] {
    return this.failure ? [] : [...this.#unconfirmed.values()];
  }

  /** The open calls that nothing awaits any more. */
  get unawaited(): { lost: number[]; idle: number[] } {
    const [lost, idle]: [number[], number[]] = [[], []];
    for (const [call, { kind, interest }] of this.#pending) {
      if (interest.lost && kind !== "child") (kind === "sleep" ? idle : lost).push(call);
    }
    return { lost, idle };
  }

  /** Forgets calls that the host has ignored, as it does after a cancel. */
  dropCalls(sent: wire.TaskCall[]): void {
    for (const [number, call] of this.#unconfirmed) if (sent.includes(call)) this.#unconfirmed.delete(number);
  }

  async catchUp({ events = [], stamp = "" }: wire.Task): Promise<void> {
    for (const event of events) if (event.type === "call") this.#recorded.set(event.call ?? 0, event);
    for (const event of events) {
      if (this.failure) break;
      if (event.type === "call") this.#confirm(event);
      else await this.feed(event);
    }
    this.#recorded.clear();
    this.stamp = stamp;
  }

  #confirm(recorded: wire.TaskEvent): void {
    const made = this.#unconfirmed.get(recorded.call ?? 0);
    this.#unconfirmed.delete(recorded.call ?? 0);
    const difference = made ? `now has ${describe(made)} there` : "does not get there";
    const message =
      made && describe(made) === describe(recorded)
        ? dialogMismatch(recorded, made)
        : `entry ${recorded.call} of the journal is ${describe(recorded)}, but the code ${difference}`;
    if (message) this.failure = { kind: "mismatch", message };
  }

  /** Runs the function until it blocks. */
  async feed(event: wire.TaskEvent): Promise<void> {
    this.#now = Math.max(this.#now, event.time ?? 0);
    this.#fed = event.call ?? 0;
    this.#hasFailures ||= event.cause !== undefined;
    this.weight += 200 + (event.data?.length ?? 0);
    const matchesFailures = this.#hasFailures && !Object.hasOwn(Error, Symbol.hasInstance);
    if (event.type === "start") this.#globalRandom = seededRandom([...(event.seed ?? "")].reverse().join(""));
    let stopWatching: (() => void) | undefined;
    let leaveTimeline: (() => void) | undefined;
    const begin = () => {
      this.#isOwnTurn = true;
      if (matchesFailures) Reflect.defineProperty(Error, Symbol.hasInstance, { value: this.#hasInstance(), configurable: true });
      leaveTimeline = enterTimeline({ now: () => this.#now, random: this.#globalRandom });
      if (this.#isAdvising) stopWatching = watchUnrepeatable();
      if (event.type === "start") void this.#start(event);
      else this.#conclude(event);
    };
    const end = () => {
      if (matchesFailures) Reflect.deleteProperty(Error, Symbol.hasInstance);
      stopWatching?.();
      leaveTimeline?.();
      this.#reopenWaits();
      this.#isOwnTurn = false;
    };
    await untilBlocked(begin, end, (promise, thrown) => this.#rejections.set(promise, thrown));
    if (!this.#ending || this.#ending === "throw") return;
    for (const [promise, thrown] of this.#rejections) {
      if (!hasHandler(promise)) this.#fail({ kind: "invalid", message: calls.unhandledAtEnd(errorText(thrown)) }, thrown);
    }
  }

  /** If instanceof has no answer, the job is left to the workers of the build that threw the error. */
  #hasInstance(): (this: ErrorConstructor, value: object) => boolean {
    const leave = (thrown: unknown) => this.#fail({ kind: "mismatch", message: messageOfThrown(thrown) }, thrown);
    return function (value) {
      try {
        return isInstance(value, this);
      } catch (thrown) {
        leave(thrown);
        throw thrown;
      }
    };
  }

  async #start(event: wire.TaskEvent): Promise<void> {
    const { seed = "", data = "" } = event;
    const { definition } = this;
    this.#traceAtStart = activeTrace();
    try {
      const dialogs = dialogsOf(seed, this.#dialogRuntime());
      const result = await definition(
        this.#methods(seed, dialogs),
        this.#valid(() => calls.decodeInput(data, bytesIn(event), decodeValue)),
      );
      const flushed = dialogs.flush();
      if (flushed) await flushed;
      this.#issue("return", "", () => ({ data: encodeValue(result) }));
      if (this.#isAdvising) adviseOnBigint("a workflow's result", result);
    } catch (thrown) {
      if (isBug(thrown)) this.#fail(failureOf(thrown), thrown);
      else this.#issue("throw", "", () => ({ data: messageOfThrown(thrown), cause: encodeThrown(thrown) }));
    }
  }

  #conclude(event: wire.TaskEvent): void {
    const { type, call = 0, reason, data = "" } = event;
    const pending = this.#pending.get(call);
    this.#pending.delete(call);
    this.bodies.delete(call);
    if (!pending) return;
    const bytes = bytesIn(event);
    if (bytes && decodeValue(data) !== data) pending.reject(calls.misencodedJson(`the value of ${describe(pending)}`));
    else if (bytes) pending.resolve(bytes);
    else if (type === "resolved" && pending.kind === "step") pending.resolve(reviveDates(data, decodeValue(data)));
    else if (type === "resolved") pending.resolve(data === "" && pending.kind === "signal" ? true : decodeValue(data));
    else if (reason === "Timeout") pending.resolve(undefined);
    else if (reason === "Lost") this.#closed.set(pending, Number(data));
    else pending.reject(decodeFailure(describe(pending), event));
  }

  /** A closed wait that is awaited after all listens again, until its first deadline. */
  #reopenWaits(): void {
    for (const [wait, until] of this.#closed) {
      if (wait.interest.lost) continue;
      this.#closed.delete(wait);
      const command = until === 0 ? { number: calls.NO_TIMEOUT } : { options: { until } };
      this.#pending.set(
        this.#issue("signal", wait.name, () => command),
        wait,
      );
    }
  }

  #fail(failure: wire.TaskFailure, thrown: unknown): void {
    if (!this.failure) [this.failure, this.thrown] = [failure, thrown];
  }

  /** Returns what check does. What it throws makes a dead letter at once, because no retry helps an invalid argument or input. */
  #valid<Value>(check: () => Value): Value {
    try {
      return check();
    } catch (thrown) {
      this.#fail(thrown instanceof NotJson ? failureOf(thrown) : { kind: "invalid", message: errorText(thrown) }, thrown);
      throw thrown;
    }
  }

  /** Returns the call's number, or 0 if it is not to be recorded. */
  #issue(kind: Kind, name: string, command: () => calls.Command): number {
    const parts = this.#valid(() => {
      if (typeof name !== "string") throw new TypeError(`the first argument of ${kind} must be a name, but is of type ${typeof name}`);
      if (!this.#isOwnTurn) throw new TypeError(`${describe({ kind, name })} ${outOfTurn}`);
      return command();
    });
    const call = { kind, name: name.toWellFormed(), after: this.#fed, ...parts } as wire.TaskCall;
    const recorded = this.#recorded.get(this.#issued + 1);
    if (this.#ending || (kind === "changed" && recorded && describe(recorded) !== describe(call))) return 0;
    if (kind === "return" || kind === "throw" || kind === "restart") this.#ending = kind;
    this.#unconfirmed.set(++this.#issued, call);
    return this.#issued;
  }

  #issueBody(kind: "step" | "undo", name: string, body: Body["run"], options: StepOptions | undefined): number {
    const call = this.#issue(kind, name, () => calls.stepCommand(kind, name, body, options));
    const run = withCallersStores(body, this.#traceAtStart);
    this.bodies.set(call, { name, run, isUndo: kind === "undo", ...(this.#unconfirmed.get(call)?.options as object) });
    return call;
  }

  #outcomeOf<Value>(kind: Kind, name: string, call: number): Promise<Value> {
    let settle!: Pick<Pending, "resolve" | "reject">;
    const promise = sourcePromise<Value>((resolve, reject) => {
      settle = { resolve, reject };
    });
    this.#pending.set(call, { kind, name, interest: interestIn(promise), ...settle });
    return promise;
  }

  #dialogRuntime(): DialogRuntime {
    return {
      valid: (check) => this.#valid(check),
      call: (kind, name, command) => this.#outcomeOf(kind, name, this.#issue(kind, name, command)),
      stringify: encodeValue,
      parse,
      encode: (text) => new TextEncoder().encode(text),
      decode: (bytes) => new TextDecoder().decode(bytes),
      toBase64: (bytes) => Buffer.from(bytes).toString("base64"),
    };
  }

  /** They are closures, so that they may be destructured. */
  #methods(seed: string, dialogs: Dialogs): Workflow {
    const seeded = seededRandom(seed);
    const call = <Value>(kind: Kind, name: string, command: () => calls.Command) =>
      this.#outcomeOf<Value>(kind, name, this.#issue(kind, name, command));
    // A replay skips the steps, so they must not draw from the function's sequence.
    const random = () => (this.#isOwnTurn ? seeded() : Math.random());
    const step: Workflow["step"] = (name, body, options) => {
      if (this.#isAdvising) adviseOnStep(step);
      return this.#outcomeOf("step", name, this.#issueBody("step", name, body, options));
    };
    return {
      id: this.id,
      type: this.type,
      now: () => (this.#isOwnTurn ? this.#now : this.brokerTime()),
      random,
      uuid: () => uuidFrom(random),
      step,
      undo: (name, body, options) => void this.#issueBody("undo", name, body, options),
      sleep: (name, duration, extra?: unknown) => call("sleep", name, () => calls.sleepCommand(name, duration, extra)),
      sleepUntil: (name, date, extra?: unknown) => call("sleep", name, () => calls.sleepUntilCommand(name, inUtc(date), extra)),
      signal: (name, options) => call("signal", name, () => calls.signalCommand(name, options)),
      child: (name, queue, input, options) => call("child", name, () => calls.childCommand(name, queue, encodeValue(input), options)),
      dialog: dialogs.begin,
      changed: (label) => this.#issue("changed", label, () => ({})) !== 0,
      restart: (input, extra?: unknown) => {
        const restart = () =>
          call<never>("restart", "", () => {
            calls.checkNoOptions(extra, "restart");
            return { data: encodeValue(input) };
          });
        return dialogs.flush()?.then(restart) ?? restart();
      },
    };
  }
}
