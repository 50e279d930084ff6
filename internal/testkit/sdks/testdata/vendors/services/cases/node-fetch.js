import fetch, { File, FormData } from "node-fetch";

export default async (api) => {
  const post = async (path, body, size) => (await fetch(api + path, { method: "POST", body, size })).text();
  const form = new FormData();
  form.append("file", new File(["content"], "a.txt"));
  const packed = [...(await fetch(`${api}/shop/packed`)).headers].filter(([name]) => name.includes("content-"));
  return [packed, await post("/echo", "Grüße"), await post("/form", form), await post("/echo", "too long", 3).catch((error) => error.type)];
};
