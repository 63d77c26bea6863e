/** Opens a file for the time of one synchronous call. */
import { closeSync, openSync } from 'node:fs';

export function withFile<T>(path: string, flags: string, use: (descriptor: number) => T): T {
  const descriptor = openSync(path, flags);
  try {
    return use(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
