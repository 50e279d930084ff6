// What runtime/main.ts offers to the files that are bundled apart from it.
import type { Bridge } from "../runtime/main";

export const bridge: Bridge = Reflect.get(globalThis, Symbol.for("parley"));

export const { asIO, isOnTimeline, nextTick } = bridge.ticks;
