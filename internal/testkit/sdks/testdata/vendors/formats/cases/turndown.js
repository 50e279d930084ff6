import Turndown from "turndown";

export default async (input) => new Turndown().turndown(new TextDecoder().decode(await input("page.html")));
