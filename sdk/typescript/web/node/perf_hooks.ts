import { withAbsent } from "./absent";

export const { performance } = globalThis;

export default withAbsent("perf_hooks", { performance });
