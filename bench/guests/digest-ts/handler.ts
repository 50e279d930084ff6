import type { Message } from "parley";
import { digest } from "./digest.mjs";

export default function handle(message: Message): void {
  digest(message.text());
}
