// The rule for values that JSON would empty or change beyond use.
import { hasLibraryGetters, type SourceMapper } from "./libraries.js";

/** By class. JSON keeps nothing useful of these, even if they have properties. */
const remedies: Record<string, string | undefined> = {
  Map: "convert it with Object.fromEntries",
  Set: "convert it to an array",
  Error: "throw it, or use its message",
  Promise: "await it first",
  Response: "use its status, or await its json() or text()",
  Request: "use its url",
  Headers: "convert it with Object.fromEntries",
  URLSearchParams: "convert it to a string",
  FormData: "convert it with Object.fromEntries",
  RegExp: "use its source",
  ArrayBuffer: "encode bytes as base64",
  Blob: "await its text()",
  File: "await its text()",
  ReadableStream: "read it first",
};

export interface Loss {
  what: string;
  remedy: string;
  path: string;
}

const loss = (what: string, remedy: string): Loss => ({ what, remedy, path: "" });
const withArticle = (name: string) => `${/^[AEIO]/.test(name) ? "an" : "a"} ${name}`;

function lossOfInstance(value: object, prototype: object): Loss | undefined {
  const tag = value instanceof Error ? "Error" : Object.prototype.toString.call(value).slice("[object ".length, -1);
  const remedy = remedies[ArrayBuffer.isView(value) ? "ArrayBuffer" : tag];
  if (remedy) return loss(withArticle(tag), remedy);
  if (Object.keys(value).length > 0 || ["Number", "String", "Boolean"].includes(tag)) return undefined;
  const isPlain = tag === "Object" && (Object.getPrototypeOf(prototype) === null || Reflect.ownKeys(prototype).length <= 1);
  if (isPlain) return undefined;
  return loss(withArticle(value.constructor?.name || tag), "it has no public properties, so copy its data into an object or an array");
}

/** For the values of jobs and workflows, whose reader expects the value itself and not its JSON. */
export interface Strictness {
  /** Names the value in a warning, such as `step "charge"`. */
  subject: string;
  mapSources?: SourceMapper;
}

export const isBoxed = (value: unknown) => value instanceof Number || value instanceof String || value instanceof Boolean;

const isData = ({ get, value }: PropertyDescriptor) => get !== undefined || (value !== undefined && typeof value !== "function");
const isScalar = (value: unknown) => typeof value === "string" || typeof value === "boolean" || Number.isFinite(value);
const pathOf = (key: string | number) => (typeof key === "number" ? `[${key}]` : `.${key}`);
const aFunction = "a value of type function";

const maxWarnings = 1000;
const warned = new Set<string>();

/** Steps whose names differ only by a number share one warning. */
export function warnOfChange(subject: string, change: string, path = ""): void {
  const key = subject.replace(/\d+/g, "") + change;
  if (warned.has(key) || warned.size >= maxWarnings) return;
  warned.add(key);
  console.warn("%s", `parley: ${subject}: ${change}${path && ` (at value${path})`}`);
}

/** One walk through a value that is about to become JSON. */
export class Inspection {
  /** The first part that JSON cannot hold. */
  readonly loss: Loss | undefined;
  /** By instance, its private properties that hold functions, such as the parsers of node-postgres. Like methods, they are left out. */
  machinery: Map<unknown, string[]> | undefined;

  private readonly ancestors: object[] = [];
  private readonly keys: (string | number)[] = [];
  private changes: Map<string, string> | undefined;

  constructor(
    value: unknown,
    private readonly strictness?: Strictness,
  ) {
    this.loss = this.findLoss(value);
    if (!this.loss && strictness) for (const [change, path] of this.changes ?? []) warnOfChange(strictness.subject, change, path);
  }

