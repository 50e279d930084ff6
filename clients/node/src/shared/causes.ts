// Records an error as data, and gives its copy what was recorded.
import { classesOf, lineageOf } from "./classes.js";

/** An error as data, for the workflow that catches it. */
export interface Cause {
  name: string;
  message: string;
  code?: string;
  details?: Record<string, unknown>;
  cause?: Cause;
}

// The host keeps less than this, but cuts only after it has redacted secrets.
const maxCauses = 5;
const maxMessage = 2048;
const maxDetails = 4096;

const notDetails = ["name", "message", "stack", "cause", "constructor", "hasOwnProperty"];

/** HTTP and database libraries attach the whole call to an error under these, with its credentials. */
const withCredentials = ["config", "options", "request", "headers"];

/** Describes a property that is hidden, holds errors, or may be missing from the details. */
type Note = [key: string, isEnumerable: boolean, ...indexesOfErrors: number[]];

const maxNotes = 32;

/** The host drops the largest details of a chain, so one of this size may not arrive. */
const largeDetail = 256;

/** Of the properties that the copy of an error lacks, for when it is passed on. */
const missing = new WeakMap<object, Note[]>();

/** The headers of a response that a catch may need. None of them holds a credential. */
function harmlessHeaders(headers: unknown): [string, unknown][] {
  if (typeof headers !== "object" || headers === null) return [];
  const entries = Object.entries(headers instanceof Headers ? Object.fromEntries(headers) : headers);
  return entries.filter(([name, value]) => typeof value === "string" && /^retry-after|request-?id$|rate-?limit/i.test(name));
}

