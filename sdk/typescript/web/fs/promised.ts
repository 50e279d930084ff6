// Gives a call its promise form, for node:fs/promises and util.promisify.
import { asIO } from "../bridge";

export const promised =
  <Args extends unknown[], Result>(work: (...args: Args) => Result | Promise<Result>) =>
  (...args: Args) =>
    asIO(() => work(...args));
