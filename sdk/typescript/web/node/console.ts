import { withAbsent } from "./absent";

export const { debug, error, info, log, trace, warn } = console;

export default withAbsent("console", console, "console.log");
