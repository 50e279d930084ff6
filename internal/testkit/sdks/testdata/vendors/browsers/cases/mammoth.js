import mammoth from "mammoth";
import document from "mammoth/test/test-data/single-paragraph.docx" with { type: "bytes" };

export default async () => (await mammoth.convertToHtml({ arrayBuffer: document.slice().buffer })).value;
