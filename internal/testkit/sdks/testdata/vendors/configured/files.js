// Packages that read and write files themselves.
import ejs from "ejs";
import fse from "fs-extra";
import { PDFDocument } from "pdf-lib";
import PDFKit, { registerStdFonts } from "pdfkit";
import Helvetica from "pdfkit/standard-fonts/Helvetica";
import HelveticaBold from "pdfkit/standard-fonts/HelveticaBold";
import OldPDFKit from "pdfkit-0.16";

registerStdFonts(Helvetica, HelveticaBold);

export const ejsFile = () => ejs.renderFile("templates/page.ejs", { title: "a & b" });

export async function fsExtra() {
  await fse.copy("templates", "/tmp/a");
  fse.copySync("/tmp/a", "/tmp/b");
  await fse.move("/tmp/b", "/tmp/c/d");
  await fse.outputJson("/tmp/e/f.json", { a: 1 });
  await fse.emptyDir("/tmp/a");
  const [streamed] = await fse.createReadStream("/tmp/e/f.json", "utf8").toArray();
  return JSON.stringify([await fse.readdir("/tmp/c/d"), await fse.pathExists("/tmp/b"), await fse.readJson("/tmp/e/f.json"), streamed, fse.readdirSync("/tmp/a")]);
}

async function describePdf(document) {
  const chunks = [];
  await new Promise((resolve, reject) => {
    document.on("data", (chunk) => chunks.push(chunk)).on("end", resolve).on("error", reject);
    document.font("Helvetica-Bold").text("hello").end();
  });
  const file = new Blob(chunks);
  const parsed = await PDFDocument.load(await file.arrayBuffer());
  return `${parsed.getPageCount()} page, ${/BaseFont \/(\S+)/.exec(await file.text())[1]}`;
}

export const pdfkit = () => describePdf(new PDFKit());
export const pdfkitOld = () => describePdf(new OldPDFKit());
