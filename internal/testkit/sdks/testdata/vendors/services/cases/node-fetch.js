import fetch, { File, FormData } from "node-fetch";

export default async (api) => {
  const post = async (path, body, size) => (await fetch(api + path, { method: "POST", body, size })).text();
  const form = new FormData();
  form.append("file", new File(["content"], "a.txt"));
  return [await post("/echo", "Grüße"), await post("/form", form), await post("/echo", "too long", 3).catch((error) => error.type)];
};
