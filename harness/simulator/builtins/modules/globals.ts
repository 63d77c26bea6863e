/**
 * Gives each host its own globals, within one realm. Its modules get an overlay of the real global object as
 * `globalThis`. But V8 looks up a bare name on the real one, so while programs run, that leads to the overlay too:
 * - A name that the real one lacks reaches a proxy among its prototypes.
 * - A name that it has becomes an accessor, once a host has a value of its own.
 */
import { tryReadFile } from '../../../base/attempt.ts';
import { stackHere, isCalledByStrictCode } from '../../../base/stack.ts';
import { type Host, currentHost, perHost } from '../../guard/host.ts';
import { type Key, createOverlay, isMark } from './overlay.ts';
import { afterLastProgram } from './patches.ts';
import { outsideHost } from './resolve.ts';

type Global = typeof globalThis;

/** The enumerable globals of Node.js. Any other was set by code that the harness has loaded, such as the target. */
const ENUMERABLE = new Set([
  ...['Immediate', 'Interval', 'Timeout'].flatMap((timer) => [`set${timer}`, `clear${timer}`]),
  ...'global queueMicrotask structuredClone atob btoa performance fetch navigator crypto'.split(' '),
  'localStorage',
  'sessionStorage',
]);

/** The accessors need these themselves. */
const NEVER_DIVERTED = new Set(['globalThis', 'Object', 'Reflect', 'Symbol']);

/** The hosts that run a program. The harness's host uses the real globals. */
const programs = new WeakSet<Host>();
/** The real properties behind the accessors. */
let diverted: object | undefined;

export const getGlobal = perHost((host): Global => {
  const global = createOverlay(globalThis, {
    isHidden: isForeign,
    read: (key): unknown => Reflect.get(diverted && key in diverted ? diverted : globalThis, key, globalThis),
    onChange(key) {
      if (programs.has(host) && typeof key === 'string') divert(key);
    },
  });
  return Object.assign(global, { global, globalThis: global });
});

/** From now on, the host's code finds its own globals by their bare names too. */
export function isolateGlobals(host: Host, given: object): Global {
  if (diverted === undefined) interceptNames();
  if (programs.has(host)) return getGlobal(host);
  const global = Object.assign(getGlobal(host), given, { Reflect: copyReflect() });
  programs.add(host);
  return global;
}

/** If the harness has loaded reflect-metadata, the real `Reflect` has a registry that would keep every host alive. */
function copyReflect(): object {
  const all = Object.entries(Object.getOwnPropertyDescriptors(Reflect));
  const standard = all.filter(([name]) => !/metadata|decorate/i.test(name));
  return Object.defineProperties({}, Object.fromEntries(standard));
}

function isForeign(key: Key): boolean {
  if (typeof key === 'symbol') return isMark(key);
  return Object.prototype.propertyIsEnumerable.call(globalThis, key) && !ENUMERABLE.has(key);
}

function findOwnGlobal(): Global | undefined {
  const host = currentHost();
  return host !== undefined && programs.has(host) ? getGlobal(host) : undefined;
}

function interceptNames(): void {
  diverted = Object.create(null) as object;
  const prototype = Reflect.getPrototypeOf(globalThis) ?? {};
  Reflect.setPrototypeOf(prototype, missingNames);
  // A test runner's functions stay, since a target may be defined in a test file.
  for (const key of Object.keys(globalThis))
    if (isForeign(key) && typeof Reflect.getOwnPropertyDescriptor(globalThis, key)?.value !== 'function')
      divert(key);
  afterLastProgram(() => {
    Reflect.setPrototypeOf(prototype, Object.prototype);
    diverted = undefined;
  });
}

const missingNames = new Proxy(
  {},
  {
    has: (plain, key) => key in (findOwnGlobal() ?? plain),
    get: (plain, key): unknown => Reflect.get(findOwnGlobal() ?? plain, key),
    set: function set(plain, key, value, receiver): boolean {
      const own = receiver === globalThis ? findOwnGlobal() : undefined;
      if (own === undefined) return Reflect.set(plain, key, value, receiver);
      // V8 leaves out this check when it meets a proxy, and that would hide a bug.
      if (typeof key === 'string' && !(key in own) && isCalledByStrictCode(set) && isWrittenBare(key))
        throw new ReferenceError(`${key} is not defined`);
      return Reflect.set(own, key, value);
    },
  },
);

/** Whether the running assignment is `name = …`, and not `root.name = …`. Only the source tells. */
function isWrittenBare(name: string): boolean {
  const { file = '', line = 0 } = stackHere().find((frame) => frame.file !== import.meta.filename) ?? {};
  const lines = outsideHost(() => tryReadFile(file)).split('\n');
  const words = lines.at(line - 1)?.split(/[^\p{ID_Continue}$.'"]+/u);
  return words?.includes(name) === true;
}

function divert(key: string): void {
  const real = diverted;
  if (real === undefined || key in real || NEVER_DIVERTED.has(key) || !Object.hasOwn(globalThis, key)) return;
  // Node's lazy properties redefine themselves when they are first read.
  outsideHost((): unknown => Reflect.get(globalThis, key));
  const original = Reflect.getOwnPropertyDescriptor(globalThis, key);
  if (original?.configurable !== true) return;
  Reflect.defineProperty(real, key, original);
  const get = (): unknown => {
    const own = findOwnGlobal();
    return own === undefined ? Reflect.get(real, key, globalThis) : Reflect.get(own, key);
  };
  Reflect.defineProperty(globalThis, key, {
    get,
    set(value) {
      Reflect.set(findOwnGlobal() ?? real, key, value);
    },
  });
  afterLastProgram(() => {
    if (Reflect.getOwnPropertyDescriptor(globalThis, key)?.get === get)
      Reflect.defineProperty(globalThis, key, Reflect.getOwnPropertyDescriptor(real, key) ?? original);
  });
}
