export * from "web-streams-polyfill";
export { TextDecoderStream, TextEncoderStream } from "./textstreams";
