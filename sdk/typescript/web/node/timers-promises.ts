import { abortError } from "../fs/errors";

type Options = { signal?: AbortSignal };

export const setTimeout = (delay?: number, value?: unknown, { signal }: Options = {}) =>
  new Promise((resolve, reject) => {
    if (signal?.aborted) throw abortError(signal);
    const abort = () => {
      clearTimeout(timer);
      reject(abortError(signal as AbortSignal));
    };
    const timer = globalThis.setTimeout(() => {
      signal?.removeEventListener("abort", abort);
      resolve(value);
    }, delay);
    signal?.addEventListener("abort", abort, { once: true });
  });

export const setImmediate = (value?: unknown, options?: Options) => setTimeout(0, value, options);

export default { setImmediate, setTimeout };
