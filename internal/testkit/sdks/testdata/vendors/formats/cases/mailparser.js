import { simpleParser } from "mailparser";

export default async function parse(input) {
  const { from, subject, date, html, text, attachments } = await simpleParser(Buffer.from(await input("mail.eml")));
  return JSON.stringify([from, subject, date, html, text, attachments.map(({ filename, size, checksum }) => [filename, size, checksum])]);
}
