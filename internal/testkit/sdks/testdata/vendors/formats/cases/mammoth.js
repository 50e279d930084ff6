import mammoth from "mammoth";

export default async (input) => (await mammoth.convertToHtml({ buffer: Buffer.from(await input("orders.docx")) })).value;
