// The module "parley" outside a plugin, so that a unit test or an application can import the code that it shares with one.
import { onlyInPlugin } from "./outside.js";

export const workflow = () => onlyInPlugin("a workflow");

export const byType = () => onlyInPlugin("a handler of byType");

/** There is no config file here. */
export const config = () => undefined;

/** @param {string} name */
export function secret(name) {
  const value = process.env[name];
  if (value === undefined) throw new Error(`outside a plugin, the secret ${name} is the environment variable of that name, which is not set`);
  return value;
}

export class DeadLetter extends Error {
  name = "DeadLetter";

  /** @param {string} reason */
  constructor(reason, description = "") {
    super(description);
    this.reason = reason;
  }
}

export class Fatal extends Error {
  name = "Fatal";
}

export class Postpone extends Error {
  name = "Postpone";

  constructor(delay = 0) {
    super("the handler asked to be postponed");
    this.delay = delay;
  }
}

export class RetryAfter extends Error {
  name = "RetryAfter";

  /**
   * @param {number} delay
   * @param {string} message
   * @param {ErrorOptions} [options]
   */
  constructor(delay, message = "the handler asked for a retry", options = undefined) {
    super(message, options);
    this.delay = delay;
  }
}

export class HostError extends Error {
  name = "HostError";
}

export class SqlError extends Error {
  name = "SqlError";
}

export class DialogError extends Error {
  name = "DialogError";

  /**
   * @param {string} dialog
   * @param {number} code
   * @param {string} description
   */
  constructor(dialog, code, description) {
    super(code === 0 ? `dialog "${dialog}" has ended` : `dialog "${dialog}" failed with error ${code}: ${description}`);
    this.code = code;
    this.description = description;
  }
}
