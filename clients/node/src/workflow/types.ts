import type { MessageOptions } from "../outgoing.js";
import type { ChildOptions, StepOptions } from "../shared/calls.js";
import type { Dialog, WorkflowDialogOptions } from "../shared/dialog.js";

export type { ChildOptions, StepOptions };

/** What a value becomes by a round trip through JSON, as far as types can tell. */
export type Journaled<T> = T extends Date
  ? Date
  : T extends { toJSON(): infer Json }
    ? Journaled<Json>
    : T extends object
      ? { [Key in keyof T]: Journaled<T[Key]> }
      : T;

/** It is run again whenever a worker does not have it in memory, so outside its steps it may depend only on its input and on `w`. */
// biome-ignore lint/suspicious/noExplicitAny: each function declares its own input
export type WorkflowFunction<Input = any> = (w: Workflow, input: Input) => unknown;

/** One function for all jobs of a queue, or one for each message type. "DEFAULT" gets the jobs without a type, and "*" all others. */
export type Workflows<Input = unknown> =
  (unknown extends Input ? WorkflowFunction : WorkflowFunction<Input>) | Record<string, WorkflowFunction>;

/** A failed step or child rejects with an Error named StepFailed, ChildFailed or ChildCancelled, whose `cause` is a copy of the original. */
export interface Workflow {
  /** The job's id. */
  readonly id: string;
  /** The message type with which the job was started. */
  readonly type: string;
  /** Use these three in place of Date.now, Math.random and crypto.randomUUID. Outside steps they are the same in every replay. */
  now(): number;
  random(): number;
  uuid(): string;
  /** Runs body until it succeeds once. It rejects after `attempts` failures or a Fatal error. Steps that are open together run in parallel. */
  step<Result>(name: string, body: (s: Step) => Result, options?: StepOptions): Promise<Journaled<Awaited<Result>>>;
  /** Registers a step that runs, last first, if the workflow throws or is cancelled. Register it before the step that it undoes. */
  undo(name: string, body: (s: Step) => unknown, options?: Omit<StepOptions, "attempts">): void;
  sleep(name: string, milliseconds: number): Promise<void>;
  /** Takes a Date, Unix milliseconds or ISO 8601 text. */
  sleepUntil(name: string, date: Date | number | string): Promise<void>;
  /** Resolves with the next signal of that name, which is true if it has no body, or with undefined after the timeout. */
  signal<Value = unknown>(name: string, options?: { timeout?: number }): Promise<Value | undefined>;
  /** Starts a job on a job queue, and resolves with its result. */
  child<Result = unknown>(name: string, queue: string, input?: unknown, options?: ChildOptions): Promise<Result>;
  /** Returns a new dialog with a service, which begins with its first message. If the workflow fails or is cancelled, the service gets an Error. */
  dialog(name: string, service: string, options?: WorkflowDialogOptions): Dialog;
  /** False for a job that passed this point before the call was added. */
  changed(label: string): boolean;
  /** Begins again with that input and an empty journal. Return it. */
  restart(input?: unknown): Promise<never>;
}

/** `ttl` is a plugin's name for `timeToLive`. */
export type StepSendOptions = Omit<MessageOptions, "scheduledTime"> & { ttl?: number | undefined };

/** One attempt at a step. Its sends, signals and cancels commit with its result, or not at all. */
export interface Step {
  /** An idempotency key, as a UUID. It is the same in every attempt, and differs for every other step and job. */
  readonly key: string;
  /** From 1. */
  readonly attempt: number;
  /** Aborts at the step's timeout, and when the job is cancelled, the workflow ends or the lock is lost. */
  readonly abortSignal: AbortSignal;
  send(queue: string, body?: unknown, options?: StepSendOptions): void;
  publish(topic: string, body?: unknown, options?: StepSendOptions): void;
  signal(queue: string, id: string, name: string, value?: unknown): void;
  cancel(queue: string, id: string): void;
  /** Reports the job's progress, as JSON of at most 1 KiB. */
  progress(value: unknown): void;
  /** Appends to the job's output. That of parallel steps appears one step after another. */
  output(chunk: string | Uint8Array): void;
}
