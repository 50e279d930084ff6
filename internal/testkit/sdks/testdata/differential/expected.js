// Usage: node expected.js API. Writes the cases to scripts.js for the plugin's build, and prints them by group, each with Node's result.
//
// Each line of cases/*.txt is the body of an async arrow function. After "? ", a plugin may throw a NotSupportedError instead. A line that
// ends in " ==> RESULT" has that result in a plugin, whatever Node gives.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { evaluate, scopeOf } from "./evaluate.js";
import { generated } from "./generated.js";
import { generatedCrypto } from "./generated-crypto.js";
import { generatedIntl } from "./generated-intl.js";

const folder = new URL("cases/", import.meta.url);
const locales = readFileSync(new URL("handler.js", import.meta.url), "utf8").match(/(?<=parley\/intl\/)[\w-]+/g);
const groups = { ...generated, ...generatedIntl(locales), ...generatedCrypto };
for (const file of readdirSync(folder)) {
  groups[file.replace(".txt", "")] = readFileSync(new URL(file, folder), "utf8").split("\n");
}
const cases = [];
for (const [name, lines] of Object.entries(groups)) {
  groups[name] = [];
  for (const line of lines.filter((text) => text && !text.startsWith("//"))) {
    const [source, want] = line.replace(/^\? /, "").split(" ==> ");
    cases.push({ index: cases.length, source, want, optional: line.startsWith("? ") });
    groups[name].push(cases.at(-1));
  }
}

const scope = scopeOf(process.argv[2]);
const file = new URL("scripts.js", import.meta.url);
writeFileSync(file, `export default ({ ${Object.keys(scope)} }) => [\n${cases.map(({ source }) => `async () => ${source},\n`).join("")}];`);
const scripts = (await import(file)).default(scope);
for (const each of cases) {
  const watchdog = setTimeout(() => {
    throw new Error(`this case never settles on Node: ${each.source}`);
  }, 60000);
  each.want ??= await evaluate(scripts[each.index]);
  clearTimeout(watchdog);
}
console.log(JSON.stringify(groups));
