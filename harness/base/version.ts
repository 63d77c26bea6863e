/**
 * Reads the version from package.json, so that it is defined in one place.
 */
import { existsSync, readFileSync } from 'node:fs';

export function version(): string {
  // The file is one level above the sources, and two levels above the build in dist/.
  const candidates = ['../../package.json', '../../../package.json'].map(
    (path) => new URL(path, import.meta.url),
  );
  const file = candidates.find((candidate) => existsSync(candidate));
  if (file === undefined) return 'unknown';
  return (JSON.parse(readFileSync(file, 'utf8')) as { readonly version: string }).version;
}
