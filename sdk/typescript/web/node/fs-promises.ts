import * as promises from "../fs/promises";
import { withAbsent } from "./absent";

export * from "../fs/promises";

export default withAbsent("fs", { ...promises }, "its other calls");
