/**
 * A lock between processes: a file that holds its owner's mark (../owner.ts). When several runs start on a new machine,
 * only one builds the image, and runs that need the same port take turns. A lock whose owner has died is taken over.
 *
 * The lock saves work and is not needed for correctness (image.ts): when two processes take over the same dead lock at
 * the same moment, both may go on.
 */
import { linkSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { HarnessError } from '../../base/errors.ts';
import { sleep } from '../../base/time.ts';
import { isAlive, ownMark } from '../owner.ts';

const POLL_MS = 200;

export interface LockOptions {
  readonly timeoutMs: number;
  /** Called once, with the owner's mark, when another process holds the lock. */
  readonly onWait: (owner: string) => void;
  readonly signal?: AbortSignal;
}

/** Rejects with a HarnessError on a timeout. */
export async function withLock<T>(path: string, options: LockOptions, work: () => Promise<T>): Promise<T> {
  const release = await takeLock(path, options);
  try {
    return await work();
  } finally {
    release();
  }
}

/** As `withLock`, but holds the lock until the returned function is called. */
export async function takeLock(path: string, options: LockOptions): Promise<() => void> {
  const deadline = performance.now() + options.timeoutMs;
  let waiting = false;
  for (let owner = tryLock(path); owner !== undefined; owner = tryLock(path)) {
    if (performance.now() > deadline) {
      throw new HarnessError(
        `Timed out waiting for process ${owner}, which holds the lock file ${path}. ` +
          'Stop that process, or remove the file.',
      );
    }
    if (options.signal?.aborted === true)
      throw new HarnessError(`Interrupted while waiting for the lock file ${path}.`);
    if (!waiting) options.onWait(owner);
    waiting = true;
    await sleep(POLL_MS);
  }
  return () => rmSync(path, { force: true });
}

/** Takes the lock, or returns the mark of its living owner. */
function tryLock(path: string): string | undefined {
  // A hard link is created atomically, so no process ever sees a lock file without its owner's mark.
  const draft = `${path}.${process.pid}`;
  writeFileSync(draft, ownMark());
  try {
    linkSync(draft, path);
    return undefined;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    return findLivingOwner(path) ?? tryLock(path);
  } finally {
    rmSync(draft, { force: true });
  }
}

function findLivingOwner(path: string): string | undefined {
  try {
    const owner = readFileSync(path, 'utf8');
    if (isAlive(owner)) return owner;
    rmSync(path, { force: true });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
  return undefined;
}
