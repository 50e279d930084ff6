// Gives a Node stream the members of a ReadableStream.
import { STANDS_FOR } from "../../runtime/standins";
import { finished } from "../node/stream";
import type { NodeStream } from "./streams";

/** Unlike Readable.toWeb, it takes only what a reader asks for. After releaseLock, the rest can be read in Node's ways too. */
function viewOf(source: NodeStream): ReadableStream {
  let isCancelled = false;
  const hold = () => {
    source.readableFlowing = null; // after pause, a new listener would not make it flow
  };
  const hasOtherReader = () => source.listenerCount("data") > 1 || source.listenerCount("readable") > 0;

  function start(controller: ReadableStreamDefaultController): void {
    source.on("data", (chunk: unknown) => {
      if (isCancelled || (!view.locked && hasOtherReader())) return;
      hold();
      if (view.locked) controller.enqueue(chunk instanceof Uint8Array ? new Uint8Array(chunk) : chunk);
      else source.unshift(chunk); // its reader left while it waited
    });
    hold();
    finished(source, { writable: false }, (error: unknown) => {
      if (error) controller.error(error);
      else if (!isCancelled) controller.close();
    });
  }

  function cancel(reason: unknown): void {
    isCancelled = true;
    source.destroy(reason);
  }

  const view: ReadableStream = new ReadableStream({ start, pull: () => void source.resume(), cancel }, { highWaterMark: 0 });
  return view;
}

const webStreams = new WeakMap<NodeStream, ReadableStream>();

function webStreamOf(stream: NodeStream): ReadableStream {
  return webStreams.get(stream) ?? (webStreams.set(stream, viewOf(stream)).get(stream) as ReadableStream);
}

const WEB_METHODS = Object.fromEntries(
  ["cancel", "getReader", "pipeThrough", "pipeTo", "tee", "values"].map((name) => [
    name,
    function (this: NodeStream, ...args: unknown[]) {
      return Reflect.get(webStreamOf(this), name).apply(webStreamOf(this), args);
    },
  ]),
);

const WEB_PROPERTIES = {
  [STANDS_FOR]: { value: "ReadableStream" },
  locked: {
    get(this: NodeStream) {
      return webStreams.get(this)?.locked ?? false;
    },
  },
};

export function addWebView(stream: NodeStream): void {
  Object.assign(Object.defineProperties(stream, WEB_PROPERTIES), WEB_METHODS);
}
