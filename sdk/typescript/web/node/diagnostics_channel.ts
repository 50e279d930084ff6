// The channels on which packages publish what they do. The runtime itself publishes on none.

type Subscriber = (message: unknown, name: string | symbol) => void;
type Callable = (this: unknown, ...args: unknown[]) => unknown;
type Store = { run(value: unknown, work: () => unknown): unknown };
type Context = { result?: unknown; error?: unknown };

/** As on Node, such an exception is uncaught, and does not reach the publisher. */
const throwLater = (error: unknown) =>
  queueMicrotask(() => {
    throw error;
  });

export class Channel {
  #subscribers: Subscriber[] = [];
  readonly #stores = new Map<Store, (message: unknown) => unknown>();

  constructor(readonly name: string | symbol) {}

  get hasSubscribers() {
    return this.#subscribers.length > 0 || this.#stores.size > 0;
  }

  subscribe(subscriber: Subscriber): void {
    if (typeof subscriber !== "function") throw new TypeError("a subscriber must be a function");
    this.#subscribers = [...this.#subscribers, subscriber];
  }

  unsubscribe(subscriber: Subscriber): boolean {
    const at = this.#subscribers.indexOf(subscriber);
    if (at >= 0) this.#subscribers = this.#subscribers.toSpliced(at, 1);
    return at >= 0;
  }

  publish(message: unknown): void {
    for (const subscriber of this.#subscribers) {
      try {
        subscriber(message, this.name);
      } catch (error) {
        throwLater(error);
      }
    }
  }

  bindStore(store: Store, transform = (message: unknown) => message): void {
    this.#stores.set(store, transform);
  }

  unbindStore(store: Store): boolean {
    return this.#stores.delete(store);
  }

  runStores(message: unknown, work: Callable, self?: unknown, ...args: unknown[]): unknown {
    let run = () => {
      this.publish(message);
      return work.apply(self, args);
    };
    for (const [store, transform] of this.#stores) {
      const inner = run;
      run = () => store.run(transform(message), inner);
    }
    return run();
  }
}

const channels = new Map<string | symbol, Channel>();

export const channel = (name: string | symbol) => channels.get(name) ?? (channels.set(name, new Channel(name)).get(name) as Channel);
export const hasSubscribers = (name: string | symbol) => channels.get(name)?.hasSubscribers ?? false;
export const subscribe = (name: string | symbol, subscriber: Subscriber) => channel(name).subscribe(subscriber);
export const unsubscribe = (name: string | symbol, subscriber: Subscriber) => channel(name).unsubscribe(subscriber);

const EVENTS = ["start", "end", "asyncStart", "asyncEnd", "error"] as const;

type ByEvent<Value> = Record<(typeof EVENTS)[number], Value>;

class TracingChannel implements ByEvent<Channel> {
  declare start: Channel;
  declare end: Channel;
  declare asyncStart: Channel;
  declare asyncEnd: Channel;
  declare error: Channel;

  constructor(given: string | ByEvent<Channel>) {
    for (const event of EVENTS) this[event] = typeof given === "string" ? channel(`tracing:${given}:${event}`) : given[event];
  }

  get hasSubscribers() {
    return EVENTS.some((event) => this[event].hasSubscribers);
  }

  subscribe(subscribers: ByEvent<Subscriber | undefined>): void {
    for (const event of EVENTS) if (subscribers[event]) this[event].subscribe(subscribers[event]);
  }

  unsubscribe(subscribers: ByEvent<Subscriber | undefined>): boolean {
    return EVENTS.map((event) => !subscribers[event] || this[event].unsubscribe(subscribers[event])).every(Boolean);
  }

  #fail(context: Context, error: unknown): void {
    context.error = error;
    this.error.publish(context);
  }

  #trace(context: Context, work: () => unknown): unknown {
    return this.start.runStores(context, () => {
      try {
        return work();
      } catch (error) {
        this.#fail(context, error);
        throw error;
      } finally {
        this.end.publish(context);
      }
    });
  }

  traceSync(work: Callable, context: Context = {}, self?: unknown, ...args: unknown[]): unknown {
    if (!this.hasSubscribers) return work.apply(self, args);
    return this.#trace(context, () => Object.assign(context, { result: work.apply(self, args) }).result);
  }

  tracePromise(work: Callable, context: Context = {}, self?: unknown, ...args: unknown[]): unknown {
    if (!this.hasSubscribers) return work.apply(self, args);
    const settled = () => {
      this.asyncStart.publish(context);
      this.asyncEnd.publish(context);
    };
    const fulfil = (result: unknown) => {
      context.result = result;
      settled();
      return result;
    };
    const reject = (error: unknown) => {
      this.#fail(context, error);
      settled();
      throw error;
    };
    return this.#trace(context, () => Promise.resolve(work.apply(self, args)).then(fulfil, reject));
  }

  traceCallback(work: Callable, position = -1, context: Context = {}, self?: unknown, ...args: unknown[]): unknown {
    if (!this.hasSubscribers) return work.apply(self, args);
    const callback = args.at(position);
    if (typeof callback !== "function") throw new TypeError("the argument at that position must be a callback");
    const tracing = this;
    function traced(this: unknown, ...results: unknown[]) {
      if (results[0]) tracing.#fail(context, results[0]);
      else context.result = results[1];
      return tracing.asyncStart.runStores(context, () => {
        try {
          return Reflect.apply(callback as Callable, this, results);
        } finally {
          tracing.asyncEnd.publish(context);
        }
      });
    }
    return this.#trace(context, () => work.apply(self, args.with(position, traced)));
  }
}

export const tracingChannel = (given: string | ByEvent<Channel>) => new TracingChannel(given);

export default { Channel, channel, hasSubscribers, subscribe, tracingChannel, unsubscribe };
