import pdfmake from "pdfmake";
import { orders } from "../sample.js";

export default function report() {
  pdfmake.addFonts({ Roboto: { normal: "node_modules/pdfmake/fonts/Roboto/Roboto-Regular.ttf" } });
  return pdfmake.createPdf({ content: ["Orders", { table: { body: orders(400).map(Object.values) } }] }).getBuffer();
}
