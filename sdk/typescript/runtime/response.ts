// Response of the Fetch standard.
import { Body, type Content, type Extracted, extractBody, headersWith, shareContent } from "./body";
import { toJson, unpackPairs } from "./bytes";
import type { Bytes } from "./host";
import { toLatin1 } from "./latin1";
import { isRedirect } from "./redirects";
import { hasNoBody, reasonPhrase } from "./status";

/** Everything of a response but its body. */
interface Head {
  type: "basic" | "default" | "error";
  status: number;
  /** The standard phrase if omitted. */
  statusText?: string;
  /** A list from the host is parsed on first use, which many handlers never make. */
  headers: Headers | Bytes;
  url: string;
  redirected: boolean;
}

/** A response that needs no validation. */
export class Prepared {
  constructor(
    readonly head: Head,
    readonly content: Content,
  ) {}
}

function prepare(body: unknown, init: ResponseInit | undefined): Prepared {
  const status = Math.trunc(Number(init?.status ?? 200));
  const { content, type }: Extracted = extractBody(body);
  const statusText = `${init?.statusText ?? ""}`;
  if (!(status >= 200 && status <= 599)) throw new RangeError(`the status ${status} is not from 200 to 599`);
  if (/[^\t -~\x80-\xff]/.test(statusText)) throw new TypeError("statusText has a control character, or one outside Latin-1");
  if (content !== null && hasNoBody(status)) throw new TypeError(`a response with the status ${status} cannot have a body: pass null`);
  return new Prepared({ type: "default", status, statusText, headers: headersWith(init?.headers, type), url: "", redirected: false }, content);
}

export class Response extends Body {
  readonly #head: Head;

  constructor(body?: BodyInit | Prepared | null, init?: ResponseInit) {
    const { head, content } = body instanceof Prepared ? body : prepare(body, init);
    super(content);
    this.#head = head;
  }

  static json(value: unknown, init?: ResponseInit) {
    return new Response(toJson(value), { status: init?.status, statusText: init?.statusText, headers: headersWith(init?.headers, "application/json") });
  }

  static redirect(url: string | URL, status = 302) {
    if (!isRedirect(status)) throw new RangeError(`the status ${status} is not a redirect`);
    return new Response(null, { status, headers: { location: new URL(url).href } });
  }

  static error() {
    return new Response(new Prepared({ type: "error", status: 0, headers: Object.freeze(new Headers()), url: "", redirected: false }, null));
  }

  get type() {
    return this.#head.type;
  }

  get status() {
    return this.#head.status;
  }

  get statusText() {
    return this.#head.statusText ?? reasonPhrase(this.#head.status);
  }

  get ok() {
    return this.#head.status >= 200 && this.#head.status < 300;
  }

  get url() {
    return this.#head.url;
  }

  get redirected() {
    return this.#head.redirected;
  }

  get headers(): Headers {
    const head = this.#head;
    if (head.headers instanceof Uint8Array) head.headers = Object.freeze(new Headers(unpackPairs(head.headers).map(([name, value]): [string, string] => [name, toLatin1(value)])));
    return head.headers;
  }

  get [Symbol.toStringTag]() {
    return "Response";
  }

  clone() {
    const { headers } = this.#head;
    const isShared = headers instanceof Uint8Array || Object.isFrozen(headers);
    return new Response(new Prepared({ ...this.#head, headers: isShared ? headers : new Headers(headers) }, shareContent(this)));
  }
}
