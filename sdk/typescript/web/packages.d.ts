// Polyfills that come without usable types.
declare module "@pkgjs/parseargs";
declare module "buffer/index.js";
declare module "events/events.js";
declare module "path-browserify";
declare module "readable-stream/*";
declare module "string_decoder/*";
declare module "unenv/node/punycode";
declare module "unenv/node/querystring";
declare module "unenv/node/url";
declare module "webidl-conversions";
declare module "whatwg-url*";

declare module "event-target-shim" {
  export const Event: typeof globalThis.Event;
  export const EventTarget: typeof globalThis.EventTarget;
  export function getEventAttributeValue(target: object, type: string): unknown;
  export function setEventAttributeValue(target: object, type: string, listener: unknown): void;
  export function setErrorHandler(handler: (error: unknown) => void): void;
  export function setWarningHandler(handler: () => void): void;
}
