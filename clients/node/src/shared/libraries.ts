// Tells a library's classes from the application's, whose author can change them.

/** Replaces the positions of a bundle in a stack trace with those of its sources. */
export type SourceMapper = (stack: string) => string;

const known = new WeakMap<object, boolean>();

/** Only a stack trace has a function's file. So it calls the getter on an object that throws at any access, which also keeps data from it. */
function isGetterInLibrary(getter: () => unknown, mapSources: SourceMapper): boolean {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  try {
    const result = getter.call(proxy);
    if (result instanceof Promise) result.catch(() => {});
    return false;
  } catch (error) {
    const frames = mapSources(String((error as Error | undefined)?.stack)).split("\n");
    const own = frames.findIndex((frame) => frame.includes(isGetterInLibrary.name));
    const ofGetter = frames.slice(0, Math.max(own, 0)).findLast((frame) => /^\s*at .*:\d+\)?$/.test(frame));
    return /\bnode_modules[\\/]|[( ]node:/.test(ofGetter ?? "");
  }
}

export function hasLibraryGetters(prototype: object, mapSources: SourceMapper = String): boolean {
  if (!known.has(prototype)) {
    const members = Object.values(Object.getOwnPropertyDescriptors(prototype));
    known.set(
      prototype,
      members.some(({ get }) => get && isGetterInLibrary(get, mapSources)),
    );
  }
  return known.get(prototype) === true;
}
