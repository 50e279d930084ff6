import { PDFDocument, registerStdFonts } from "pdfkit";
import Helvetica from "pdfkit/standard-fonts/Helvetica";

/** For PDF/A, the build for Node reads a colour profile from its own folder. */
export default async function archive() {
  registerStdFonts(Helvetica);
  const document = new PDFDocument({ subset: "PDF/A-2b" });
  const chunks = [];
  document.text("Invoice").on("data", (chunk) => chunks.push(chunk));
  await new Promise((resolve) => document.on("end", resolve).end());
  return Buffer.concat(chunks).includes("/OutputIntent");
}
