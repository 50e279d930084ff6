/** Rejected promises without a handler. They are judged when the attempt ends, because an await may come late. */
export const unhandled = new Map<Promise<unknown>, unknown>();

export function trackRejection(promise: Promise<unknown>, reason: unknown, handled: number): void {
  if (handled) unhandled.delete(promise);
  else unhandled.set(promise, reason);
}
