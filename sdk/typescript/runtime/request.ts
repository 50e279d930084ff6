// Request of the Fetch standard.
import { Body, cloneContent, type Extracted, extractBody, headersWith, takeContent } from "./body";
import { OBSERVER } from "./observer";
import { checkOptions, methodOf } from "./options";
import { TIMEOUT } from "./timeout";

const OPTIONS = ["method", "headers", "redirect", "signal", "cache", "credentials", "mode", "keepalive", "referrer", "referrerPolicy"] as const;

export class Request extends Body {
  readonly #url: string;
  readonly #options: Pick<Request, (typeof OPTIONS)[number]>;

  constructor(input: string | URL | Request, given?: RequestInit | null) {
    const init = given ?? {};
    checkOptions(init);
    const base = input instanceof Request ? input : undefined;
    const { content, type }: Extracted = base && init.body == null ? { content: takeContent(base) } : extractBody(init.body);
    super(content);
    this.#url = base?.url ?? new URL(String(input)).href;
    this.#options = {
      method: methodOf(init.method ?? base?.method, content),
      headers: headersWith(init.headers ?? base?.headers, type),
      redirect: init.redirect ?? base?.redirect ?? "follow",
      signal: (init.signal === undefined ? base?.signal : init.signal) ?? new AbortController().signal,
      cache: init.cache ?? base?.cache ?? "default",
      credentials: init.credentials ?? base?.credentials ?? "same-origin",
      mode: init.mode ?? base?.mode ?? "cors",
      keepalive: Boolean(init.keepalive ?? base?.keepalive),
      referrer: init.referrer ?? base?.referrer ?? "about:client",
      referrerPolicy: init.referrerPolicy ?? base?.referrerPolicy ?? "",
    };
    // Versions of axios such as 1.7 give their options only to the Request, and not to fetch.
    for (const key of [OBSERVER, TIMEOUT]) {
      const value = Reflect.get(init, key) ?? (base && Reflect.get(base, key));
      if (value) Object.defineProperty(this, key, { value });
    }
  }

  declare readonly method: string;
  declare readonly headers: Headers;
  declare readonly redirect: RequestRedirect;
  declare readonly signal: AbortSignal;
  declare readonly cache: RequestCache;
  declare readonly credentials: RequestCredentials;
  declare readonly mode: RequestMode;
  declare readonly keepalive: boolean;
  declare readonly referrer: string;
  declare readonly referrerPolicy: ReferrerPolicy;

  static {
    for (const name of OPTIONS) {
      Object.defineProperty(Request.prototype, name, {
        configurable: true,
        get(this: Request) {
          return this.#options[name];
        },
      });
    }
    Object.assign(Request.prototype, { integrity: "", destination: "", duplex: "half", [Symbol.toStringTag]: "Request" });
  }

  get url() {
    return this.#url;
  }

  clone(): Request {
    return new Request(this.#url, { ...this.#options, body: cloneContent(this) });
  }
}
