// The global process: what packages read of it without an operating system.
import { bridge } from "./bridge";

const { env, argv } = bridge.helper("environment");

export const process = {
  env,
  argv,
  title: "parley",
  version: "v20.0.0", // packages turn features on by it, such as jsonwebtoken's checks of a key; they recognize Node by versions.node
  versions: {},
  cwd: () => "/",
  emitWarning: (warning: unknown) => console.warn(warning),
  nextTick(callback: (...args: unknown[]) => void, ...args: unknown[]) {
    if (typeof callback !== "function") throw new TypeError("the callback of nextTick must be a function");
    queueMicrotask(() => callback(...args));
  },
};
