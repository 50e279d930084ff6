import * as pdfkit from "pdfkit";
import Helvetica from "pdfkit/standard-fonts/Helvetica";

export default function measure() {
  pdfkit.registerStdFonts(Helvetica);
  return Math.round(new pdfkit.PDFDocument().widthOfString("Invoice"));
}
