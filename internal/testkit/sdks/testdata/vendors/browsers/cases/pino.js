import pino from "pino";

export default function log() {
  const logger = pino({ transport: { target: "pino/file" } });
  logger.info("logged");
  return logger.level;
}
