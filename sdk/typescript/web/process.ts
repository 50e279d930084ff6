// The global process: what packages read of it without an operating system.
import { unsupported } from "../runtime/unsupported";
import { bridge, nextTick } from "./bridge";

const { env, argv } = bridge.helper("environment");

const nanoseconds = () => BigInt(Math.round(1e6 * performance.now()));

function hrtime([seconds, rest] = [0, 0]): number[] {
  const second = 1_000_000_000n;
  const elapsed = nanoseconds() - BigInt(seconds) * second - BigInt(rest);
  return [Number(elapsed / second), Number(elapsed % second)];
}

function ignore(this: unknown): unknown {
  return this;
}

/** An instance gets no signals, and ends without running code. */
const withoutEvents = { on: ignore, once: ignore, off: ignore, addListener: ignore, removeListener: ignore, setMaxListeners: ignore, listeners: () => [], emit: () => false };

const outputTo = (fd: number, log: (text: string) => void) => ({
  ...withoutEvents,
  fd,
  isTTY: false,
  write(data: string | Uint8Array, ...rest: unknown[]) {
    log((typeof data === "string" ? data : new TextDecoder().decode(data)).replace(/\n$/, ""));
    const done = rest.at(-1);
    if (typeof done === "function") nextTick(() => done());
    return true;
  },
});

export const process = {
  ...withoutEvents,
  env,
  argv,
  title: "parley",
  version: "v20.0.0", // packages turn features on by it, such as jsonwebtoken's checks of a key; they recognize Node by versions.node
  versions: {},
  arch: "wasm32",
  platform: "wasi",
  pid: 1,
  execArgv: [],
  stdout: outputTo(1, console.log),
  stderr: outputTo(2, console.error),
  hrtime: Object.assign(hrtime, { bigint: nanoseconds }),
  uptime: () => performance.now() / 1000,
  umask: () => 0o22,
  dlopen(_: unknown, file: string) {
    throw unsupported(`The native addon ${file}`, "run that work in a Node worker");
  },
  cwd: () => "/",
  emitWarning: (warning: unknown) => console.warn(warning),
  nextTick(callback: (...args: unknown[]) => void, ...args: unknown[]) {
    if (typeof callback !== "function") throw new TypeError("the callback of nextTick must be a function");
    nextTick(() => callback(...args));
  },
};
