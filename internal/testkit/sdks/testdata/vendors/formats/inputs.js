// Usage: node inputs.js. Writes the files that the cases read into the folder inputs.
import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { Jimp } from "jimp";
import archive from "./cases/archiver.js";
import document from "./cases/docx.js";
import workbook from "./cases/exceljs.js";
import mail from "./cases/nodemailer.js";
import report from "./cases/pdfmake.js";
import { orders, sentence } from "./sample.js";

const noise = (length) => createHash("shake128", { outputLength: length }).digest();

function picture(width, height, type) {
  const data = noise(4 * width * height).map((grain, i) => (i % 4 === 3 ? 255 : (((i >> 2) % width) >> 3) + (i % 4) * 30 + (grain & 7)));
  return new Jimp({ width, height, data }).getBuffer(type, { quality: 85 });
}

const lines = (count, line) => orders(count).map(line).join("\n");

const files = {
  "orders.csv": `id,customer,item,total\n${lines(20_000, (o) => `${o.id},${o.customer},"${o.item.replaceAll('"', '""')}",${o.total}`)}\n`,
  "orders.xml": `<orders>${lines(5000, (o) => `<order id="${o.id}"><customer>${o.customer}</customer><item>${o.item}</item><total>${o.total}</total></order>`)}</orders>`,
  "page.html": lines(500, (o) => `<h2 onclick="go()">${o.customer}</h2><p style="color:red;top:0">${sentence(o)} <a href="/orders/${o.id}"><b>More</b></a></p>`),
  "scan.bin": noise(1_000_000),
  "photo.jpg": await picture(1024, 768, "image/jpeg"),
  "screen.png": await picture(1024, 768, "image/png"),
};
for (const [name, make] of Object.entries({ "orders.zip": archive, "orders.docx": document, "orders.xlsx": workbook, "mail.eml": mail, "orders.pdf": report })) {
  files[name] = await make(async (input) => new Uint8Array(Buffer.from(files[input])));
}
mkdirSync("inputs", { recursive: true });
for (const [name, content] of Object.entries(files)) writeFileSync(`inputs/${name}`, content);
