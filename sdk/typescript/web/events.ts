// Events and abort signals. The AbortController polyfills on npm lack reason, timeout or any.
import { Event, EventTarget } from "event-target-shim";

export { Event, EventTarget };

let abortSignal: (signal: AbortSignal, reason: unknown) => void;

export class AbortSignal extends EventTarget {
  #aborted = false;
  #reason: unknown;
  onabort: ((event: globalThis.Event) => void) | null = null;

  static {
    abortSignal = (signal, reason) => {
      if (signal.#aborted) return;
      signal.#aborted = true;
      signal.#reason = reason === undefined ? new DOMException("This operation was aborted", "AbortError") : reason;
      const event = new Event("abort");
      signal.onabort?.(event);
      signal.dispatchEvent(event);
    };
  }

  static abort(reason?: unknown) {
    const signal = new AbortSignal();
    abortSignal(signal, reason);
    return signal;
  }

  static timeout(delay: number) {
    const signal = new AbortSignal();
    const reason = new DOMException("The operation timed out", "TimeoutError"); // made here, for the caller's line
    setTimeout(() => abortSignal(signal, reason), delay);
    return signal;
  }

  static any(sources: Iterable<AbortSignal>) {
    const signal = new AbortSignal();
    for (const source of sources) {
      if (source.aborted) abortSignal(signal, source.reason);
      else source.addEventListener("abort", () => abortSignal(signal, source.reason), { once: true });
    }
    return signal;
  }

  get aborted() {
    return this.#aborted;
  }

  get reason() {
    return this.#reason;
  }

  throwIfAborted() {
    if (this.#aborted) throw this.#reason;
  }
}

export class AbortController {
  readonly signal = new AbortSignal();

  abort(reason?: unknown) {
    abortSignal(this.signal, reason);
  }
}
