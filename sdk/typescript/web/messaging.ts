// The globals for events with a value, and for messages within the one thread. build/globals.mjs adds them to a plugin that uses one.

type Listener = (value: unknown) => void;

export class CustomEvent extends Event {
  readonly detail: unknown;

  constructor(type: string, init?: CustomEventInit) {
    super(type, init);
    this.detail = init?.detail ?? null;
  }
}

export class MessageEvent extends Event {
  readonly data: unknown;
  readonly origin: string;
  readonly lastEventId: string;
  readonly source = null;
  readonly ports: unknown[];

  constructor(type: string, init?: MessageEventInit) {
    super(type, init);
    this.data = init?.data === undefined ? null : init.data;
    this.origin = init?.origin ?? "";
    this.lastEventId = init?.lastEventId ?? "";
    this.ports = init?.ports ?? [];
  }
}

/** Keeps messages until it has a listener. As on Node, it also has the methods of an EventEmitter. */
class Receiver extends EventTarget {
  protected isClosed = false;
  readonly #inbox: unknown[] = [];
  readonly #wrappers = new WeakMap<Listener, EventListener>();
  #isStarted = false;
  #onmessage: EventListener | null = null;

  protected receive(data: unknown): void {
    this.#inbox.push(data);
    if (this.#isStarted) this.start();
  }

  start(): void {
    this.#isStarted = true;
    for (const data of this.#inbox.splice(0)) setTimeout(() => this.isClosed || this.dispatchEvent(new MessageEvent("message", { data })));
  }

  override addEventListener(...args: Parameters<EventTarget["addEventListener"]>): void {
    super.addEventListener(...args);
    if (args[0] === "message") this.start();
  }

  get onmessage() {
    return this.#onmessage;
  }

  set onmessage(listener) {
    if (this.#onmessage) this.removeEventListener("message", this.#onmessage);
    this.#onmessage = listener;
    if (listener) this.addEventListener("message", listener);
  }

  on(type: string, listener: Listener, options?: AddEventListenerOptions): this {
    const wrapper = this.#wrappers.get(listener) ?? ((event) => listener.call(this, event instanceof MessageEvent ? event.data : event));
    this.#wrappers.set(listener, wrapper);
    this.addEventListener(type, wrapper, options);
    return this;
  }

  once(type: string, listener: Listener): this {
    return this.on(type, listener, { once: true });
  }

  off(type: string, listener: Listener): this {
    this.removeEventListener(type, this.#wrappers.get(listener) ?? null);
    return this;
  }

  removeListener(type: string, listener: Listener): this {
    return this.off(type, listener);
  }

  /** No port keeps an attempt running. */
  ref(): void {}

  unref(): void {}
}

const peers = new WeakMap<MessagePort, MessagePort>();

export class MessagePort extends Receiver {
  postMessage(value: unknown, options?: Transferable[] | StructuredSerializeOptions): void {
    const data = structuredClone(value, Array.isArray(options) ? { transfer: options } : options);
    peers.get(this)?.receive(data);
  }

  close(): void {
    const peer = peers.get(this);
    if (!peer) return;
    for (const port of [this, peer]) {
      peers.delete(port);
      // Messages that were posted earlier still arrive.
      setTimeout(() => port.dispatchEvent(new Event("close")));
    }
  }
}

export class MessageChannel {
  readonly port1 = new MessagePort();
  readonly port2 = new MessagePort();

  constructor() {
    peers.set(this.port1, this.port2).set(this.port2, this.port1);
  }
}

const openChannels = new Set<BroadcastChannel>();

/** It reaches the channels of its own instance. */
export class BroadcastChannel extends Receiver {
  readonly name: string;

  constructor(name: string) {
    super();
    this.name = `${name}`;
    openChannels.add(this);
    this.start();
  }

  postMessage(value: unknown): void {
    if (this.isClosed) throw new DOMException("BroadcastChannel is closed.", "InvalidStateError");
    for (const other of openChannels) if (other !== this && other.name === this.name) other.receive(structuredClone(value));
  }

  close(): void {
    this.isClosed = true;
    openChannels.delete(this);
  }
}
