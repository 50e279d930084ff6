// Suspends and resumes the functions of workflows as the host instructs. The host has the journal; docs/reference/abi.md has the protocol.
import type * as api from "parley";
import { decode } from "./bytes";
import { checked, DeadLetter, Fatal, HostError, integer, milliseconds, Postpone, required } from "./errors";
import { dropWaitingCalls } from "./fetch";
import { host } from "./host";
import { parse } from "./json";
import { dropEvents, hasTimers } from "./loop";
import { chainOf } from "./outcome";
import { settle, unhandled } from "./settle";
import { Unit } from "./unit";
import { decodeFailure, decodeValue, encodeFailure, encodeValue, requestTypes, withOptionalResult } from "./values";

const NEXT = { start: 1, resolve: 2, reject: 3, run: 4, drop: 5 };
const DO = { step: 1, undo: 2, sleep: 3, signal: 4, child: 5, changed: 6, return: 7, throw: 8, restart: 9, stepResult: 10, stepFatal: 11 };
const HEADER_BYTES = 24;
const NO_TIMEOUT = -1;

interface Instruction {
  kind: number;
  handle: number;
  command: number;
  time: number;
  text: string;
  data: string;
}

type Body = (step: api.Step) => unknown;

interface Pending {
  resolve(data: string): void;
  reject(reason: string, message: string): void;
}

/** The function whose own code runs now. It is undefined inside a step. */
let running: Run | undefined;

class Step extends Unit implements api.Step {
  constructor(readonly key: string) {
    super();
  }

  get attempt() {
    return this.messages[0].attempt;
  }
}

/** The time until a date that has passed is no error. */
const waitOf = (duration: number) => milliseconds(typeof duration === "number" ? Math.max(duration, 0) : duration);

