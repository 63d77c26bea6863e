/** Lets a host change the global object or a built-in module, as graceful-fs does, without anybody else seeing it. */

export type Key = string | symbol;

interface OverlayOptions {
  readonly isHidden?: (key: Key) => boolean;
  readonly read?: (key: Key) => unknown;
  readonly onChange?: (key: Key) => void;
}

/**
 * Creates a copy-on-write view. A property comes from `real` until it is changed, and from then on from the proxy's
 * target, `own`.
 */
export function createOverlay<T extends object>(
  real: T,
  { isHidden = isRegisteredSymbol, read = (key) => Reflect.get(real, key), onChange }: OverlayOptions = {},
): T {
  const changed = new Set<Key>();
  const isInherited = (key: Key): boolean => !changed.has(key) && Object.hasOwn(real, key) && !isHidden(key);
  const describe = (own: T, key: Key): PropertyDescriptor | undefined => {
    if (!isInherited(key)) return Reflect.getOwnPropertyDescriptor(own, key);
    const found = { ...Reflect.getOwnPropertyDescriptor(real, key), configurable: true };
    if ('value' in found) return found;
    // Node's accessors would change the real object, and some accept no other receiver.
    const set = (value: unknown): boolean => Reflect.defineProperty(overlay, key, { value, writable: true });
    return { ...found, get: () => read(key), set };
  };
  const copyOnWrite = (own: T, key: Key): T => {
    if (isInherited(key)) Reflect.defineProperty(own, key, describe(own, key) ?? {});
    changed.add(key);
    return own;
  };
  const notifyChange = (key: Key, isDone: boolean): boolean => {
    onChange?.(key);
    return isDone;
  };
  // The prototype of the real global object leads back here (globals.ts).
  const prototype = real === globalThis ? Object.prototype : Reflect.getPrototypeOf(real);
  const overlay: T = new Proxy(Object.create(prototype) as T, {
    get: (own, key, receiver) => (isInherited(key) ? read(key) : Reflect.get(own, key, receiver)),
    has: (own, key) => isInherited(key) || key in own,
    ownKeys: (own) => [...Reflect.ownKeys(real).filter(isInherited), ...Reflect.ownKeys(own)],
    getOwnPropertyDescriptor: describe,
    set: (own, key, value, receiver) =>
      Reflect.set(receiver === overlay ? copyOnWrite(own, key) : own, key, value, receiver),
    defineProperty: (own, key, given) =>
      notifyChange(key, Reflect.defineProperty(copyOnWrite(own, key), key, given)),
    deleteProperty: (own, key) => notifyChange(key, Reflect.deleteProperty(copyOnWrite(own, key), key)),
  });
  return overlay;
}

/** Packages use `Symbol.for` to find other copies of themselves. A host must not find the harness's copies. */
export function isRegisteredSymbol(key: Key): boolean {
  return typeof key === 'symbol' && Symbol.keyFor(key) !== undefined;
}
