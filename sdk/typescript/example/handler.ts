// Echoes every message on its conversation. After a minute of silence, it reports how many there were and ends the conversation.
import type { Message, Unit } from "parley";

export default function handle(message: Message, unit: Unit) {
  const count = unit.state.get<number>("count") ?? 0;
  if (message.kind === "application") {
    message.reply(message.bytes(), { type: message.type, properties: message.properties });
    unit.state.set("count", count + 1);
    message.conversation.setTimer(60_000);
  } else if (message.kind === "timer") {
    message.reply(count);
    message.conversation.end();
  } // Otherwise the far side has ended, and the host ends this side at the commit.
}
