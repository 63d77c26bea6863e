/**
 * Files that only save time. They lie in the compile cache of Node.js, so its settings apply to them too. Everything
 * works without them, as on a disk that is full or read-only.
 */

// An `import` would load all that these modules offer, which takes several milliseconds.
const { readFileSync, renameSync, writeFileSync } = process.getBuiltinModule('node:fs');
const { getCompileCacheDir } = process.getBuiltinModule('node:module');

/** Undefined if there is no such file, or `parse` throws. */
export function readCached<T>(name: string, parse: (bytes: Buffer) => T): T | undefined {
  return ifPossible(name, (file) => parse(readFileSync(file)));
}

/** Other processes see the whole file or none. Other users cannot read it, because it may hold a user's code. */
export function writeCached(name: string, content: string | Buffer): void {
  ifPossible(name, (file) => {
    writeFileSync(`${file}.${process.pid}`, content, { flag: 'wx', flush: true, mode: 0o600 });
    renameSync(`${file}.${process.pid}`, file);
  });
}

function ifPossible<T>(name: string, use: (file: string) => T): T | undefined {
  const directory = getCompileCacheDir();
  try {
    return directory === undefined ? undefined : use(`${directory}/splitbrain-${name}`);
  } catch {
    return undefined;
  }
}
