export * from "./clients.js";
export * from "./dates.js";
export * from "./documents.js";
