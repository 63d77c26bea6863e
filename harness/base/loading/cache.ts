/**
 * A disk cache for compiled and bundled code. It is inside the compile cache of Node.js, and follows its settings.
 * Errors are ignored, so a full or read-only disk only costs time.
 */

// An `import` would load all that these modules offer, which takes several milliseconds.
const { readFileSync, renameSync, statSync, writeFileSync } = process.getBuiltinModule('node:fs');
const { getCompileCacheDir } = process.getBuiltinModule('node:module');

const built = new Map<string, Buffer>();

/** Undefined if there is no such file, or `parse` throws. */
export function readCached<T>(name: string, parse: (bytes: Buffer) => T): T | undefined {
  return tryWithCacheFile(name, (file) => parse(readFileSync(file)));
}

/** Other processes see the whole file or none. Other users cannot read it, because it may hold a user's code. */
export function writeCached(name: string, content: string | Buffer): void {
  tryWithCacheFile(name, (file) => {
    writeFileSync(`${file}.${process.pid}`, content, { flag: 'wx', flush: true, mode: 0o600 });
    renameSync(`${file}.${process.pid}`, file);
  });
}

/** Builds something once for each value of `inputs`. Other processes get it from the cache. */
export function buildOnce(inputs: unknown, build: () => Buffer): Buffer {
  const name = `built-${digest(inputs)}`;
  let bytes = built.get(name) ?? readCached(name, (cached) => cached);
  if (bytes === undefined) {
    bytes = build();
    writeCached(name, bytes);
  }
  built.set(name, bytes);
  return bytes;
}

interface Derived<T> {
  readonly value: T;
  /** The files that it was made from, each with the time of its last change. */
  readonly sources: readonly (readonly [file: string, changedMs: number | undefined])[];
}

/** A JSON value that is valid until one of the files changes from which it was made. */
export function createDerivedCache<T>(key: unknown): {
  read(): T | undefined;
  write(value: T, files: readonly string[]): T;
} {
  const name = `derived-${digest(key)}`;
  const readChangedMs = (file: string): number | undefined =>
    statSync(file, { throwIfNoEntry: false })?.ctimeMs;
  return {
    read: () =>
      readCached(name, (bytes) => {
        const { value, sources } = JSON.parse(String(bytes)) as Derived<T>;
        return sources.every(([file, changedMs]) => readChangedMs(file) === changedMs) ? value : undefined;
      }),
    write(value, files) {
      writeCached(name, JSON.stringify({ value, sources: files.map((file) => [file, readChangedMs(file)]) }));
      return value;
    },
  };
}

function digest(value: unknown): string {
  return process.getBuiltinModule('node:crypto').hash('sha1', JSON.stringify(value));
}

function tryWithCacheFile<T>(name: string, use: (file: string) => T): T | undefined {
  const directory = getCompileCacheDir();
  try {
    return directory === undefined ? undefined : use(`${directory}/splitbrain-${name}`);
  } catch {
    return undefined;
  }
}
