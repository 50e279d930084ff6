// Reads a stream line by line. There is no terminal to ask questions on.
import { nextTick } from "../bridge";
import { withAbsent } from "./absent";
import { EventEmitter } from "./events";
import { StringDecoder } from "./string_decoder";

type Input = InstanceType<typeof import("./stream").Readable>;

export class Interface extends EventEmitter {
  readonly #decoder = new StringDecoder();
  #partial = "";
  #endedWithReturn = false;
  closed = false;

  constructor(readonly input: Input) {
    super();
    const onData = (chunk: unknown) => this.#split(this.#decoder.write(chunk));
    const onError = (error: unknown) => this.emit("error", error);
    const onEnd = () => {
      if (this.#partial !== "") this.emit("line", this.#partial);
      this.close();
    };
    input.on("data", onData).on("error", onError).on("end", onEnd).resume();
    this.once("close", () => input.off("data", onData).off("error", onError).off("end", onEnd));
  }

  #split(text: string): void {
    if (text === "") return;
    const rest = this.#endedWithReturn && text[0] === "\n" ? text.slice(1) : text;
    this.#endedWithReturn = text.endsWith("\r");
    const lines = rest.replaceAll("\r\n", "\n").replaceAll("\r", "\n").split("\n");
    lines[0] = this.#partial + lines[0];
    this.#partial = lines.pop() as string;
    for (const line of lines) this.emit("line", line);
  }

  pause() {
    this.input.pause();
    return this;
  }

  resume() {
    this.input.resume();
    return this;
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.pause().emit("close");
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<string> {
    const lines: string[] = [];
    const errors: unknown[] = [];
    let wake = () => {};
    this.on("close", () => wake());
    this.on("error", (error: unknown) => {
      errors.push(error);
      wake();
    });
    this.on("line", (line: string) => {
      if (lines.push(line) > 1) return;
      this.pause();
      wake();
    });
    for (;;) {
      while (lines.length > 0) yield* lines.splice(0);
      if (errors.length > 0) throw errors[0];
      if (this.closed) return;
      await new Promise<void>((resolve) => {
        wake = resolve;
        this.resume();
      });
    }
  }
}

export function createInterface(options: { input?: Input; signal?: AbortSignal }): Interface {
  const lines = new Interface(options.input ?? options);
  if (options.signal?.aborted) nextTick(() => lines.close());
  options.signal?.addEventListener("abort", () => lines.close(), { once: true });
  return lines;
}

export default withAbsent("readline", { createInterface, Interface }, "createInterface");
