import { Document, HeadingLevel, Packer, Paragraph } from "docx";
import { orders, sentence } from "../sample.js";

const paragraphsOf = (order) => [new Paragraph({ text: order.customer, heading: HeadingLevel.HEADING_2 }), new Paragraph(sentence(order))];

export default () => Packer.toBuffer(new Document({ sections: [{ children: orders(500).flatMap(paragraphsOf) }] }));
