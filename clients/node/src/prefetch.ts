import { maxBatch } from "./locks.js";
import { after, now } from "./time.js";

/** A worker holds as many messages as its handlers take so many milliseconds for. */
const workAhead = 25;
/** Handlers that take longer on average gain little from it. */
const quickHandler = 10;
/** After so many milliseconds without a handler, a message is released to other workers. */
const longestWait = 100;

/** The messages that wait for a handler, and how many of them there should be. */
export class Prefetched<T> {
  readonly #waiting: { item: T; since: number }[] = [];
  #meanTime = 0;
  /** It grows with each handler that ends, so a worker begins without prefetching, and does so again after a setback. */
  #earned = 0;
  #stopTimer: (() => void) | undefined;

  constructor(
    private readonly concurrency: number,
    private readonly release: (item: T) => void,
  ) {}

  get size(): number {
    return this.#waiting.length;
  }

  get wanted(): number {
    if (this.#meanTime > quickHandler) return 0;
    return Math.min(this.#earned, Math.floor((workAhead * this.concurrency) / Math.max(this.#meanTime, 0.001)));
  }

  noteHandler(milliseconds: number): void {
    this.#meanTime = this.#meanTime === 0 ? milliseconds : this.#meanTime + (milliseconds - this.#meanTime) / 8;
    this.#earned = Math.min(this.#earned + 1, maxBatch);
  }

  add(item: T): void {
    this.#waiting.push({ item, since: now() });
    if (!this.#stopTimer) this.#watch();
  }

  /** A handler that blocks the event loop keeps the timer from firing, so this checks the wait too. */
  take(): T | undefined {
    if (this.#timeLeft() <= 0) this.releaseAll();
    return this.#waiting.shift()?.item;
  }

  releaseAll(): void {
    this.#stopTimer?.();
    [this.#stopTimer, this.#earned] = [undefined, 0];
    for (const { item } of this.#waiting.splice(0)) this.release(item);
  }

  #timeLeft(): number {
    return (this.#waiting[0]?.since ?? Number.POSITIVE_INFINITY) + longestWait - now();
  }

  #watch(): void {
    this.#stopTimer = undefined;
    if (this.#timeLeft() <= 0) this.releaseAll();
    else if (this.size > 0) this.#stopTimer = after(this.#timeLeft(), () => this.#watch());
  }
}
