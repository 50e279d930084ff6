// Usage: node expected.js CASE API. Its last line is the case's result on Node.
const { default: run } = await import(`./cases/${process.argv[2]}.js`);
process.stdout.write(`\n${JSON.stringify(await run(process.argv[3]))}`);
