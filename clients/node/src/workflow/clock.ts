import { now } from "../time.js";

/**
 * Estimates the broker's time from all of a worker's tasks. A single task may have been slow in transit, or have waited for a busy
 * event loop. Its steps would then seem to end early, which shortens the sleeps after them.
 */
export class BrokerClock {
  #offset = Number.NEGATIVE_INFINITY;

  /** Notes that the broker's clock showed time between askedAt and now. */
  observe(time: number, askedAt: number = Number.NEGATIVE_INFINITY): void {
    this.#offset = Math.min(Math.max(this.#offset, time - now()), time - askedAt);
  }

  readonly now = (): number => this.at(now());

  at(localTime: number): number {
    return Math.floor(localTime + this.#offset);
  }
}
