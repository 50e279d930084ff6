import { withAbsent } from "./absent";

export const isatty = () => false;

export default withAbsent("tty", { isatty });
