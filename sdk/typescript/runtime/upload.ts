// A request body that is handed to the host as it is read, so that its length costs no memory.
import type { Chunks } from "./chunks";
import { concat } from "./concat";
import { type Bytes, host } from "./host";
import { afterNextWait } from "./loop";
import { MAX_WHOLE } from "./pieces";

/** Lets the source of a body have the request sent before that is complete. */
export interface Flush {
  isDue: boolean;
  /** If set, the request has Expect: 100-continue. */
  onContinue?: () => void;
}

const nextWait = () => new Promise<void>((resolve) => afterNextWait.push(resolve));

export class Upload {
  constructor(
    private readonly head: Bytes[],
    private readonly rest: Chunks,
    /** -1 if it is unknown. */
    readonly length: number | string,
    private flush?: Flush,
  ) {}

  private async sendNow(call: number, isOpen: () => boolean, { onContinue }: Flush): Promise<void> {
    const headers = host.packList([":call", `${call}`, ":flush", onContinue ? "1" : "0"]);
    while (isOpen() && host.http_start("", "", headers, undefined) === 0) await nextWait();
    if (isOpen()) onContinue?.();
  }

  /** Returns 0 or the host's error code. Call numbers are reused, so it asks before each write whether this one is still open. */
  async writeTo(call: number, isOpen: () => boolean): Promise<number> {
    const target = host.packList([":write", `${call}`]);
    while (isOpen()) {
      if (this.flush && this.head.length === 0) {
        void this.sendNow(call, isOpen, this.flush);
        this.flush = undefined;
      }
      let bytes = this.head.shift() ?? (await this.rest.read());
      if (!bytes) return isOpen() ? host.http_start("", "", target, undefined) : 0;
      while (bytes.length > 0 && isOpen()) {
        const taken = host.http_start("", "", target, bytes);
        if (taken < 0) return taken;
        bytes = bytes.subarray(taken);
        if (taken === 0) await nextWait();
      }
    }
    return 0;
  }

  cancel(reason: unknown): void {
    this.rest.cancel(reason).catch(() => {}); // the call has its own outcome
  }
}

/** Returns a short body whole. `stated` is the request's Content-Length. */
export async function startReading(body: Chunks, stated: string | undefined, flush?: Flush): Promise<Bytes | Upload> {
  const head: Bytes[] = [];
  for (let size = 0; size <= MAX_WHOLE && !flush?.isDue; ) {
    const bytes = await body.read();
    if (!bytes) return concat(head);
    head.push(new Uint8Array(bytes)); // the source may reuse its buffer
    size += bytes.length;
  }
  return new Upload([concat(head)], body, stated ?? body.length ?? -1, flush?.isDue ? flush : undefined);
}
