// A web stream that ends and fails with a Node stream, and destroys it when it is cancelled.
import stream from "readable-stream/lib/stream.js";

type NodeStream = InstanceType<typeof stream.Readable>;

/** The caller moves the chunks with `enqueue`, which returns whether there is room for more. */
export function linkedWebStream(source: NodeStream, pull: () => void, strategy?: QueuingStrategy) {
  let isCancelled = false;
  let controller: ReadableStreamDefaultController;

  function start(given: ReadableStreamDefaultController): void {
    controller = given;
    stream.finished(source, { writable: false }, (error: unknown) => {
      if (error) controller.error(error);
      else if (!isCancelled) controller.close();
    });
  }

  function cancel(reason: unknown): void {
    isCancelled = true;
    source.destroy(reason);
  }

  function enqueue(chunk: unknown): boolean {
    if (!isCancelled) controller.enqueue(chunk);
    return (controller.desiredSize ?? 0) > 0;
  }

  return { web: new ReadableStream({ start, pull, cancel }, strategy), enqueue };
}
