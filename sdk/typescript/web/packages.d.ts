// Polyfills that come without usable types.
declare module "@ungap/structured-clone";
declare module "core-js-pure/*";

declare module "event-target-shim" {
  export const Event: typeof globalThis.Event;
  export const EventTarget: typeof globalThis.EventTarget;
}
