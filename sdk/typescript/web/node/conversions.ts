// fromWeb and toWeb, which the package of Node's streams lacks.
import stream from "readable-stream/lib/stream.js";

const { Duplex, Readable, Writable } = stream;

type NodeStream = InstanceType<typeof Duplex>;
type Done = (error?: unknown) => void;

function fromWeb(Type: typeof Duplex, reader: ReadableStreamDefaultReader | undefined, writer: WritableStreamDefaultWriter | undefined, options?: object): NodeStream {
  const fail = (error: unknown) => void made.destroy(error);
  const made = new Type({
    ...options,
    read: () => void reader?.read().then(({ done, value }) => made.push(done ? null : value)).catch(fail),
    write: (chunk: unknown, _: string, done: Done) => void writer?.write(chunk).then(() => done(), done),
    final: (done: Done) => void writer?.close().then(() => done(), done),
    destroy: (error: unknown, done: Done) => void Promise.allSettled([reader?.cancel(error), writer?.abort(error)]).then(() => done(error)),
  });
  writer?.closed.catch(fail);
  return made;
}

Readable.fromWeb = (web: ReadableStream, options?: object) => fromWeb(Readable, web.getReader(), undefined, options);
Writable.fromWeb = (web: WritableStream, options?: object) => fromWeb(Writable, undefined, web.getWriter(), options);
Duplex.fromWeb = ({ readable, writable }: TransformStream, options?: object) => fromWeb(Duplex, readable.getReader(), writable.getWriter(), options);

Readable.toWeb = (source: NodeStream, options?: { strategy?: QueuingStrategy }) => {
  let isCancelled = false;

  function start(controller: ReadableStreamDefaultController): void {
    stream.finished(source, { writable: false }, (error: unknown) => {
      if (error) controller.error(error);
      else if (!isCancelled) controller.close();
    });
    source.pause().on("data", (chunk: unknown) => {
      if (!isCancelled) controller.enqueue(chunk instanceof Uint8Array && !source.readableObjectMode ? new Uint8Array(chunk) : chunk);
      if ((controller.desiredSize ?? 0) <= 0) source.pause();
    });
  }

  function cancel(reason: unknown): void {
    isCancelled = true;
    source.destroy(reason);
  }

  return new ReadableStream({ start, pull: () => void source.resume(), cancel }, options?.strategy);
};

const settled = (start: (done: Done) => void) => new Promise<void>((resolve, reject) => start((error) => (error ? reject(error) : resolve())));

Writable.toWeb = (sink: NodeStream) =>
  new WritableStream({
    start: (controller) => void sink.on("error", (error: unknown) => controller.error(error)),
    write: (chunk) => settled((done) => sink.write(chunk, done)),
    close: () => settled((done) => sink.end(done)),
    abort: (reason) => void sink.destroy(reason),
  });

Duplex.toWeb = (both: NodeStream) => ({ readable: Readable.toWeb(both), writable: Writable.toWeb(both) });
