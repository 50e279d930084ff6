import type * as wire from "../wire.js";
import { checkRuntime } from "./promises.js";
import { Run } from "./run.js";
import type { WorkflowFunction, Workflows } from "./types.js";

const maxSuspended = 2000;
const maxWeight = 64 << 20;

/** The workflows of a queue by type, and the suspended functions of its latest jobs. */
export class Functions {
  readonly #byType: Map<string, WorkflowFunction>;
  /** By uid, oldest first. */
  readonly #suspended = new Map<string, Run>();
  #weight = 0;

  constructor(workflows: Workflows) {
    checkRuntime();
    this.#byType = new Map(Object.entries(typeof workflows === "function" ? { "*": workflows } : (workflows ?? {})));
    if (this.#byType.size === 0 || Array.isArray(workflows) || [...this.#byType.values()].some((each) => typeof each !== "function")) {
      throw new TypeError("pass a workflow's function, or an object with one for each message type, such as { checkout, refund }");
    }
  }

  create({ id = "", type = "" }: wire.Task, brokerTime = () => Date.now()): Run {
    const definition = this.#byType.get(type) ?? this.#byType.get("*");
    const run = new Run(definition ?? (() => {}), id, type, brokerTime);
    if (!definition) {
      const message = `no workflow for the message type "${type}"; add one, or send one of these types: ${[...this.#byType.keys()].sort().join(", ")}`;
      run.failure = { kind: "mismatch", reason: "UnknownMessageType", message };
    }
    return run;
  }

  take(uid: string): Run | undefined {
    const run = this.#suspended.get(uid);
    this.#suspended.delete(uid);
    this.#weight -= run?.weight ?? 0;
    return run;
  }

  suspend(uid: string, run: Run): void {
    this.take(uid);
    this.#suspended.set(uid, run);
    this.#weight += run.weight;
    for (const oldest of this.#suspended.keys()) {
      if (this.#suspended.size <= maxSuspended && this.#weight <= maxWeight) break;
      this.take(oldest);
    }
  }
}
