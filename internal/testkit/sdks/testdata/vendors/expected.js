// Usage: node expected.js ARGUMENT. Prints the result of each function on Node.
import * as verbs from "./verbs.js";

const results = {};
for (const [name, verb] of Object.entries(verbs)) results[name] = JSON.stringify(await verb(JSON.parse(process.argv[2])));
console.log(JSON.stringify(results));
