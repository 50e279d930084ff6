import pino from "pino";

export default () => {
  const lines = [];
  const options = { redact: ["card"], base: null, timestamp: false };
  pino(options, { write: (line) => lines.push(line) }).child({ order: 7 }).info({ card: "4242" }, "paid %d", 5);
  pino(options).info({ card: "4242" }, "logged");
  return lines;
};
