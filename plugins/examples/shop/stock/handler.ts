import { byType, type Message, type Unit } from "parley";
import { expire, release, reserve } from "./warehouse";

// When the workflow has ended the dialog, Parley ends this side.
async function system(message: Message, unit: Unit) {
  if (message.kind === "timer") await expire(message, unit);
  if (message.kind === "error") await release(message, unit);
}

export default byType({ reserve, "*": system });
