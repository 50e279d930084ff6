// Runs a project's plugins in any test runner, on a private `parley dev` with a clock that the test advances.

export interface DevOptions {
  /** The config file; default parley.yaml. */
  config?: string;
  /** Wins over the environment and .env. */
  env?: Record<string, string>;
  /** From an origin in the config file to that of its mock. */
  mocks?: Record<string, string>;
  /** False pauses all schedules. */
  schedules?: boolean;
  /** An empty temporary database, with Parley's schema, in place of each one in the config file. */
  freshDatabases?: boolean;
}

/** A broker with its plugins. */
export interface Dev {
  /** Of the HTTP API. */
  readonly url: string;
  readonly token: string;
  /** The URL of a database of the config file, or of its fresh one. Close your connections to that before close. */
  databaseUrl(name: string): string;
  /** Starts a job with the input as JSON. */
  startJob<Result = unknown>(queue: string, input: unknown, options?: { type?: string; id?: string }): Promise<Job<Result>>;
  /** Signs a delivery for a webhook of the config file, and posts it. A string or its UTF-8 bytes are sent as they are, and any other body as JSON. */
  deliverWebhook(name: string, body: unknown, options?: { id?: string; event?: string }): Promise<void>;
  /** Sends to a queue, or publishes to a topic. The body is as that of deliverWebhook. */
  send(queue: string, body: unknown, options?: { type?: string; id?: string; sessionId?: string; properties?: Record<string, unknown> }): Promise<void>;
  /** Begins a dialog between two services. Nothing else may read the queue of `from`, since it would take the replies. */
  beginDialog(from: string, to: string, contract?: string): Promise<Dialog>;
  /** The messages of a queue, or of a path such as orders/$DeadLetterQueue, once nothing more happens without a jump of the clock. */
  peek(queue: string): Promise<PeekedMessage[]>;
  /** Moves the clock by so many milliseconds, and resolves once everything that became due has happened. With 0 it only waits for that. */
  advance(milliseconds: number): Promise<void>;
  /** The end of the test's process does this too. */
  close(): Promise<void>;
}

/** A conversation whose initiator is the test. */
export interface Dialog {
  readonly handle: string;
  send(type: string, body?: unknown): Promise<void>;
  /** Takes all that the far side has sent, once nothing more happens without a jump of the clock. */
  receive(): Promise<PeekedMessage[]>;
  end(): Promise<void>;
}

/** A message as the HTTP API shows it. */
export interface PeekedMessage {
  message_id: string;
  message_type: string;
  /** Absent unless it is UTF-8. */
  body?: string;
  properties: Record<string, unknown>;
  /** Of a dead letter. */
  reason?: string;
  [field: string]: unknown;
}

export interface Job<Result = unknown> {
  readonly id: string;
  signal(name: string, value?: unknown): Promise<void>;
  cancel(): Promise<void>;
  /** The job as the HTTP API shows it, once nothing more happens without a jump of the clock. */
  state(): Promise<JobState<Result>>;
  /** The result of that state. It rejects unless the job has completed. */
  result(): Promise<Result>;
}

export interface JobState<Result = unknown> {
  status: "scheduled" | "queued" | "running" | "retrying" | "waiting" | "completed" | "failed" | "cancelled";
  result: Result | null;
  error: { code: string; message: string } | null;
  waits_for?: string;
  [field: string]: unknown;
}

/** Resolves once the plugins are built. It needs the parley command on PATH, or its path in PARLEY_BINARY. Logs and failed attempts go to stderr. */
export function startDev(options?: DevOptions): Promise<Dev>;
