/**
 * Gives each host its own globals, within one realm. Its modules get an overlay of the real global object as
 * `globalThis`. But V8 looks up a bare name, such as `foo`, on the real global object. So while programs run, that
 * lookup is redirected to the overlay of the current host:
 * - A name that the real object lacks reaches a proxy in its prototype chain (`missingNames`).
 * - A name that it has becomes an accessor as soon as any host assigns it (`divert`).
 */
import { tryReadFile } from '../../../base/attempt.ts';
import { stackHere, isCalledByStrictCode } from '../../../base/stack.ts';
import { type Host, currentHost, perHost } from '../../guard/host.ts';
import { type Key, createOverlay, isRegisteredSymbol } from './overlay.ts';
import { afterLastProgram } from './patches.ts';
import { outsideHost } from './resolve.ts';

type Global = typeof globalThis;

/** The enumerable globals of Node.js. Any other was set by code that the harness has loaded, such as the target. */
const NODE_GLOBALS = new Set([
  ...['Immediate', 'Interval', 'Timeout'].flatMap((timer) => [`set${timer}`, `clear${timer}`]),
  ...'global queueMicrotask structuredClone atob btoa performance fetch navigator crypto'.split(' '),
  'localStorage',
  'sessionStorage',
]);

/** The accessors that `divert` installs use these names themselves. */
const NEVER_DIVERTED = new Set(['globalThis', 'Object', 'Reflect', 'Symbol']);

/** The hosts that run a program. The harness's host uses the real globals. */
const programHosts = new WeakSet<Host>();
/** The original values of the diverted names. Present only while programs run. */
let realProperties: object | undefined;

export const getHostGlobal = perHost((host): Global => {
  const global = createOverlay(globalThis, {
    isHidden: isSetByHarness,
    read: (key): unknown =>
      Reflect.get(realProperties && key in realProperties ? realProperties : globalThis, key, globalThis),
    onChange(key) {
      if (programHosts.has(host) && typeof key === 'string') divert(key);
    },
  });
  return Object.assign(global, { global, globalThis: global });
});

/** From now on, the host's code finds its own globals by their bare names too. */
export function isolateGlobals(host: Host, given: object): Global {
  if (realProperties === undefined) interceptNames();
  if (programHosts.has(host)) return getHostGlobal(host);
  const global = Object.assign(getHostGlobal(host), given, { Reflect: copyReflect() });
  programHosts.add(host);
  return global;
}

/** If the harness has loaded reflect-metadata, the real `Reflect` has a registry that would keep every host alive. */
function copyReflect(): object {
  const properties = Object.entries(Object.getOwnPropertyDescriptors(Reflect));
  const standard = properties.filter(([name]) => !/metadata|decorate/i.test(name));
  return Object.defineProperties({}, Object.fromEntries(standard));
}

function isSetByHarness(key: Key): boolean {
  if (typeof key === 'symbol') return isRegisteredSymbol(key);
  return Object.prototype.propertyIsEnumerable.call(globalThis, key) && !NODE_GLOBALS.has(key);
}

function findCurrentGlobal(): Global | undefined {
  const host = currentHost();
  return host !== undefined && programHosts.has(host) ? getHostGlobal(host) : undefined;
}

function interceptNames(): void {
  realProperties = Object.create(null) as object;
  const prototype = Reflect.getPrototypeOf(globalThis) ?? {};
  Reflect.setPrototypeOf(prototype, missingNames);
  // The harness's globals are hidden from programs, except for functions: a target in a test file calls `describe`.
  for (const key of Object.keys(globalThis))
    if (isSetByHarness(key) && typeof Reflect.getOwnPropertyDescriptor(globalThis, key)?.value !== 'function')
      divert(key);
  afterLastProgram(() => {
    Reflect.setPrototypeOf(prototype, Object.prototype);
    realProperties = undefined;
  });
}

const missingNames = new Proxy(
  {},
  {
    has: (plain, key) => key in (findCurrentGlobal() ?? plain),
    get: (plain, key): unknown => Reflect.get(findCurrentGlobal() ?? plain, key),
    set: function set(plain, key, value, receiver): boolean {
      const hostGlobal = receiver === globalThis ? findCurrentGlobal() : undefined;
      if (hostGlobal === undefined) return Reflect.set(plain, key, value, receiver);
      // In strict code, assigning an undeclared name throws. V8 skips that check when it meets a proxy.
      const isUndeclared = typeof key === 'string' && !(key in hostGlobal);
      if (isUndeclared && isCalledByStrictCode(set) && isBareAssignment(key))
        throw new ReferenceError(`${key} is not defined`);
      return Reflect.set(hostGlobal, key, value);
    },
  },
);

/** Whether the running assignment is `name = …`, and not `root.name = …`. Only the source tells. */
function isBareAssignment(name: string): boolean {
  const { file = '', line = 0 } = stackHere().find((frame) => frame.file !== import.meta.filename) ?? {};
  const lines = outsideHost(() => tryReadFile(file)).split('\n');
  const words = lines.at(line - 1)?.split(/[^\p{ID_Continue}$.'"]+/u);
  return words?.includes(name) === true;
}

function divert(key: string): void {
  const real = realProperties;
  if (real === undefined || key in real || NEVER_DIVERTED.has(key) || !Object.hasOwn(globalThis, key)) return;
  // Node's lazy properties redefine themselves when they are first read.
  outsideHost((): unknown => Reflect.get(globalThis, key));
  const original = Reflect.getOwnPropertyDescriptor(globalThis, key);
  if (original?.configurable !== true) return;
  Reflect.defineProperty(real, key, original);
  const get = (): unknown => {
    const hostGlobal = findCurrentGlobal();
    return hostGlobal === undefined ? Reflect.get(real, key, globalThis) : Reflect.get(hostGlobal, key);
  };
  Reflect.defineProperty(globalThis, key, {
    get,
    set(value) {
      Reflect.set(findCurrentGlobal() ?? real, key, value);
    },
  });
  afterLastProgram(() => {
    if (Reflect.getOwnPropertyDescriptor(globalThis, key)?.get === get)
      Reflect.defineProperty(globalThis, key, Reflect.getOwnPropertyDescriptor(real, key) ?? original);
  });
}
