// AsyncLocalStorage, on the scopes that carry the active span. build/awaits.mjs turns those on for a bundle with this file.
import type { Scope } from "../../runtime/context";
import { unsupported } from "../../runtime/unsupported";
import { bridge } from "../bridge";
import { withAbsent } from "./absent";

type Callable = (this: unknown, ...args: unknown[]) => unknown;
type WithStores = Scope & { stores?: Map<object, unknown> };

const { currentScope, within } = bridge.telemetry;

function currentStores(): Map<object, unknown> | undefined {
  let scope: WithStores | undefined = currentScope();
  while (scope && !scope.stores) scope = scope.outer;
  return scope?.stores;
}

export class AsyncResource {
  readonly #scope = currentScope();

  static bind(work: Callable, _type?: string, self?: unknown) {
    return new AsyncResource().bind(work, self);
  }

  runInAsyncScope(work: Callable, self?: unknown, ...args: unknown[]) {
    return within(this.#scope, () => work.apply(self, args));
  }

  bind(work: Callable, self?: unknown): Callable {
    const resource = this;
    return function (...args) {
      return resource.runInAsyncScope(work, self ?? this, ...args);
    };
  }

  emitDestroy(): this {
    return this;
  }
}

export class AsyncLocalStorage {
  /** Replacing it hides the stores of all earlier runs. */
  #key = {};

  static bind(work: Callable) {
    return AsyncResource.bind(work);
  }

  static snapshot() {
    return AsyncResource.bind((work, ...args) => (work as Callable)(...args));
  }

  getStore(): unknown {
    return currentStores()?.get(this.#key);
  }

  run(store: unknown, work: Callable, ...args: unknown[]) {
    const scope: WithStores = { span: undefined, ...currentScope(), stores: new Map(currentStores()).set(this.#key, store) };
    return within(scope, () => work(...args));
  }

  exit(work: Callable, ...args: unknown[]) {
    return this.run(undefined, work, ...args);
  }

  disable(): void {
    this.#key = {};
  }

  enterWith(): never {
    throw unsupported("enterWith of AsyncLocalStorage", "use run");
  }
}

export default withAbsent("async_hooks", { AsyncLocalStorage, AsyncResource }, "AsyncLocalStorage");
