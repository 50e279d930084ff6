// Builds dist as ES modules, and dist/cjs as CommonJS for loaders that cannot require those, such as Jest's.
// It checks no types, since parley init runs it for each new project: npm run check does.
import { execFileSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";

const compiler = "node_modules/typescript/bin/tsc";
const compile = (...flags) => execFileSync(process.execPath, [compiler, "-p", ".", "--noCheck", ...flags], { stdio: "inherit" });

rmSync("dist", { recursive: true, force: true });
compile();
compile("--outDir", "dist/cjs", "--module", "commonjs", "--verbatimModuleSyntax", "false");
writeFileSync("dist/cjs/package.json", '{ "type": "commonjs" }\n');
