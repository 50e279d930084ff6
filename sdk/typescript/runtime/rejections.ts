/** Rejected promises without a handler. They are judged when the attempt ends, because an await may come late. */
export const unhandled = new Map<Promise<unknown>, unknown>();

/** Those that got a handler after a workflow had taken them out of unhandled. */
export const handledLate = new WeakSet<Promise<unknown>>();

export function trackRejection(promise: Promise<unknown>, reason: unknown, handled: number): void {
  if (!handled) unhandled.set(promise, reason);
  else if (!unhandled.delete(promise)) handledLate.add(promise);
}
