/**
 * Confines what programs change in the objects that all code of a realm must share, such as `BigInt.prototype.toJSON`
 * and `Error.prepareStackTrace`.
 *
 * A node's changes are put in place for its events, and taken back after each. Comparing all built-in objects that
 * often would be too slow, so this covers the properties that its source assigns by name or that it defines. Any other
 * change lasts until the last program has ended.
 */
import { EventEmitter } from 'node:events';
import { isBuiltin } from 'node:module';
import { runInNewContext } from 'node:vm';
import { type Culprit, culpritNow, watchCulprit } from '../../guard/blame.ts';
import { type Host, currentHost, perHost } from '../../guard/host.ts';

export type Property = readonly [holder: object, key: PropertyKey];
/** Undefined for an absent property. */
type State = PropertyDescriptor | undefined;

const { defineProperty, getOwnPropertyDescriptor: describe } = Reflect;
/** `Error.stackTraceLimit =`, `http.Server.prototype.emit =`, and the like. */
const ASSIGNMENT =
  /\b(?:(\w+)\.)?([A-Z]\w+)(\.prototype)?(?:\.([\w$]+)|\[['"]([\w$]+)['"]\]) ?(?:\?\?|\|\|)?=(?!=)/g;

/** `Promise = require('bluebird')`. */
const BARE_ASSIGNMENT = /(?:^|[;)])[ \t]*(\w+) = /gm;

/** In a snapshot, marks a property that is not restored. */
const KEPT: State = {};

/** The watched objects, as they were before any program ran. */
const snapshots = new Map<object, Map<PropertyKey, State>>();
const living = new Set<Patches>();
const byCulprit = new WeakMap<Culprit, Patches>();
const undos: (() => void)[] = [];
let active: Patches | undefined;
let sharedGlobals: Map<string, unknown> | undefined;

function listSharedGlobals(): ReadonlyMap<string, unknown> {
  if (sharedGlobals !== undefined) return sharedGlobals;
  const standard = runInNewContext('Object.getOwnPropertyNames(globalThis)') as string[];
  const names = [
    ...standard.filter((name) => /^[A-Z]/.test(name)),
    'Buffer',
    'URL',
    'EventTarget',
    'AbortSignal',
  ];
  sharedGlobals = new Map(names.map((name) => [name, Reflect.get(globalThis, name)]));
  return sharedGlobals.set('EventEmitter', EventEmitter);
}

/** The built-in properties that the code seems to assign. One too many only costs time. */
export function findAssigned(text: string): Property[] {
  const names = [...text.matchAll(BARE_ASSIGNMENT)].map((match) => match[1]);
  const globals = names
    .filter((name) => Object.hasOwn(globalThis, name))
    .map((name): Property => [globalThis, name]);
  const members = [...text.matchAll(ASSIGNMENT)].flatMap((match): Property[] => {
    const [module = '', name = '', prototype = '', key = match[5]]: (string | undefined)[] = match.slice(1);
    const isOfModule = isBuiltin(module) && module !== 'domain';
    const owner = isOfModule
      ? readData(process.getBuiltinModule(module), name)
      : listSharedGlobals().get(name);
    const holder = prototype === '' ? owner : readData(owner, 'prototype');
    return isObject(holder) && !text.includes(`function ${name}(`) ? [[holder, key]] : [];
  });
  return [...globals, ...members];
}

/** The changes of one host. Create it in an event of that host. */
export class Patches {
  /** `other` is the state that is not in place. */
  readonly #properties: { readonly holder: object; readonly key: PropertyKey; other: State }[] = [];

  constructor(host: Host) {
    if (living.size === 0) startWatching();
    living.add(this);
    const culprit = culpritNow();
    if (culprit !== undefined) byCulprit.set(culprit, this);
    activate(this);
    host.cleanups.add(() => {
      if (active === this) activate(undefined);
      if (culprit !== undefined && byCulprit.get(culprit) === this) byCulprit.delete(culprit);
      if (living.delete(this) && living.size === 0) for (const undo of undos.splice(0).reverse()) undo();
    });
  }

  /** Call it before the host changes these properties. */
  expect(properties: readonly Property[]): void {
    for (const [holder, key] of properties)
      if (!this.#properties.some((one) => one.holder === holder && one.key === key))
        this.#properties.push({ holder, key, other: describe(holder, key) });
  }

  swap(): void {
    for (const property of this.#properties) {
      const state = describe(property.holder, property.key);
      if (isSame(state, property.other)) continue;
      // An accessor of the global object tells the hosts apart by itself (globals.ts).
      if (property.holder !== globalThis || state?.get === undefined)
        put(property.holder, property.key, property.other);
      property.other = state;
    }
  }
}

export const getPatches = perHost((host) => new Patches(host));

export function afterLastProgram(undo: () => void): void {
  undos.push(undo);
}

/** Watches the classes of a built-in module. */
export function watchMembers(module: unknown): void {
  if (!isObject(module) || living.size === 0 || snapshots.has(module)) return;
  watch(module);
  for (const name of Object.keys(module)) if (/^[A-Z]/.test(name)) watch(readData(module, name));
}

function activate(patches: Patches | undefined): void {
  if (patches === active) return;
  active?.swap();
  active = patches;
  active?.swap();
}

function startWatching(): void {
  const { defaultMaxListeners } = EventEmitter;
  for (const value of listSharedGlobals().values()) watch(value);
  watchCulprit((culprit) => activate(culprit && byCulprit.get(culprit)));
  // The snapshots bring the real ones back.
  Object.assign(Object, DEFINERS);
  Reflect.defineProperty = (holder, key, given) =>
    defineProperty(holder, key, makeReversible(holder, key, given));
  afterLastProgram(() => {
    watchCulprit(undefined);
    for (const [holder, snapshot] of snapshots) restore(holder, snapshot);
    snapshots.clear();
    EventEmitter.defaultMaxListeners = defaultMaxListeners;
  });
}

const real = { defineProperty: Object.defineProperty, defineProperties: Object.defineProperties };
const DEFINERS = {
  defineProperty: (holder: object, key: PropertyKey, given: PropertyDescriptor): object =>
    real.defineProperty(holder, key, makeReversible(holder, key, given)),
  defineProperties(holder: object, given: PropertyDescriptorMap): object {
    if (!snapshots.has(holder)) return real.defineProperties(holder, given);
    for (const key of Reflect.ownKeys(given)) DEFINERS.defineProperty(holder, key, given[key]);
    return holder;
  },
};

/** A property is permanent by default, and the next start would fail to define it again. */
function makeReversible(holder: object, key: PropertyKey, given: PropertyDescriptor): PropertyDescriptor {
  const snapshot = snapshots.get(holder);
  if (snapshot === undefined) return given;
  if (active === undefined || currentHost() === undefined) {
    // The simulator's own replacements must outlast the programs.
    snapshot.set(key, KEPT);
    return given;
  }
  active.expect([[holder, key]]);
  // The harness has loaded the same code, whose definition must then do.
  return describe(holder, key)?.configurable === false ? {} : { ...given, configurable: true };
}

function watch(value: unknown): void {
  if (!isObject(value) || snapshots.has(value)) return;
  snapshots.set(value, new Map(Reflect.ownKeys(value).map((key) => [key, describe(value, key)])));
  watch(readData(value, 'prototype'));
}

function restore(holder: object, snapshot: ReadonlyMap<PropertyKey, State>): void {
  const reset = (key: PropertyKey, before: State): void => {
    // Node's lazy properties replace their getters.
    if (before !== KEPT && before?.get === undefined && !isSame(before, describe(holder, key)))
      put(holder, key, before);
  };
  for (const [key, before] of snapshot) reset(key, before);
  for (const key of Reflect.ownKeys(holder)) if (!snapshot.has(key)) reset(key, undefined);
}

function put(holder: object, key: PropertyKey, state: State): void {
  if (state === undefined) Reflect.deleteProperty(holder, key);
  else defineProperty(holder, key, state);
}

function isSame(a: State, b: State): boolean {
  return a === undefined || b === undefined ? a === b : Object.is(a.value, b.value) && a.get === b.get;
}

/** Calls no getter, since Node's would load more modules. */
function readData(holder: unknown, key: string): unknown {
  return isObject(holder) ? describe(holder, key)?.value : undefined;
}

function isObject(value: unknown): value is object {
  return typeof value === 'function' || (typeof value === 'object' && value !== null);
}
