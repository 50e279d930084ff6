// Usage: node expected.js API. Prints the cases by group, each with Node's result.
//
// Each line of cases/*.txt is the body of an async arrow function. After "? ", a plugin may throw a NotSupportedError instead.
import { readdirSync, readFileSync } from "node:fs";
import { evaluate } from "./evaluate.js";
import { generated } from "./generated.js";
import { generatedCrypto } from "./generated-crypto.js";
import { generatedIntl } from "./generated-intl.js";

const folder = new URL("cases/", import.meta.url);
const locales = readFileSync(new URL("handler.js", import.meta.url), "utf8").match(/(?<=parley\/intl\/)[\w-]+/g);
const groups = { ...generated, ...generatedIntl(locales), ...generatedCrypto };
for (const file of readdirSync(folder)) {
  groups[file.replace(".txt", "")] = readFileSync(new URL(file, folder), "utf8").split("\n");
}
for (const [name, lines] of Object.entries(groups)) {
  groups[name] = [];
  for (const line of lines.filter((text) => text && !text.startsWith("//"))) {
    const source = line.replace(/^\? /, "");
    groups[name].push({ source, optional: source !== line, want: await evaluate(source, process.argv[2]) });
  }
}
console.log(JSON.stringify(groups));
