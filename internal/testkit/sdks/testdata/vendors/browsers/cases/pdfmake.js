import pdfmake from "pdfmake";
import fonts from "pdfmake/build/vfs_fonts.js";

export default async function report() {
  pdfmake.addVirtualFileSystem(fonts);
  return (await pdfmake.createPdf({ content: "Orders" }).getBuffer()).toString("latin1", 0, 5);
}
