import { onlyInPlugin } from "./outside.js";

export const pool = onlyInPlugin("SQL");
