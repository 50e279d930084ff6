export { ask as default } from "./agent.js";
