import { ReadableStream } from "web-streams-polyfill";
import { acceptStandIns } from "../runtime/standins";

export * from "web-streams-polyfill";
export { TextDecoderStream, TextEncoderStream } from "./textstreams";

acceptStandIns(ReadableStream, "ReadableStream");
