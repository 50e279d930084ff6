import { degrees, PDFDocument } from "pdf-lib";

/** @param {Uint8Array} file */
export async function stamp(file) {
  const document = await PDFDocument.load(file, { updateMetadata: false });
  for (const page of document.getPages()) page.drawText("PAID", { x: 200, y: 300, size: 90, opacity: 0.4, rotate: degrees(30) });
  return document.save();
}
