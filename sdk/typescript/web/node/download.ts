// On Node, HTTP clients return a body as a Node stream. Their builds for browsers return a web stream, and code may have been written for either.
import { Readable } from "./stream";

/** Gives a web stream the members of a Node stream too. Whichever reads first locks it. */
export default function withNodeMembers(body: unknown): unknown {
  if (!(body instanceof ReadableStream) || Reflect.get(body, "pipe")) return body;
  let reader: ReadableStreamDefaultReader | undefined;
  const locked = () => {
    reader ??= body.getReader();
    return reader;
  };
  const stream = Readable.fromWeb({ getReader: () => ({ read: () => locked().read(), cancel: async (reason: unknown) => locked().cancel(reason) }) });
  const members = new Proxy(Object.create(Object.getPrototypeOf(body)), {
    get(web, name, self) {
      if (name in web) return Reflect.get(web, name, self);
      return typeof stream[name] === "function" ? stream[name].bind(stream) : stream[name];
    },
  });
  return Object.setPrototypeOf(body, members);
}
