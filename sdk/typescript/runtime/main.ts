// Starts the plugin and runs its attempts. build/adapter.wat calls the hooks at the end.
import "./generators";
import type * as declared from "parley";
import * as api from "./api";
import { asyncGeneratorPrototype, disguiseRewrittenFunctions } from "./asyncfunctions";
import { currentAttempt, endAttempt } from "./attempt";
import { extractBody } from "./body";
import { replaceBuiltins, replacePerformance } from "./builtins";
import * as claims from "./claims";
import { carryScopes, currentScope, runAsyncInScope, within } from "./context";
import { exchange } from "./exchange";
import { assumeHeapIsLive, collectGarbage } from "./garbage";
import { defineLazily, installGlobals } from "./globals";
import { host, PART_PLUGIN } from "./host";
import { isStray, leftovers, runOverdue } from "./leftovers";
import { hasHadEvents } from "./loop";
import { COMMIT, crash, outcomeOf, ROLLBACK } from "./outcome";
import { helper, readLocaleData } from "./parts";
import { runAsync, trackPromises } from "./promises";
import { trackRejection, unhandled } from "./rejections";
import { isOnTimeline, makeGlobalsReplayable } from "./replayable";
import { type Ending, settle } from "./settle";
import { closeSpan, openSpan } from "./spans";
import { framesOf, placeInPackage, placeOf } from "./stack";
import { tellStack } from "./stopped";
import { asIO, deferIfEarly, nextTick } from "./ticks";
import { discardIfUnfit, endWork, noteDeadPromise } from "./unfinished";
import { storeResult, Unit } from "./unit";
import { startReading } from "./upload";

interface Plugin {
  default?: declared.Handler;
  batch?: declared.BatchHandler;
}

let plugin: Plugin = {};

const { addressOf, compute_read, compute_run, config, isProxy, memoryPages, packList, readPart, transcode, wasi } = host;

const { metric_record, span_attribute, span_event, span_get, span_link, span_set } = host;

const bridge = {
  api: api satisfies Omit<typeof declared, "HostError" | "SqlError">,
  host: { addressOf, compute_read, compute_run, config, isProxy, memoryPages, packList, readPart, transcode, wasi },
  claims,
  ticks: { asIO, deferIfEarly, isOnTimeline, nextTick },
  defineLazily,
  isStray,
  makeGlobalsReplayable,
  trackPromises,
  runAsync,
  carryScopes,
  runAsyncInScope,
  asyncGeneratorPrototype,
  disguiseRewrittenFunctions,
  /** For web/http. */
  exchange,
  extractBody,
  startReading,
  /** For web/opentelemetry. */
  telemetry: {
    host: { metric_record, packList, span_attribute, span_event, span_get, span_link, span_set },
    closeSpan,
    currentAttempt,
    currentScope,
    framesOf,
    openSpan,
    within,
  },
  helper,
  readLocaleData,
  /** For web/preload.ts. */
  deferredToStart: [] as (() => void)[],
  /** By Node module; see usedMembers in build/modules.mjs. */
  usedMembers: {} as Record<string, string[] | undefined>,
  register(exported: Plugin) {
    plugin = exported;
  },
};

export type Bridge = typeof bridge;

function cleanUp(): void {
  endAttempt();
  if (unhandled.size > 0) unhandled.clear();
}

/**
 * Runs at build time, as the top level of every runtime file does. Such code cannot call the host, and must leave each Map and Set empty,
 * because an instance changes the seed of their hashes.
 */
function prepare(): void {
  Error.stackTraceLimit = 30; // enough to get from inside a package to the handler
  installGlobals();
  replaceBuiltins();
  Reflect.set(globalThis, Symbol.for("parley"), bridge);
}

/** The summary of an error prefers the plugin's own line, which at the start may be a mere import. */
function packagePrefix(thrown: unknown): string {
  const place = thrown instanceof Error && placeInPackage(thrown);
  return place && place !== placeOf(thrown) ? `${place}: ` : "";
}

function start(): void {
  for (const run of bridge.deferredToStart.splice(0)) run();
  replacePerformance();
  const ending = settle((async () => host.evaluatePart(PART_PLUGIN))());
  if (ending.state === "rejected") crash(packagePrefix(ending.reason), ending.reason);
  if (ending.state === "stuck") refuseToStart("a top-level await never settles");
  if ((typeof plugin.default === "function") === (typeof plugin.batch === "function")) {
    refuseToStart("the plugin must export either a default function or a function named batch; for several handlers, export default byType({ ... })");
  }
  endWork(false);
  cleanUp();
  assumeHeapIsLive();
}

function refuseToStart(text: string): never {
  host.fail(text);
  return host.trap();
}

async function dispatch(unit: Unit): Promise<void> {
  if (plugin.batch) return storeResult(await plugin.batch(unit));
  const count = unit.messages.length;
  for (let i = 0; i < count; i++) storeResult(await plugin.default?.(unit.messages[i], unit));
  if (count > 1) void unit.messages[count - 1].sequenceNumber; // shows the host that the loop has not stopped short
}

function resultOf(ending: Ending): number {
  if (ending.state === "rejected") return outcomeOf(ending.reason);
  if (unhandled.size > 0) return outcomeOf(unhandled.values().next().value, "unhandled promise rejection: ");
  if (ending.state === "fulfilled") return COMMIT;
  host.fail("the handler's promise never settles: no timer or fetch is left that could resolve it");
  return ROLLBACK;
}

function handle(): number {
  collectGarbage();
  if (leftovers.length > 0) runOverdue();
  const unit = new Unit();
  const ending = settle(dispatch(unit), unit);
  if (ending.state === "stuck") noteDeadPromise();
  if (hasHadEvents) endWork(ending.state === "fulfilled");
  discardIfUnfit(ending.state !== "fulfilled" || unhandled.size > 0);
  const result = resultOf(ending);
  cleanUp();
  return result;
}

prepare();

export const hooks = [start, handle, trackRejection, tellStack];
