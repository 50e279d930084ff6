import PptxGenJS from "pptxgenjs";
import { orders, sentence } from "../sample.js";

export default function present() {
  const deck = new PptxGenJS();
  for (const order of orders(30)) deck.addSlide().addText(sentence(order), { x: 1, y: 0.5, w: 8 }).addTable(orders(8).map((row) => Object.values(row).map(String)), { y: 1.5 });
  return deck.write({ outputType: "nodebuffer" });
}
