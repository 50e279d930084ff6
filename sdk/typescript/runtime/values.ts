// How values and errors travel through a workflow's journal.
import { toJson } from "./bytes";

export const encodeValue = (value: unknown) => (value === undefined ? undefined : toJson(value));

/** Other handlers and senders need not write JSON, so other text is taken as a string. */
export function decodeValue(data: string): unknown {
  try {
    return data === "" ? undefined : JSON.parse(data);
  } catch (error) {
    if (error instanceof SyntaxError) return data;
    throw error;
  }
}

/** The error that a failed step or child throws into the function. */
export const decodeFailure = (description: string, reason: string, message: string): Error => Object.assign(new Error(`${description} failed: ${message}`), { name: reason });
