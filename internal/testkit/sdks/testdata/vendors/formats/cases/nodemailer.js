import nodemailer from "nodemailer";
import { orders, sentence } from "../sample.js";

export default async function compose(input) {
  const { message } = await nodemailer.createTransport({ streamTransport: true, buffer: true }).sendMail({
    ...{ from: "Bücher <shop@example.com>", to: "buyer@example.com", subject: "Grüße" },
    ...{ messageId: "<1@example.com>", date: new Date(1e12), baseBoundary: "fixed" },
    html: orders(100).map(sentence).join("<br>"),
    attachments: [{ filename: "scan.bin", content: Buffer.from(await input("scan.bin")) }],
  });
  return message;
}
