import { byType, type Message, type Unit } from "parley";

function add(message: Message, unit: Unit) {
  const sales = unit.state.get<string[]>("sales") ?? [];
  if (sales.length === 0) unit.send("digest", "", { type: "flush", sessionId: message.sessionId, delay: 60 * 60 * 1000 });
  unit.state.set("sales", [...sales, message.text()]);
}

function flush(_: Message, unit: Unit) {
  const sales = unit.state.get<string[]>("sales");
  if (sales) unit.send("mail", `Sold: ${sales.join(", ")}`);
  unit.state.delete("sales");
}

export default byType({ add, flush });
