// The exports of the module "parley". build/bundle.mjs lists the same names.
import { optional, required } from "./errors";
import { host } from "./host";

export { byType } from "./bytype";
export { DialogError } from "../../../clients/node/src/shared/dialogerror";
export { DeadLetter, Fatal, HostError, Postpone, RetryAfter, SqlError } from "./errors";
export { workflow } from "./workflow";

export const config = (key: string): string | undefined => optional(host.config(key), `read the config value ${key}`);

export const secret = (name: string): string => required(host.secret(name), `read the secret ${name}`);
