/**
 * Patches the functions of `node:fs` that change a path, in their callback, synchronous and promise forms. It tells
 * file-writes.ts about the calls of *copies*, which are the tests' requests that the harness sends again for a race.
 * The asynchronous context shows which copy has called (context.ts). The calls themselves go through unchanged.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { attempt } from '../../../../base/attempt.ts';
import { wrapMethod } from '../../../../base/wrap-method.ts';
import { type Copy, findCopy } from './context.ts';

// Saved at load time, because the tests may mock `fs` later.
const { existsSync } = fs;

/** For each function of `fs` that writes: the indexes of the arguments that name the paths which it changes. */
const CHANGED_PATH_INDEXES = {
  appendFile: [0],
  copyFile: [1],
  cp: [1],
  link: [1],
  mkdir: [0],
  open: [0],
  rename: [0, 1],
  rm: [0],
  rmdir: [0],
  symlink: [1],
  truncate: [0],
  unlink: [0],
  writeFile: [0],
};
const REMOVING_FUNCTIONS = ['rm', 'rmdir', 'unlink'];

/** A path that a call is about to change. */
export interface PathChange {
  /** An absolute path. */
  readonly path: string;
  /** Whether the path exists before the call. */
  readonly exists: boolean;
}

/** Call it once. */
export function watchFsCalls(onChange: (copy: Copy, change: PathChange) => void): void {
  for (const [name, pathIndexes] of Object.entries(CHANGED_PATH_INDEXES)) {
    const reportAndCall = (_: object, args: unknown[], call: () => unknown): unknown => {
      const copy = findCopy();
      // Errors are ignored here, so that `fs` itself rejects bad arguments.
      if (copy !== undefined)
        attempt(() => {
          for (const change of findChanges(name, args, pathIndexes)) onChange(copy, change);
        });
      return call();
    };
    wrapMethod(fs, name, reportAndCall);
    wrapMethod(fs, `${name}Sync`, reportAndCall);
    wrapMethod(fs.promises, name, reportAndCall);
  }
  // Makes named imports from `node:fs` see the patches.
  syncBuiltinESMExports();
}

function* findChanges(
  functionName: string,
  args: readonly unknown[],
  pathIndexes: readonly number[],
): Generator<PathChange> {
  if (functionName === 'open') {
    const [_path, flags] = args;
    if (!opensForWriting(flags)) return;
  }
  for (const index of pathIndexes) {
    const path = toAbsolutePath(args[index]);
    if (path === undefined) continue;
    const exists = existsSync(path);
    const createsExistingDirectory = exists && functionName === 'mkdir';
    const removesMissingPath = !exists && REMOVING_FUNCTIONS.includes(functionName);
    if (!createsExistingDirectory && !removesMissingPath) yield { path, exists };
  }
}

/** @param flags the second argument of `fs.open`: a bit mask, or a string such as `r`, `r+`, `w` or `a` */
function opensForWriting(flags: unknown): boolean {
  const { O_WRONLY, O_RDWR } = fs.constants;
  if (typeof flags === 'number') return (flags & (O_WRONLY | O_RDWR)) !== 0;
  return typeof flags === 'string' && /[wa+]/.test(flags);
}

/** Takes a string, a Buffer or a URL. Returns undefined for a descriptor or a FileHandle. */
function toAbsolutePath(argument: unknown): string | undefined {
  if (typeof argument === 'string' || Buffer.isBuffer(argument)) return resolve(String(argument));
  return 'href' in Object(argument) ? fileURLToPath(argument as URL) : undefined;
}
