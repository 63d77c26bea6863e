/** Helpers for reads whose failure only means that there is no value, such as parsing a line that is not JSON. */
import { readFileSync } from 'node:fs';
import type { Json } from './json.ts';

/** Undefined if `read` throws. */
export function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

export function tryParseJson(text: string): Json | undefined {
  return attempt(() => JSON.parse(text) as Json);
}

/** Empty if the file cannot be read. */
export function tryReadFile(path: string): string {
  return attempt(() => readFileSync(path, 'utf8')) ?? '';
}
