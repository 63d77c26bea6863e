/** Node.js has one Web Storage for the whole process, through which hosts and runs would see each other. */
import { perHost } from '../guard/host.ts';
import { refuse, replaceValue } from './replace.ts';

/** As in a real `Storage`, each item is also a property, unless a method has its name. */
function createStorage(): object {
  const items = Object.create(null) as Partial<Record<PropertyKey, string>>;
  const methods = {
    get length() {
      return Object.keys(items).length;
    },
    key: (index: number) => Object.keys(items)[index] ?? null,
    getItem: (key: string) => items[key] ?? null,
    setItem: (key: string, value: unknown) => void (items[key] = String(value)),
    removeItem: (key: string) => void Reflect.deleteProperty(items, key),
    clear: () => Object.keys(items).forEach(methods.removeItem),
  };
  return new Proxy(items, {
    get: (_, key): unknown => Reflect.get(key in methods ? methods : items, key),
    set: (_, key, value) => Reflect.set(items, key, String(value)),
    ownKeys: () => Object.keys(items).filter((key) => !(key in methods)),
  });
}

export function replaceStorage(): void {
  // `localStorage` is enumerable only if Node.js was given a file for it. Otherwise it is undefined.
  const names = Object.keys(globalThis);
  if (names.includes('sessionStorage')) replaceValue(globalThis, 'sessionStorage', perHost(createStorage));
  if (names.includes('localStorage'))
    replaceValue(globalThis, 'localStorage', (host) => refuse(host, 'localStorage', 'that is a real file'));
}
