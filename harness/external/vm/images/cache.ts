/**
 * The files that guests are made from, in the user's cache directory. An entry is a directory whose name is a hash of
 * all that it was built from. It appears by a rename, so a build that dies leaves no half of an entry.
 */
import { existsSync, mkdirSync, readFileSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { statSync, utimesSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { HarnessError, UsageError, messageOf } from '../../../base/errors.ts';
import { type BuildWatch, hashOf, withProgress } from '../../../platform/image/build.ts';
import { withLock } from '../../../platform/image/lock.ts';

const ABOUT = 'about.json';
const LOCK_TIMEOUT_MS = 20 * 60_000;
/** A kind keeps this many entries, and any further entry that a running test may still need. */
const KEPT = { entries: 8, ms: 3_600_000 };

export interface Entry<About> {
  readonly directory: string;
  readonly about: About;
}

export interface Recipe<About> {
  readonly kind: string;
  /** All that decides the result. */
  readonly inputs: readonly unknown[];
  /** For progress lines: `building the image of etcd`. */
  readonly doing: string;
  /** Fills the empty directory. */
  readonly build: (directory: string) => Promise<About>;
}

export function locateCache(): string {
  return join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'splitbrain', 'vm');
}

/** Builds the entry if it is missing. Other processes wait meanwhile. */
export async function provide<About>(recipe: Recipe<About>, watch: BuildWatch): Promise<Entry<About>> {
  const directory = join(locateCache(), `${recipe.kind}-${hashOf(recipe.inputs)}`);
  if (!existsSync(directory)) {
    createCache();
    const onWait = (owner: string): void =>
      watch.progress(`waiting for process ${owner}, which is ${recipe.doing}`);
    await withLock(
      `${directory}.lock`,
      { timeoutMs: LOCK_TIMEOUT_MS, onWait, signal: watch.signal },
      async () => {
        if (!existsSync(directory)) await build(recipe, directory, watch);
      },
    );
  }
  try {
    const about = JSON.parse(readFileSync(join(directory, ABOUT), 'utf8')) as About;
    utimesSync(directory, new Date(), new Date());
    return { directory, about };
  } catch (error) {
    throw new HarnessError(`the cache of guests is damaged: ${messageOf(error)}; remove ${directory}`);
  }
}

function createCache(): void {
  try {
    // An image may have a user's secrets.
    mkdirSync(locateCache(), { recursive: true, mode: 0o700 });
  } catch (error) {
    throw new UsageError(`--runtime vm needs a cache directory: ${messageOf(error)}; set XDG_CACHE_HOME`);
  }
}

async function build<About>(recipe: Recipe<About>, directory: string, watch: BuildWatch): Promise<void> {
  const draft = `${directory}.draft`;
  const removeDraft = (): void => rmSync(draft, { recursive: true, force: true });
  removeDraft();
  mkdirSync(draft);
  watch.progress(recipe.doing);
  try {
    await withProgress(recipe.doing, watch, async () => {
      writeFileSync(join(draft, ABOUT), JSON.stringify(await recipe.build(draft)));
    });
    renameSync(draft, directory);
  } finally {
    removeDraft();
  }
  removeUnused(recipe.kind);
}

function removeUnused(kind: string): void {
  const entries = readdirSync(locateCache())
    .filter((name) => name.startsWith(`${kind}-`))
    .map((name) => join(locateCache(), name))
    .map((path) => ({ path, usedMs: statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Infinity }))
    .sort((a, b) => b.usedMs - a.usedMs);
  for (const { path, usedMs } of entries.slice(KEPT.entries))
    if (Date.now() - usedMs > KEPT.ms) rmSync(path, { recursive: true, force: true });
}
