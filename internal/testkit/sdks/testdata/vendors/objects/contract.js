// Usage: node contract.js [stamped]. Prints a PDF of 30 pages, each with text and a scan of 100 KB.
import { createHash } from "node:crypto";
import { drawObject, PDFDocument, scale } from "pdf-lib";
import { stamp } from "./stamp.js";

const SCAN = { Type: "XObject", Subtype: "Image", Width: 400, Height: 250, ColorSpace: "DeviceGray", BitsPerComponent: 8 };

const document = await PDFDocument.create({ updateMetadata: false });
for (let number = 1; number <= 30; number++) {
  const page = document.addPage();
  page.drawText(`Clause ${number}: the buyer pays within 30 days.\n`.repeat(20), { x: 50, y: 780, size: 11 });
  const pixels = createHash("shake128", { outputLength: SCAN.Width * SCAN.Height }).update(`${number}`).digest();
  const image = document.context.register(document.context.stream(pixels, SCAN));
  page.pushOperators(scale(SCAN.Width, SCAN.Height), drawObject(page.node.newXObject("Scan", image)));
}
const file = await document.save();
process.stdout.write(process.argv[2] ? await stamp(file) : file);
