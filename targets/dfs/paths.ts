/** The rules for paths. Each file has one spelling, so the master can compare paths as strings. */
import { Refusal } from '../../harness/node/program.ts';
import { fits, KEY_BYTES_MAX } from '../lib/sizes.ts';

const PATH = /^(?:\/(?!\.\.?(?:\/|$))[^/\p{Cc}]+)+$/u;

/** The folder of unfinished uploads. It is outside of `/`, so no user can name it. */
export const UPLOADS = 'uploads';

export function filePath(path: string): string {
  if (!fits(path, KEY_BYTES_MAX))
    throw new Refusal(`bad-request: a path must have at most ${KEY_BYTES_MAX} bytes as JSON`);
  if (PATH.test(path)) return path;
  throw new Refusal(
    `bad-request: expected a path like /logs/today, without "." or ".." as a name, got ${JSON.stringify(path)}`,
  );
}

/** Like `filePath`, but drops a trailing slash. The root becomes the empty string. */
export function fileOrFolder(path: string): string {
  return path === '/' ? '' : filePath(path.replace(/\/$/, ''));
}

export function foldersOf(path: string): string[] {
  return Array.from(path.matchAll(/\//g), ({ index }) => path.slice(0, index));
}

// The messages of refusals.

export function missing(path: string): string {
  return path.startsWith(UPLOADS)
    ? 'missing: this upload was never begun, is finished, or has rested too long; begin a new one'
    : `missing: there is no file ${path}`;
}

export function pathIsFolder(path: string): string {
  return `conflict: ${path} is a folder, so it cannot be a file; remove it, or choose another path`;
}

export function ancestorIsFile(folder: string, path: string): string {
  return `conflict: ${folder} is a file, so it cannot hold ${path}; remove it, or choose another path`;
}

export function taken(path: string): string {
  return `exists: there is a file ${path} already; remove it, or choose another path`;
}
