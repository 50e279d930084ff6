import { byType, type Message, type Unit } from "parley";
import { expire, reserve } from "./warehouse";

function begin(message: Message, unit: Unit) {
  unit.beginDialog({ from: "Checkout", to: "Warehouse", contract: "Reservation" }).send(message.bytes(), { type: "reserve" });
}

function answer(message: Message<{ order: string; status: string }>, unit: Unit) {
  const { order, status } = message.json();
  unit.signal("shop", order, "stock", status);
}

// When one side has ended the dialog, Parley ends the other, so only the timer needs code.
async function system(message: Message, unit: Unit) {
  if (message.kind === "timer") await expire(message, unit);
}

export default byType({ begin, reserve, answer, "*": system });
