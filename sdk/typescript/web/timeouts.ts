// Makes timers objects, as they are on Node. The runtime's own are numbers.
type Start = (...args: unknown[]) => number;

const { clearTimeout: clear } = globalThis;

/** finish.ts decides what keeps an attempt running, so ref and unref only set what hasRef reports. */
class Timeout {
  readonly #start: () => number;
  #id: number;
  #hasRef = true;
  #isCleared = false;

  constructor(start: () => number) {
    this.#start = start;
    this.#id = start();
  }

  ref(): this {
    this.#hasRef = true;
    return this;
  }

  unref(): this {
    this.#hasRef = false;
    return this;
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  refresh(): this {
    clear(this.#id);
    if (!this.#isCleared) this.#id = this.#start();
    return this;
  }

  close(): this {
    this.#isCleared = true;
    clear(this.#id);
    return this;
  }

  [Symbol.toPrimitive](): number {
    return this.#id;
  }
}

const withObjects = (start: unknown) => (...args: unknown[]) => new Timeout(() => (start as Start)(...args));

export const setTimeout = withObjects(globalThis.setTimeout);
export const setInterval = withObjects(globalThis.setInterval);
export const setImmediate = withObjects(Reflect.get(globalThis, "setImmediate"));

export function clearTimeout(timer: unknown): void {
  if (timer instanceof Timeout) timer.close();
  else clear(timer as number);
}

export { clearTimeout as clearImmediate, clearTimeout as clearInterval };
