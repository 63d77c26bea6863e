/**
 * Caches password hashes, which are slow on purpose. Salts come from the seed, so the runs that shrinking tries all
 * compute the same hashes. A hash takes no virtual time, so the cache changes no run.
 */
import crypto from 'node:crypto';
import { replace } from './replace.ts';

const ENTRIES_MAX = 1000;
const KEY_BYTES_MAX = 1024;

/** By a digest of the call, oldest first. */
const derivedKeys = new Map<string, Uint8Array>();

export function rememberPasswordHashes(): void {
  for (const name of ['pbkdf2Sync', 'scryptSync', 'argon2Sync'])
    replace(crypto, name, (_, args, self, real) => {
      const parts = args.map(describeArgument);
      if (parts.includes(undefined)) return real.apply(self, args);
      const call = crypto.hash('sha256', `${name}(${parts.join()})`);
      const known = derivedKeys.get(call);
      // The caller may overwrite its key.
      if (known !== undefined) return Buffer.from(known.slice().buffer);
      const key = real.apply(self, args) as Buffer;
      if (key.length <= KEY_BYTES_MAX) derivedKeys.set(call, new Uint8Array(key));
      const [oldest] = derivedKeys.keys();
      if (derivedKeys.size > ENTRIES_MAX) derivedKeys.delete(oldest);
      return key;
    });
}

/** Undefined for anything but plain data, such as a `KeyObject`, whose content is hidden. */
function describeArgument(value: unknown): string | undefined {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'number' || value === undefined) return String(value);
  if (ArrayBuffer.isView(value))
    return `<${Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('hex')}>`;
  if (value === null || Object.getPrototypeOf(value) !== Object.prototype) return undefined;
  const parts = Object.entries(Object.getOwnPropertyDescriptors(value)).flatMap(([name, property]) => [
    JSON.stringify(name),
    'value' in property ? describeArgument(property.value) : undefined,
  ]);
  return parts.includes(undefined) ? undefined : `{${parts.join()}}`;
}
