/**
 * Gives each host its own global object, within one realm. Its modules get an overlay of the real one as `globalThis`.
 */
import { type Host, perHost } from '../../guard/host.ts';

type Key = string | symbol;

/** The enumerable globals of Node.js. Any other was set by code that the harness has loaded, such as the target. */
const ENUMERABLE =
  /^(global|(set|clear)(Immediate|Interval|Timeout)|queueMicrotask|structuredClone|atob|btoa|performance|fetch|navigator|crypto|(local|session)Storage)$/;

interface OverlayOptions {
  readonly isHidden?: (key: Key) => boolean;
  readonly onChange?: (key: Key) => void;
}

/** An object that reads like the real one, and keeps all changes to itself. */
export function createOverlay<T extends object>(
  real: T,
  { isHidden = isMark, onChange }: OverlayOptions = {},
): T {
  const changed = new Set<Key>();
  const isReal = (key: Key): boolean => !changed.has(key) && Object.hasOwn(real, key) && !isHidden(key);
  const describe = (own: T, key: Key): PropertyDescriptor | undefined => {
    if (!isReal(key)) return Reflect.getOwnPropertyDescriptor(own, key);
    const found = { ...Reflect.getOwnPropertyDescriptor(real, key), configurable: true };
    if ('value' in found) return found;
    // Node's accessors would change the real object, and some accept no other receiver.
    const set = (value: unknown): boolean => Reflect.defineProperty(overlay, key, { value, writable: true });
    return { ...found, get: () => Reflect.get(real, key), set };
  };
  const copy = (own: T, key: Key): T => {
    if (isReal(key)) Reflect.defineProperty(own, key, describe(own, key) ?? {});
    changed.add(key);
    return own;
  };
  const report = (key: Key, isDone: boolean): boolean => {
    onChange?.(key);
    return isDone;
  };
  const prototype = real === globalThis ? Object.prototype : Reflect.getPrototypeOf(real);
  const overlay: T = new Proxy(Object.create(prototype) as T, {
    get: (own, key, receiver) => (isReal(key) ? Reflect.get(real, key) : Reflect.get(own, key, receiver)),
    has: (own, key) => isReal(key) || key in own,
    ownKeys: (own) => [...Reflect.ownKeys(real).filter(isReal), ...Reflect.ownKeys(own)],
    getOwnPropertyDescriptor: describe,
    set: (own, key, value, receiver) =>
      Reflect.set(receiver === overlay ? copy(own, key) : own, key, value, receiver),
    defineProperty: (own, key, given) => report(key, Reflect.defineProperty(copy(own, key), key, given)),
    deleteProperty: (own, key) => report(key, Reflect.deleteProperty(copy(own, key), key)),
  });
  return overlay;
}

/** Packages leave registered symbols to find their other copies, which here would be those of the harness. */
function isMark(key: Key): boolean {
  return typeof key === 'symbol' && Symbol.keyFor(key) !== undefined;
}

function isForeign(key: Key): boolean {
  if (typeof key === 'symbol') return isMark(key);
  return Object.prototype.propertyIsEnumerable.call(globalThis, key) && !ENUMERABLE.test(key);
}

export const getGlobal = perHost((): typeof globalThis => {
  const global = createOverlay(globalThis, { isHidden: isForeign });
  return Object.assign(global, { global, globalThis: global });
});

export function isolateGlobals(host: Host, given: object): typeof globalThis {
  const names = Object.getOwnPropertyNames(Reflect).filter((name) => !/metadata|decorate/i.test(name));
  const reflect = Object.fromEntries(names.map((name) => [name, Reflect.get(Reflect, name)]));
  return Object.assign(getGlobal(host), given, { Reflect: reflect });
}
