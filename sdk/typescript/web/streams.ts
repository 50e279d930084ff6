import { ReadableStreamDefaultReader as DefaultReader, ReadableStream } from "web-streams-polyfill";
import { acceptStandIns, standsFor } from "../runtime/standins";

export * from "web-streams-polyfill";
export { TextDecoderStream, TextEncoderStream } from "./textstreams";

acceptStandIns(ReadableStream, "ReadableStream");

export const ReadableStreamDefaultReader = new Proxy(DefaultReader, {
  construct: (Class, args, Subclass) => (standsFor(args[0], "ReadableStream") ? args[0].getReader() : Reflect.construct(Class, args, Subclass)),
});
DefaultReader.prototype.constructor = ReadableStreamDefaultReader;
