import { extractText } from "unpdf";

export default async (input) => JSON.stringify(await extractText(await input("orders.pdf")));
