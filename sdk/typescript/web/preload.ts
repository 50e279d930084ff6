// Loads polyfills at build time, for build/preload.mjs. While they load they may add to a collection, but not delete from one or call the host.
import { bridge } from "./bridge";
import globals from "./globals.json";

type Collection = { delete(key: unknown): boolean };

/** An instance changes the seed of its hashes. Returns a function that takes out the entries added since, for the instance to add again. */
function watchEntries({ prototype }: { prototype: object }, method: "add" | "set"): () => void {
  const insert = Reflect.get(prototype, method);
  const added: [Collection, unknown, unknown][] = [];
  Reflect.set(prototype, method, function (this: Collection, key: unknown, value: unknown) {
    added.push([this, key, value]);
    return insert.call(this, key, value);
  });
  return () => {
    Reflect.set(prototype, method, insert);
    for (const [collection, key, value] of added) {
      collection.delete(key);
      bridge.deferredToStart.push(insert.bind(collection, key, value));
    }
  };
}

export function preload(polyfills: (keyof typeof globals)[], hasScopes: boolean, areTracked: boolean): void {
  if (hasScopes) bridge.carryScopes();
  if (areTracked) bridge.trackPromises();
  const watches = [watchEntries(Map, "set"), watchEntries(WeakMap, "set"), watchEntries(Set, "add"), watchEntries(WeakSet, "add")];
  for (const name of polyfills) {
    const [lazyGlobal] = globals[name];
    if (lazyGlobal) Reflect.get(globalThis, lazyGlobal);
    else bridge.helper(name as never);
  }
  for (const deferEntries of watches) deferEntries();
}
