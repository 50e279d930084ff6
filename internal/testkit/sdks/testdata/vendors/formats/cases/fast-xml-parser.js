import { XMLParser } from "fast-xml-parser";

export default async (input) => JSON.stringify(new XMLParser({ ignoreAttributes: false }).parse(new TextDecoder().decode(await input("orders.xml"))));