/** Text that only looks like an object or an array is a sender's mistake. As a string, it would run the job with every field undefined. */
function decodeInput(data: string): unknown {
  if (!/^\s*[[{]/.test(data)) return decodeValue(data);
  try {
    return parse(data);
  } catch (error) {
    throw error instanceof SyntaxError ? new TypeError(`the job's input is malformed JSON (${error.message}); start the job again with a corrected body`) : error;
  }
}

/** A bug must wait for its fix. Any other error is the workflow's decision to fail, and starts the undo steps. */
const isBug = (error: unknown) =>
  [TypeError, ReferenceError, RangeError, HostError, DeadLetter, Postpone].some((kind) => error instanceof kind) || (error instanceof Error && error.name === "InternalError");

/** sfc32, whose 128 bits of state are those of a UUID. */
function seededRandom(uuid: string): () => number {
  const hex = uuid.replaceAll("-", "");
  let [a, b, c, counter] = [0, 8, 16, 24].map((at) => Number.parseInt(hex.slice(at, at + 8), 16));
  const next = () => {
    const result = (a + b + counter) | 0;
    [a, b, c, counter] = [b ^ (b >>> 9), (c + (c << 3)) | 0, (((c << 21) | (c >>> 11)) + result) | 0, (counter + 1) | 0];
    return result >>> 0;
  };
  return () => ((next() >>> 11) * 2 ** 32 + next()) / 2 ** 53;
}

/** One job's function, from its start until the host drops it. */
class Run {
  now = 0;
  random: (() => number) | undefined;
  readonly bodies = new Map<number, Body>();
  readonly pending = new Map<number, Pending>();
  /** Fails the attempt, even if the function catches it. */
  bug: { thrown: unknown } | undefined;

  constructor(
    readonly seed: string,
    readonly startTime: number,
  ) {}

  /** Returns the command's number. describe runs here, so that an invalid argument counts as a bug. */
  issue(kind: number, name: string, describe: () => { queue?: string; data?: string; number?: number } = () => ({})): number {
    try {
      if (running && running !== this) throw new TypeError("the workflow of another job was used; keep it out of global variables");
      if (typeof name !== "string") throw new TypeError(`the first argument must be a name, but is of type ${typeof name}`);
      const { queue, data, number = 0 } = describe();
      return checked(host.workflow_do(kind, name, queue, data, number), queue ? `start a child on ${queue}` : "continue the workflow");
    } catch (thrown) {
      this.bug ??= { thrown };
      throw thrown;
    }
  }

  outcomeOf<Value>(command: number, description: string, whenEmpty?: true): Promise<Value> {
    return new Promise((resolve, reject) => {
      this.pending.set(command, {
        resolve: (data) => resolve((data === "" ? whenEmpty : decodeValue(data)) as Value),
        reject: (reason, message) => (reason === "Timeout" ? resolve(undefined as Value) : reject(decodeFailure(description, reason, message))),
      });
    });
  }

  issueBody(kind: number, name: string, body: Body, attempts?: number): number {
    const command = this.issue(kind, name, () => {
      if (typeof body !== "function") throw new TypeError(`the body of "${name}" must be a function, such as (s) => work(s), and not its result`);
      if (attempts !== undefined && integer(attempts, "attempts") === 0) throw new RangeError("attempts must be at least 1; leave it out for the queue's limit");
      return { number: attempts };
    });
    this.bodies.set(command, body);
    return command;
  }

  /** Its methods are closures, so that they may be destructured. */
  methods(id: string): api.Workflow {
    return {
      id,
      step: (name, body, { attempts } = {}) => this.outcomeOf(this.issueBody(DO.step, name, body, attempts), `step "${name}"`),
      undo: (name, body) => void this.issueBody(DO.undo, name, withOptionalResult(body)),
      sleep: (name, duration) => this.outcomeOf(this.issue(DO.sleep, name, () => ({ number: waitOf(duration) })), name),
      signal: (name, { timeout = Infinity } = {}) =>
        this.outcomeOf(this.issue(DO.signal, name, () => ({ number: timeout === Infinity ? NO_TIMEOUT : waitOf(timeout) })), name, true),
      child: (name, queue, input, { awaitRetry } = {}) =>
        this.outcomeOf(this.issue(DO.child, name, () => ({ queue, data: encodeValue(input), number: awaitRetry ? 1 : 0 })), `child "${name}"`),
      changed: (label) => this.issue(DO.changed, label) !== 0,
      restart: (input) => {
        this.issue(DO.restart, "", () => ({ data: encodeValue(input) }));
        return new Promise<never>(() => {});
      },
    };
  }

  async start(definition: (w: api.Workflow, input: never) => unknown, id: string, input: string): Promise<void> {
    let result: unknown;
    try {
      result = await definition(this.methods(id), decodeInput(input) as never);
    } catch (thrown) {
      if (isBug(thrown)) this.bug ??= { thrown };
      else this.issue(DO.throw, "", () => ({ data: encodeFailure(thrown) }));
      return;
    }
    this.issue(DO.return, "", () => ({ data: encodeValue(result) }));
  }

  /** Runs the function after wake until it blocks. A rejection that nothing awaits yet may be awaited days later, so only bugs count. */
  resume(time: number, wake: () => void): void {
    this.now = time;
    running = this;
    try {
      wake();
      host.runJobs();
    } finally {
      running = undefined;
    }
    for (const thrown of unhandled.values()) if (isBug(thrown)) this.bug ??= { thrown };
    unhandled.clear();
    if (this.bug) throw this.bug.thrown;
    if (hasTimers()) throw new TypeError("a timer was set outside a step, where a replay cannot repeat it; use w.sleep");
  }

  runStep({ command, text: key }: Instruction): void {
    const ending = settle((async () => encodeValue(await this.bodies.get(command)?.(new Step(key))))());
    if (ending.state === "stuck") throw new Error("the step's promise never settles: no timer or fetch is left that could resolve it");
    if (ending.state === "rejected" || unhandled.size > 0) {
      const thrown = ending.state === "rejected" ? ending.reason : unhandled.values().next().value;
      if (chainOf(thrown).some((error) => error instanceof Fatal)) host.workflow_do(DO.stepFatal, undefined, undefined, undefined, 0);
      throw thrown;
    }
    dropEvents();
    dropWaitingCalls();
    checked(host.workflow_do(DO.stepResult, undefined, undefined, ending.value as string | undefined, 0), "store the step's result");
  }

  feed({ kind, command, time, text, data }: Instruction): void {
    const pending = this.pending.get(command);
    this.pending.delete(command);
    this.bodies.delete(command);
    this.resume(time, () => (kind === NEXT.resolve ? pending?.resolve(data) : pending?.reject(text, data)));
  }
}

function nextInstruction(): Instruction | undefined {
  const bytes = required(host.workflow_next(true), "run the workflow");
  if (bytes.length === 0) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  const textEnd = HEADER_BYTES + view.getUint32(12, true);
  return {
    kind: view.getUint32(0, true),
    handle: view.getUint32(4, true),
    command: view.getUint32(8, true),
    time: view.getUint32(16, true) + view.getUint32(20, true) * 2 ** 32,
    text: textEnd === HEADER_BYTES ? "" : decode(bytes.subarray(HEADER_BYTES, textEnd)),
    data: textEnd === bytes.length ? "" : decode(bytes.subarray(textEnd)),
  };
}

/** Makes the time and random numbers outside steps the same in every replay. */
function makeGlobalsReplayable(): void {
  const [now, random, getRandomValues] = [Date.now, Math.random, crypto.getRandomValues];
  Date.now = () => running?.now ?? now();
  const monotonic = performance;
  globalThis.performance = {
    now: () => (running ? running.now - running.startTime : monotonic.now()),
    get timeOrigin() {
      return running?.startTime ?? monotonic.timeOrigin;
    },
  } as typeof performance;
  Math.random = () => {
    if (!running) return random();
    running.random ??= seededRandom(running.seed);
    return running.random();
  };
  crypto.getRandomValues = (array) => {
    if (running) throw new TypeError("secure random values differ in a replay; make them inside a step and return them, or use Math.random");
    return Reflect.apply(getRandomValues, crypto, [array]);
  };
}

export function workflow<Input>(definition: (w: api.Workflow, input: Input) => unknown): api.Handler {
  const runs = new Map<number, Run>();
  makeGlobalsReplayable();
  return (message) => {
    for (let next = nextInstruction(); next; next = nextInstruction()) {
      const { kind, handle, time, text, data } = next;
      if (kind === NEXT.drop) {
        runs.delete(handle);
      } else if (kind === NEXT.start) {
        const run = new Run(text, time);
        runs.set(handle, run);
        run.resume(time, () => run.start(definition, message.id, requestTypes(next.command, data)));
      } else if (kind === NEXT.run) {
        runs.get(handle)?.runStep(next);
      } else {
        runs.get(handle)?.feed(next);
      }
    }
  };
}
