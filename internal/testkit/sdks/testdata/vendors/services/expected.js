// Usage: node expected.js CASE API. Its last line is the case's result on Node.
const { default: run } = await import(`./cases/${process.argv[2]}.js`);
const result = JSON.stringify(await run(process.argv[3]));
process.once("beforeExit", () => process.stdout.write(`\n${result}`)); // pino writes its log asynchronously
