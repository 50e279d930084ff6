// Which classes an error had, so that instanceof can answer for its copy.

type Class = { name: string; prototype: object };

/** The name that a class gives its errors, or "", and its own name. In place of one that a build made up, it has # and a hash of its source. */
type ClassId = [declared: string, identifier: string];

/** The build that threw an error, and the error's classes from the one below Error to its own. */
export type Lineage = [build: string, ...classes: ClassId[]];

/** Of the errors that come from a journal. */
export const lineages = new WeakMap<object, Lineage | undefined>();

/** `this.name = "X"`, a field `name = "X"`, or what a compiler makes of that. Only a constructor call would show it otherwise. */
const nameAssignment = /(?:\bthis\.name\s*=|[{};\n]\s*name\s*=|\(this,\s*["']name["'],)\s*(["'`])([^"'`$\\]+)\1\s*[;,)}\n]/;

const isBuiltIn = (of: Class) => Reflect.get(globalThis, of.name) === of;
const isMadeUp = ([, identifier]: ClassId) => identifier.startsWith("#");
const isNameless = (id: ClassId) => !id[0] && isMadeUp(id);

function idOf(of: Class): ClassId {
  const source = Function.prototype.toString.call(of);
  const onPrototype: unknown = Object.getOwnPropertyDescriptor(of.prototype, "name")?.value;
  const declared = nameAssignment.exec(source)?.[2] ?? (typeof onPrototype === "string" && onPrototype !== of.name ? onPrototype : "");
  const longestMadeUp = /\s\{/.test(source) ? 2 : 3; // only a large minified bundle runs out of shorter names
  // Bundlers put _ before a class that names itself, and $1 after one whose name is taken.
  if (of.name.length > longestMadeUp && !/\$\d+$/.test(of.name)) return [declared, of.name.replace(/^_/, "")];
  let hash = 0;
  for (let i = 0; i < source.length; i++) hash = (Math.imul(hash, 31) + source.charCodeAt(i)) >>> 0;
  return [declared, `#${of.name}.${hash.toString(36)}`];
}

export function classesOf(prototype: object | null): Class[] {
  if (!prototype || !(prototype instanceof Error)) return [];
  const own = Object.hasOwn(prototype, "constructor") ? [prototype.constructor as Class] : [];
  return [...classesOf(Object.getPrototypeOf(prototype)), ...own];
}

/** Returns nothing if the error's name says it all. */
export function lineageOf(error: object, build: () => string): Lineage | undefined {
  if (lineages.has(error)) return lineages.get(error);
  const classes = classesOf(Object.getPrototypeOf(error));
  return classes.every(isBuiltIn) ? undefined : [build(), ...classes.map(idOf)];
}

/** The details of another language's error may have anything under the same key. */
export function lineageIn(details: object = {}): Lineage | undefined {
  const recorded: unknown = details?.constructor;
  const isId = (id: unknown) => Array.isArray(id) && typeof id[0] === "string" && typeof id[1] === "string";
  return Array.isArray(recorded) && recorded.slice(1).every(isId) ? (recorded as Lineage) : undefined;
}

function isSameClass(a: ClassId, b: ClassId, isSameBuild: boolean): boolean {
  if (isSameBuild && (isMadeUp(a) || isMadeUp(b))) return a[0] === b[0] && a[1] === b[1];
  if (a[0] && b[0]) return a[0] === b[0] && (a[1] === b[1] || isMadeUp(a) || isMadeUp(b));
  return !isNameless(a) && !isNameless(b) && (a[1] === b[1] || (a[0] || a[1]) === (b[0] || b[1]));
}

/** Whether the error that `copy` stands for was an instance of the class. It throws if only a name that a build made up could tell. */
export function wasInstance(copy: Error, of: Class, build: () => string): boolean {
  const [lineage, id] = [lineages.get(copy), idOf(of)];
  let isInDoubt: boolean;
  if (lineage) {
    const [thrownBy, ...classes] = lineage;
    const isSameBuild = thrownBy !== "" && thrownBy === build();
    if (classes.some((each) => isSameClass(each, id, isSameBuild))) return true;
    const peer = classes[classesOf(of.prototype).length - 1];
    isInDoubt = !isSameBuild && peer !== undefined && (isNameless(peer) || (isNameless(id) && !peer[0]));
  } else {
    // An older release or another language has recorded only a name.
    if (id.includes(copy.name) || (copy.name === of.name && !isMadeUp(id))) return true;
    isInDoubt = copy.name.length <= 2 || copy.name === of.name;
  }
  if (!isInDoubt || isBuiltIn(of) || of.prototype === Error.prototype) return false;
  throw new TypeError(
    `instanceof cannot tell whether the error "${copy.name}" of another build is a "${of.name}", because a minifier has renamed a class; ` +
      'set name in each error class, as in name = "CardDeclined", and let the earlier build finish this job or rerun it from the failed step',
  );
}
