import { DeadLetter, type Message } from "parley";
import "parley/intl/sv";

export { pool } from "parley/pg";

export function reject(message: Pick<Message, "type">): never {
  throw new DeadLetter("Unwanted", message.type);
}
