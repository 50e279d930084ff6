import fetch from "node-fetch";

export default async (api) => [
  await (await fetch(`${api}/echo`, { method: "POST", body: "Grüße" })).text(),
  await (await fetch(`${api}/echo`, { method: "POST", body: "too long", size: 3 })).text().catch((error) => error.type),
];