  /** An object with toJSON, such as a Date, chooses its own form. */
  private findLoss(original: unknown): Loss | undefined {
    const convertible = original as { toJSON?: (key: string) => unknown } | null | undefined;
    const value = typeof convertible?.toJSON === "function" ? convertible.toJSON("") : original;
    if (typeof value === "number") return Number.isFinite(value) ? undefined : loss(String(value), "use null or a string");
    if (typeof value === "function" || typeof value === "symbol") return loss(`a value of type ${typeof value}`, "use null for none");
    if (typeof value !== "object") return undefined;
    if (value === null) return original instanceof Date ? loss("Invalid Date", "use null or a string") : undefined;
    if (this.ancestors.includes(original as object)) return loss("a circular reference", "leave it out");

    const prototype = Object.getPrototypeOf(value);
    const isInstance = prototype !== Object.prototype && prototype !== null && !Array.isArray(value);
    const isShapeChecked = this.strictness && value === original;
    this.ancestors.push(original as object);
    if (isShapeChecked && Array.isArray(value)) this.noteNamedProperties(value);
    const found =
      (isInstance ? lossOfInstance(value, prototype) : undefined) ??
      (isShapeChecked && isInstance ? this.lossOfInherited(value, prototype) : undefined) ??
      (Array.isArray(value) ? this.lossOfItems(value) : this.lossOfMembers(value, isInstance));
    this.ancestors.pop();
    return found;
  }

  private lossAt(key: string | number, member: unknown): Loss | undefined {
    this.keys.push(key);
    const found = this.findLoss(member);
    this.keys.pop();
    return found && { ...found, path: pathOf(key) + found.path };
  }

  private lossOfItems(items: unknown[]): Loss | undefined {
    for (let i = 0; i < items.length; i++) {
      const found = isScalar(items[i]) ? undefined : this.lossAt(i, items[i]);
      if (found) return found;
    }
    return undefined;
  }

  private lossOfMembers(value: object, isInstance: boolean): Loss | undefined {
    const keys = Object.keys(value);
    for (let i = 0; i < keys.length; i++) {
      const key = keys[i] as string;
      const member = (value as Record<string, unknown>)[key];
      if (isScalar(member)) continue;
      const isMethodBesideData = typeof member === "function" && Object.values(value).some((other) => typeof other !== "function");
      const found = isMethodBesideData ? undefined : this.lossAt(key, member);
      if (!found) continue;
      const isMachinery = isInstance && key.startsWith("_") && found.what === aFunction && keys.some((other) => !other.startsWith("_"));
      if (!isMachinery) return found;
      this.machinery ??= new Map();
      this.machinery.set(value, [...(this.machinery.get(value) ?? []), key]);
    }
    return undefined;
  }

  /** Data that a reader of the instance sees, and that JSON would leave out. It is an error where the application can add a toJSON. */
  private lossOfInherited(value: object, prototype: object): Loss | undefined {
    if (isBoxed(value)) return void this.noteChange("a boxed primitive arrives as its valueOf()");
    for (let from = prototype; Object.getPrototypeOf(from) !== null; from = Object.getPrototypeOf(from)) {
      for (const [key, member] of Object.entries(Object.getOwnPropertyDescriptors(from))) {
        if (!isData(member) || !(member.get || member.enumerable) || Object.hasOwn(value, key)) continue;
        const what = `the ${member.get ? "getter" : "inherited property"} ${key}`;
        const isClassConstant = !member.get && Object.hasOwn(from, "constructor");
        if (!isClassConstant && !hasLibraryGetters(from, this.strictness?.mapSources)) {
          return loss(what, "copy the data into a plain object, or add a toJSON method");
        }
        if (!key.startsWith("_")) this.noteChange(`${what} arrives as undefined; if you read it, copy it into a plain object`);
      }
    }
    return undefined;
  }

  /** Such as the count of postgres.js, or the groups of a match. */
  private noteNamedProperties(array: unknown[]): void {
    const own = Object.getOwnPropertyNames(array);
    const named = own.slice(own.lastIndexOf("length") + 1).filter((key) => {
      const member = Object.getOwnPropertyDescriptor(array, key) ?? {};
      return isData(member) && (member.enumerable || !member.get); // a plugin's results have hidden getters that only warn
    });
    // Array.prototype is itself an array, also that of another realm.
    for (let from = Object.getPrototypeOf(array); from && !Array.isArray(from); from = Object.getPrototypeOf(from)) {
      named.push(...Object.getOwnPropertyNames(from).filter((key) => Object.getOwnPropertyDescriptor(from, key)?.get));
    }
    if (named.length > 0)
      this.noteChange(`an array arrives without its properties ${named.join(", ")}; if you read one, return it in an object`);
  }

  private noteChange(change: string): void {
    this.changes ??= new Map();
    if (!this.changes.has(change)) this.changes.set(change, this.keys.map(pathOf).join(""));
  }
}

export function describeLoss({ what, remedy, path }: Loss): string {
  return `${what} cannot be written as JSON; ${remedy}${path ? ` (at value${path})` : ""}`;
}
