// Keeps an upload from sending only part of a Node stream or a generator. A web stream has a lock for this.

const claimed = new WeakSet<object>();

/** Code that has read a header and then stopped may upload the rest. */
function isBeingRead(body: unknown): boolean {
  const stream = Object(body);
  if (!stream.readableDidRead) return false;
  const isPiped = stream._readableState?.pipes?.length > 0;
  return isPiped || (stream.readableFlowing && stream.listenerCount("data") > 0);
}

export function checkUnread(body: unknown, name: string): void {
  if (Object(body).readableEnded || claimed.has(Object(body))) throw new TypeError(`the stream in ${name} has already been read; make a new one for each try`);
  if (isBeingRead(body)) throw new TypeError(`the stream in ${name} has lost its first bytes to a data listener or a pipe; call pause() on it right after adding that`);
}

export const markRead = (stream: object): void => void claimed.add(stream);

/** For code that iterates over the body, after which a second reader would get nothing, or every other chunk. */
export function claim(body: unknown, name: string): void {
  if (!Object(body).pipe && !Object(body).next) return;
  checkUnread(body, name);
  markRead(body as object);
}