/** The getters and symbols of an error and its classes. A getter is not called, because a private field may hold a secret. */
function unrecordedKeys(from: object | null): string[] {
  if (!from || from === Error.prototype || from === Object.prototype) return [];
  const keys = Reflect.ownKeys(from).filter((key) => typeof key === "symbol" || Object.getOwnPropertyDescriptor(from, key)?.get);
  return [...keys.map(String).filter((key) => !/^Symbol\((parley|Symbol)\./.test(key)), ...unrecordedKeys(Object.getPrototypeOf(from))];
}

type Stringify = (value: unknown) => string;

/** Records an error that another has in an array, with at most that many characters of details. */
type Nest = (member: Error, room: number) => Cause;

const hasCredentials = (json: string) => /"(?:authorization|cookie|headers)":/i.test(json);

/** What each error of an array may keep. The first with which all fit is taken. */
const roomsOfMembers = [maxDetails, 1024, 384, 128];

/** For the notes and the classes of the error that has the array. */
const roomBesideMembers = 768;

/** If the errors do not fit even with few details, the last one counts the rest. */
function recordMembers(items: unknown[], room: number, stringify: Stringify, nest: Nest): unknown[] {
  let kept: unknown[] = [];
  for (const roomOfMember of roomsOfMembers) {
    kept = [];
    let left = Math.max(room - roomBesideMembers, room / 2);
    for (const item of items) {
      const recorded = item instanceof Error ? nest(item, roomOfMember) : item;
      left -= stringify([recorded]).length;
      if (left < 0) break;
      kept.push(recorded);
    }
    if (kept.length === items.length) return kept;
  }
  return [...kept, { name: "Error", message: `${items.length - kept.length} more errors were not kept` }];
}

function detailsOf(error: object, stringify: Stringify, size: number, nest?: Nest): Record<string, unknown> {
  const details: Record<string, unknown> = {};
  const notes = [...(missing.get(error) ?? [])];
  let room = size;
  const add = (key: string, isEnumerable: boolean) => {
    const note: Note = [key, isEnumerable];
    try {
      let value: unknown = Reflect.get(error, key);
      if (value === undefined || notDetails.includes(key)) return;
      let unscreened: string | undefined;
      if (nest && Array.isArray(value) && value.some((item) => item instanceof Error)) {
        const items: unknown[] = value;
        const members = recordMembers(items, room, stringify, nest);
        for (const [i, member] of members.entries()) if (!Object.is(member, items[i])) note.push(i);
        // Each error has dropped its own credentials, and may have kept harmless headers.
        unscreened = stringify(members.filter((member, i) => Object.is(member, items[i])));
        value = members;
      }
      const text = withCredentials.includes(key) ? undefined : stringify(value);
      if (text && key.length + text.length <= room && !hasCredentials(unscreened ?? text)) {
        details[key] = value;
        room -= key.length + text.length;
        if (isEnumerable && note.length === 2 && text.length < largeDetail) return;
      }
    } catch {
      // One property that is no JSON must not cost the others.
    }
    notes.push(key in details ? note : [key, isEnumerable]);
  };
  for (const key of Object.keys(error)) add(key, true);
  const headers = "headers" in error ? harmlessHeaders(error.headers) : [];
  if (headers.length > 0 && stringify(headers).length <= room) details.headers = Object.fromEntries(headers);
  for (const [key, { enumerable, value }] of Object.entries(Object.getOwnPropertyDescriptors(error))) {
    if (!enumerable && value !== undefined && typeof value !== "function" && !(key in details)) add(key, false);
  }
  for (const key of unrecordedKeys(error)) {
    if (!notDetails.includes(key) && !(key in details) && !notes.some(([noted]) => noted === key)) notes.push([key, true]);
  }
  // A name that every error has already cannot be that of a detail.
  return notes.length > 0 ? Object.assign(details, { hasOwnProperty: notes.slice(0, maxNotes) }) : details;
}

/** The error of Promise.any says nothing by itself. */
export function messageOf(error: { message?: unknown }): string {
  // instanceof would also match a copy, whose message has the reasons already.
  const isAggregate = Object.prototype.isPrototypeOf.call(AggregateError.prototype, error);
  const reasons: unknown[] = isAggregate ? (error as AggregateError).errors.slice(0, maxCauses) : [];
  const texts = reasons.map((reason) => (reason instanceof Error ? reason.message : String(reason)));
  return [messageText(error.message), ...texts].filter(Boolean).join("; ");
}

/** Some libraries put a response's body into message. */
export function messageText(message: unknown): string {
  if (typeof message !== "object" || message === null) return String(message ?? "");
  try {
    return JSON.stringify(message) ?? "";
  } catch {
    return "a message that has no text";
  }
}

/** `stringify` throws for a value that is no JSON. */
export function causeOf(thrown: unknown, stringify: Stringify, build: () => string, depth = maxCauses, room = maxDetails): Cause {
  if (typeof thrown !== "object" || thrown === null) return { name: "Error", message: String(thrown).slice(0, maxMessage) };
  const { name, code, cause } = thrown as Record<string, unknown>;
  const mayBeInherited = thrown instanceof Error && thrown.constructor !== Error && (name === "Error" || name === "Fatal");
  const className = mayBeInherited ? thrown.constructor.name : name;
  const lineage = lineageOf(thrown, build);
  // The low depth keeps a cycle through a long array cheap.
  const nest: Nest = (member, own) => causeOf(member, stringify, build, Math.min(depth - 1, 2), Math.min(own, room));
  const recorded: Cause = {
    name: String(className || "Error"),
    message: messageOf(thrown).slice(0, Math.min(maxMessage, room)),
    // Hosts keep no other member, and no detail can be named constructor.
    details: { ...detailsOf(thrown, stringify, room, depth > 1 ? nest : undefined), ...(lineage && { constructor: lineage }) },
    ...((typeof code === "string" || typeof code === "number") && { code: String(code) }),
    ...(cause !== undefined && cause !== null && depth > 1 && { cause: causeOf(cause, stringify, build, depth - 1, room) }),
  };
  noteDenials(thrown, recorded);
  return recorded;
}

/** Notes that say which copies the error's own class denies: the one in `cause`, and the failure around it, which has another name. */
const deniedCause = "(denied cause)";
const deniedFailure = "(denied failure)";

/**
 * A class with its own Symbol.hasInstance is asked directly, and a replay may not have the class before that. So it is asked here, about
 * trial copies. If it wrongly denies one, the real copy will throw when a class inspects its prototypes.
 */
function noteDenials(thrown: object, recorded: Cause): void {
  const deciders = classesOf(Object.getPrototypeOf(thrown)).filter(
    (of) => Reflect.get(of, Symbol.hasInstance) !== Error[Symbol.hasInstance],
  );
  const findDenier = (name: string) =>
    deciders.find((of) => {
      const copy = Object.assign(new Error(recorded.message), { name });
      restoreDetails(
        copy,
        [recorded],
        () => new Error(),
        () => {},
      );
      try {
        return !(copy instanceof (of as ErrorConstructor));
      } catch {
        return false; // the workflow gets this error too
      }
    });
  for (const [note, name] of Object.entries({ [deniedCause]: recorded.name, [deniedFailure]: "StepFailed" })) {
    if (!findDenier(name)) continue;
    Object.assign(recorded.details as object, { hasOwnProperty: [[note, true], ...notesIn(recorded)] });
    const silent = note === deniedFailure ? findDenier(name) : undefined;
    if (silent) console.warn(`parley: in a workflow, instanceof ${silent.name} is false for this error; test error.cause.name instead`);
  }
}

const notKept = (what: string) =>
  `${what} was not kept when the error was recorded; catch the error inside the step, and return what you need`;

/** The details of another language's error may have anything under the same key. */
function notesIn({ details }: Cause): Note[] {
  const notes: unknown = details?.hasOwnProperty;
  return Array.isArray(notes) ? notes.filter(Array.isArray).map((note) => note as Note) : [];
}

/** A frame of a class's own Symbol.hasInstance, and not of the built-in one. */
const classDecides = /\[Symbol\.hasInstance\] \((?!<anonymous>|native)/;

export const chainOf = (cause: Cause | undefined): Cause[] => (cause ? [cause, ...chainOf(cause.cause)] : []);

/**
 * Gives the copy of an error the code and details of `links`, of which the first takes precedence. Reading a property that was not kept
 * only warns, because code such as `error.response?.status ?? 0` must keep running.
 */
export function restoreDetails(copy: Error, links: Cause[], rebuild: (cause: Cause) => Error, warn: (text: string) => void): void {
  for (const link of links) {
    for (const [key, recorded] of Object.entries<unknown>({ code: link.code, ...link.details })) {
      if (recorded === undefined || key in copy) continue;
      const [, enumerable, ...errors] = notesIn(link).find(([noted]) => noted === key) ?? ([key, true] as Note);
      const value = Array.isArray(recorded) ? recorded.map((item, i) => (errors.includes(i) ? rebuild(item) : item)) : recorded;
      Reflect.defineProperty(copy, key, { value, enumerable, writable: true, configurable: true });
    }
  }
  const [own = [], ...ofCauses] = links.map((link) => notesIn(link).filter(([key]) => !(key in copy)));
  // Only libraries read symbols and hidden properties with an underscore, as a class does in its own Symbol.hasInstance.
  const isInternal = ([key, isEnumerable]: Note) => /^Symbol\(/.test(key) || (!isEnumerable && /^_/.test(key));
  const lacking = [...own, ...ofCauses.flat().filter((note) => !isInternal(note))];
  if (lacking.length === 0) return;
  const denial = copy.name === links[0]?.name ? deniedCause : deniedFailure;
  const isDenied = own.some(([key]) => key === denial);
  missing.set(copy, lacking);
  const get = (target: object, key: string | symbol, receiver: object) => {
    const note = lacking.find(([noted]) => noted === String(key));
    if (!note || key in target) return Reflect.get(target, key, receiver);
    const text = notKept(`the property ${note[0]} of "${links[0]?.name}"`);
    const error = new TypeError(`${text}; in place of instanceof, test the name of the failure's cause`);
    const isForInstanceof = own.includes(note) && error.stack?.includes("[Symbol.hasInstance]");
    if (isForInstanceof || (typeof key === "string" && isInternal(note))) throw error;
    if (typeof key === "string") warn(text);
    return undefined;
  };
  const getPrototypeOf = (target: object) => {
    if (!isDenied) return Reflect.getPrototypeOf(target);
    const error = new TypeError(
      `${notKept(`the prototype of "${links[0]?.name}"`)}; in place of instanceof, test the name of the failure's cause`,
    );
    if (classDecides.test(error.stack ?? "")) throw error;
    return Reflect.getPrototypeOf(target);
  };
  // Unlike getters, a proxy as the prototype is invisible to `in` and to loggers that list the properties.
  Object.setPrototypeOf(copy, new Proxy(Object.create(Object.getPrototypeOf(copy)), { get, getPrototypeOf }));
}

function explainingPrivate(key: string, member: () => unknown): () => unknown {
  return new Proxy(member, {
    apply(target, self, args) {
      try {
        return Reflect.apply(target, self, args);
      } catch (cause) {
        const isPrivate =
          cause instanceof TypeError && /private (member|field|class|method)|Receiver must be|invalid brand/.test(cause.message);
        throw isPrivate ? new TypeError(notKept(`the private field that ${key} reads`), { cause }) : cause;
      }
    },
  });
}

/** Gives the copy of an error the methods and getters of its class, once instanceof has named that class. */
export function restoreMembers(copy: object, prototype: object): void {
  for (let from = prototype; from && from !== Error.prototype; from = Object.getPrototypeOf(from)) {
    for (const [key, member] of Object.entries(Object.getOwnPropertyDescriptors(from))) {
      if (key in copy) continue;
      if (member.get) member.get = explainingPrivate(key, member.get);
      if (typeof member.value === "function") member.value = explainingPrivate(key, member.value);
      Reflect.defineProperty(copy, key, member);
    }
  }
}
