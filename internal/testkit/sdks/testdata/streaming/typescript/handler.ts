// Reads the URL in the message as its type says. ../go does the same.
import type { Message, Unit } from "parley";

let kept: Response;

async function first(url: string) {
  for await (const chunk of (await fetch(url)).body ?? []) return new TextDecoder().decode(chunk);
  return "";
}

const verbs: Record<string, (url: string) => Promise<string>> = {
  first,
  all: async (url) => (await fetch(url)).text(),
  timeout: async (url) => (await fetch(url, { signal: AbortSignal.timeout(1000) })).text(),
  async reject(url) {
    throw new Error(await first(url));
  },
  async count(url) {
    const response = await fetch(url);
    await new Promise((resolve) => setTimeout(resolve, 500)); // the server gets ahead
    let bytes = 0;
    for await (const chunk of response.body ?? []) bytes += chunk.length;
    return String(bytes);
  },
  async ignore(url) {
    for (let i = 0; i < 40; i++) await fetch(url);
    return "ignored";
  },
  async late(url) {
    const responses = await Promise.all(Array.from({ length: 20 }, () => fetch(url)));
    return (await Promise.all(responses.map((response) => response.text()))).join("");
  },
  async keep(url) {
    kept = await fetch(url);
    return "kept";
  },
  async resume(url) {
    await fetch(url);
    return kept.text();
  },
};

export default async function handle(message: Message, unit: Unit) {
  unit.send("own", await verbs[message.type](message.text()));
}
