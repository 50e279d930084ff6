// Node and the plugin both run this file.
import { readFile } from "node:fs/promises";
import fontkit from "@pdf-lib/fontkit";
import { PDFDocument } from "pdf-lib";

/** Returns a PDF in base64. */
export async function invoice(fontBytes) {
  const document = await PDFDocument.create({ updateMetadata: false });
  document.registerFontkit(fontkit);
  const font = await document.embedFont(fontBytes ?? (await readFile("node_modules/dejavu-fonts-ttf/ttf/DejaVuSerif.ttf")), { subset: true });
  document.addPage().drawText("Счёт № 17: Łódź, 12 €", { font });
  return document.saveAsBase64();
}
