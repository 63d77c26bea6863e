/**
 * Keeps hosts from seeing each other's *patches*: changes to objects that the whole realm shares, such as
 * `BigInt.prototype.toJSON` or `Error.prepareStackTrace`.
 *
 * A node's patches are swapped in for each of its events, and swapped out afterwards. Comparing all built-in objects
 * that often would be too slow. So only those properties are swapped that the node's source assigns by name, or passes
 * to `defineProperty`. Any other patch lasts until the last program has ended, when snapshots restore everything.
 */
import { EventEmitter } from 'node:events';
import { isBuiltin } from 'node:module';
import { runInNewContext } from 'node:vm';
import { type EventOwner, currentOwner, onOwnerChange } from '../../guard/blame.ts';
import { type Host, currentHost, perHost } from '../../guard/host.ts';

export type Property = readonly [holder: object, key: PropertyKey];
/** Undefined for an absent property. */
type Descriptor = PropertyDescriptor | undefined;
type Groups = (string | undefined)[];

const { defineProperty, getOwnPropertyDescriptor: getDescriptor } = Reflect;
/** `Error.stackTraceLimit =`, `http.Server.prototype.emit =`, and the like. */
const ASSIGNMENT =
  /\b(?:(\w+)\.)?([A-Z]\w+)(\.prototype)?(?:\.([\w$]+)|\[['"]([\w$]+)['"]\]) ?(?:\?\?|\|\|)?=(?!=)/g;

/** `Promise = require('bluebird')`. */
const BARE_ASSIGNMENT = /(?:^|[;)])[ \t]*(\w+) = /gm;

const SHARED_NODE_CLASSES = ['Buffer', 'URL', 'EventTarget', 'AbortSignal'];

/** In a snapshot, marks a property that is not restored. */
const NOT_RESTORED: Descriptor = {};

/** The watched objects, as they were before any program ran. */
const snapshots = new Map<object, Map<PropertyKey, Descriptor>>();
const livePatches = new Set<Patches>();
const patchesByOwner = new WeakMap<EventOwner, Patches>();
const finalCleanups: (() => void)[] = [];
let activePatches: Patches | undefined;
let sharedGlobals: Map<string, unknown> | undefined;

function listSharedGlobals(): ReadonlyMap<string, unknown> {
  if (sharedGlobals !== undefined) return sharedGlobals;
  const standard = runInNewContext('Object.getOwnPropertyNames(globalThis)') as string[];
  const names = [...standard.filter((name) => /^[A-Z]/.test(name)), ...SHARED_NODE_CLASSES];
  sharedGlobals = new Map(names.map((name) => [name, Reflect.get(globalThis, name)]));
  return sharedGlobals.set('EventEmitter', EventEmitter);
}

/** Guesses which built-in properties the code assigns. A false match only costs time. */
export function findAssignedProperties(text: string): Property[] {
  const names = [...text.matchAll(BARE_ASSIGNMENT)].map((match) => match[1]);
  const globals = names
    .filter((name) => Object.hasOwn(globalThis, name))
    .map((name): Property => [globalThis, name]);
  const members = [...text.matchAll(ASSIGNMENT)].flatMap((match): Property[] => {
    const [, module = '', name = '', prototype = '', dottedKey = '', quotedKey = ''] = match as Groups;
    // Loading `node:domain` would change every EventEmitter.
    const isOfModule = isBuiltin(module) && module !== 'domain';
    const owner = isOfModule
      ? readData(process.getBuiltinModule(module), name)
      : listSharedGlobals().get(name);
    const holder = prototype === '' ? owner : readData(owner, 'prototype');
    // A file that declares a function of this name assigns to that function, and not to the built-in.
    return isObject(holder) && !text.includes(`function ${name}(`) ? [[holder, dottedKey || quotedKey]] : [];
  });
  return [...globals, ...members];
}

/** The changes of one host. Create it in an event of that host. */
export class Patches {
  /** `swappedOut` is the original while the host's patch is in place, and the patch otherwise. */
  readonly #properties: { readonly holder: object; readonly key: PropertyKey; swappedOut: Descriptor }[] = [];

  constructor(host: Host) {
    if (livePatches.size === 0) startWatching();
    livePatches.add(this);
    const owner = currentOwner();
    if (owner !== undefined) patchesByOwner.set(owner, this);
    activate(this);
    host.cleanups.add(() => {
      if (activePatches === this) activate(undefined);
      if (owner !== undefined && patchesByOwner.get(owner) === this) patchesByOwner.delete(owner);
      const wasLast = livePatches.delete(this) && livePatches.size === 0;
      if (wasLast) for (const cleanup of finalCleanups.splice(0).reverse()) cleanup();
    });
  }

  /** Call it before the host changes these properties. */
  expect(properties: readonly Property[]): void {
    for (const [holder, key] of properties)
      if (!this.#properties.some((known) => known.holder === holder && known.key === key))
        this.#properties.push({ holder, key, swappedOut: getDescriptor(holder, key) });
  }

  swap(): void {
    for (const property of this.#properties) {
      const state = getDescriptor(property.holder, property.key);
      if (isSame(state, property.swappedOut)) continue;
      // An accessor of the global object tells the hosts apart by itself (globals.ts).
      if (property.holder !== globalThis || state?.get === undefined)
        setDescriptor(property.holder, property.key, property.swappedOut);
      property.swappedOut = state;
    }
  }
}

export const getPatches = perHost((host) => new Patches(host));

export function afterLastProgram(cleanup: () => void): void {
  finalCleanups.push(cleanup);
}

export function watchMembers(module: unknown): void {
  if (!isObject(module) || livePatches.size === 0 || snapshots.has(module)) return;
  takeSnapshot(module);
  for (const name of Object.keys(module)) if (/^[A-Z]/.test(name)) takeSnapshot(readData(module, name));
}

function activate(patches: Patches | undefined): void {
  if (patches === activePatches) return;
  activePatches?.swap();
  activePatches = patches;
  activePatches?.swap();
}

function startWatching(): void {
  const { defaultMaxListeners } = EventEmitter;
  for (const value of listSharedGlobals().values()) takeSnapshot(value);
  onOwnerChange((owner) => activate(owner && patchesByOwner.get(owner)));
  // Restoring the snapshots also restores these three functions.
  Object.assign(Object, REVERSIBLE_DEFINERS);
  Reflect.defineProperty = (holder, key, given) =>
    defineProperty(holder, key, makeReversible(holder, key, given));
  afterLastProgram(() => {
    onOwnerChange(undefined);
    for (const [holder, snapshot] of snapshots) restore(holder, snapshot);
    snapshots.clear();
    EventEmitter.defaultMaxListeners = defaultMaxListeners;
  });
}

const real = { defineProperty: Object.defineProperty, defineProperties: Object.defineProperties };
const REVERSIBLE_DEFINERS = {
  defineProperty: (holder: object, key: PropertyKey, given: PropertyDescriptor): object =>
    real.defineProperty(holder, key, makeReversible(holder, key, given)),
  defineProperties(holder: object, given: PropertyDescriptorMap): object {
    if (!snapshots.has(holder)) return real.defineProperties(holder, given);
    for (const key of Reflect.ownKeys(given)) REVERSIBLE_DEFINERS.defineProperty(holder, key, given[key]);
    return holder;
  },
};

/** Makes a patch configurable. Otherwise it could not be swapped out, and the next start could not define it again. */
function makeReversible(holder: object, key: PropertyKey, given: PropertyDescriptor): PropertyDescriptor {
  const snapshot = snapshots.get(holder);
  if (snapshot === undefined) return given;
  if (activePatches === undefined || currentHost() === undefined) {
    // The simulator's own replacements must outlast the programs.
    snapshot.set(key, NOT_RESTORED);
    return given;
  }
  activePatches.expect([[holder, key]]);
  // If the harness has loaded the same package, the property is permanent already, and an empty change succeeds.
  return getDescriptor(holder, key)?.configurable === false ? {} : { ...given, configurable: true };
}

function takeSnapshot(value: unknown): void {
  if (!isObject(value) || snapshots.has(value)) return;
  snapshots.set(value, new Map(Reflect.ownKeys(value).map((key) => [key, getDescriptor(value, key)])));
  takeSnapshot(readData(value, 'prototype'));
}

function restore(holder: object, snapshot: ReadonlyMap<PropertyKey, Descriptor>): void {
  const reset = (key: PropertyKey, before: Descriptor): void => {
    // A getter is not restored, because Node's lazy properties replace their own getters on first use.
    if (before !== NOT_RESTORED && before?.get === undefined && !isSame(before, getDescriptor(holder, key)))
      setDescriptor(holder, key, before);
  };
  for (const [key, before] of snapshot) reset(key, before);
  for (const key of Reflect.ownKeys(holder)) if (!snapshot.has(key)) reset(key, undefined);
}

function setDescriptor(holder: object, key: PropertyKey, state: Descriptor): void {
  if (state === undefined) Reflect.deleteProperty(holder, key);
  else defineProperty(holder, key, state);
}

function isSame(a: Descriptor, b: Descriptor): boolean {
  return a === undefined || b === undefined ? a === b : Object.is(a.value, b.value) && a.get === b.get;
}

/** Calls no getter, since Node's would load more modules. */
function readData(holder: unknown, key: string): unknown {
  return isObject(holder) ? getDescriptor(holder, key)?.value : undefined;
}

function isObject(value: unknown): value is object {
  return typeof value === 'function' || (typeof value === 'object' && value !== null);
}
