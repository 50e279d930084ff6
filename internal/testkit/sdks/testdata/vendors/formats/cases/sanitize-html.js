import sanitize from "sanitize-html";

const options = { allowedAttributes: { a: ["href"], p: ["style"] }, allowedStyles: { p: { color: [/^\w+$/] } } };

export default async (input) => sanitize(new TextDecoder().decode(await input("page.html")), options);
