/** Lets a host change the global object or a built-in module, as graceful-fs does, without anybody else seeing it. */

export type Key = string | symbol;

interface OverlayOptions {
  readonly isHidden?: (key: Key) => boolean;
  readonly read?: (key: Key) => unknown;
  readonly onChange?: (key: Key) => void;
}

/** An object that reads like the real one, and keeps all changes to itself. */
export function createOverlay<T extends object>(
  real: T,
  { isHidden = isMark, read = (key) => Reflect.get(real, key), onChange }: OverlayOptions = {},
): T {
  const changed = new Set<Key>();
  const isReal = (key: Key): boolean => !changed.has(key) && Object.hasOwn(real, key) && !isHidden(key);
  const describe = (own: T, key: Key): PropertyDescriptor | undefined => {
    if (!isReal(key)) return Reflect.getOwnPropertyDescriptor(own, key);
    const found = { ...Reflect.getOwnPropertyDescriptor(real, key), configurable: true };
    if ('value' in found) return found;
    // Node's accessors would change the real object, and some accept no other receiver.
    const set = (value: unknown): boolean => Reflect.defineProperty(overlay, key, { value, writable: true });
    return { ...found, get: () => read(key), set };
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
  // The prototype of the real global object leads back here (globals.ts).
  const prototype = real === globalThis ? Object.prototype : Reflect.getPrototypeOf(real);
  const overlay: T = new Proxy(Object.create(prototype) as T, {
    get: (own, key, receiver) => (isReal(key) ? read(key) : Reflect.get(own, key, receiver)),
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
export function isMark(key: Key): boolean {
  return typeof key === 'symbol' && Symbol.keyFor(key) !== undefined;
}
