/**
 * Follows a run while it goes on, to stop it at the first violation (`--fail-fast`).
 *
 * A checker follows by its `online` check (online-checks.ts), or else by checks of prefixes (prefix-checks.ts). The
 * user is told of those that can do neither.
 *
 * In the simulator the checks see each entry as it is recorded, in the harness's own thread: the moment at which a run
 * stops is then part of the run, and the same for the same seed. On other runtimes the checks work in a thread of
 * their own, because clients must not wait for a slow check. The thread gets the next batch of entries when it has
 * taken the last one, so that a slow thread does not pile up copies of the history.
 */
import { runOnHost } from '../../simulator/guard/host.ts';
import { standStill } from '../../simulator/world.ts';
import type { Checker } from '../../history/checker.ts';
import type { Operation } from '../../history/operation.ts';
import type { Block, PackedHistory } from '../../history/formats/packed.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { settledWithin } from '../../base/settle.ts';
import { startThreadApart } from '../../base/threads/thread.ts';
import { type Found, OnlineChecks } from './online-checks.ts';
import { PrefixChecks } from './prefix-checks.ts';

/** The checks that see a run's history while it grows. */
export interface Follower {
  /** Aborts as soon as a violation is found. */
  readonly signal: AbortSignal;
  readonly found: Found | undefined;
  /** One sentence for each check that did not see the whole history. Complete once closed. */
  readonly notes: readonly string[];
  /** An entry was recorded. Never throws. */
  add(entry: Operation): void;
  /** The run is over. Never rejects. */
  close(): Promise<void>;
}

/** The checks that the thread loads, by name. */
export interface FollowTask {
  /** URL of the module whose default export is the target. */
  readonly targetModule: string;
  readonly workload: string;
  readonly checkers: readonly string[];
}

/** Messages from the thread. `ready`: it has seen all entries that it was sent, and waits for the next batch. */
export type FollowMessage =
  | { readonly kind: 'ready' }
  | { readonly kind: 'found'; readonly found: Found }
  | { readonly kind: 'note'; readonly note: string };

type Say = (note: string) => void;

const BATCH_BLOCKS_MAX = 16;
/** How long the entries of a batch are collected, unless the thread is behind. Each batch has a fixed cost. */
const BATCH_MS = 200;
/** Time limits for the thread at the end of the run: to check the remaining entries, and to start if it has not yet. */
const CATCH_UP_MS = 2000;
const READY_MS = 15_000;
const HEAP_MIB = 2048;

/** Follows in this thread, in step with the run. */
export async function followHere(
  checkers: readonly Checker[],
  say: Say = () => undefined,
): Promise<Follower> {
  const checks = await OnlineChecks.start(checkers);
  const prefixes = await PrefixChecks.start(checkers);
  const violated = new AbortController();
  let found: Found | undefined;
  const take = (violation: Found | undefined): void => {
    found ??= violation;
    if (found !== undefined) violated.abort();
  };
  for (const note of [...checks.notes, ...prefixes.notes]) say(note);
  return {
    signal: violated.signal,
    get found() {
      return found;
    },
    get notes() {
      return [...checks.notes, ...prefixes.notes];
    },
    add(entry) {
      if (found !== undefined) return;
      take(runOnHost(undefined, () => checks.add(entry)));
      if (violated.signal.aborted || !prefixes.add(entry)) return;
      // A checker needs real time, also while the harness drives a simulated application.
      void runOnHost(undefined, () => standStill(prefixes.check())).then(take);
    },
    close: () => Promise.resolve(),
  };
}

/** Follows in another process, where a full heap cannot abort the run. The recorder appends to `history`. */
export function followInThread(
  task: FollowTask,
  history: PackedHistory,
  say: Say = () => undefined,
): Follower {
  const violated = new AbortController();
  const started = Promise.withResolvers<undefined>();
  const caughtUp = Promise.withResolvers<undefined>();
  const notes: string[] = [];
  const followed = `The run was checked live by ${task.checkers.map((name) => `"${name}"`).join(' and ')}`;
  let state: 'starting' | 'following' | 'finished' = 'starting';
  let isClosing = false;
  let found: Found | undefined;
  /** Number of entries that were sent, and of those that the thread says it has seen. */
  let sent = 0;
  let seen = 0;
  let sentBlocks = 0;
  let isBehind = false;
  let timer: NodeJS.Timeout | undefined;
  const finish = (note?: string): void => {
    if (state !== 'finished' && note !== undefined) notes.push(note);
    state = 'finished';
    clearTimeout(timer);
    started.resolve(undefined);
    caughtUp.resolve(undefined);
  };
  const sendBatch = (): void => {
    timer = undefined;
    const batch = history.pack().slice(sentBlocks, sentBlocks + BATCH_BLOCKS_MAX);
    sentBlocks += batch.length;
    for (const { length } of batch) sent += length;
    isBehind = sent < history.length;
    if (batch.length > 0) thread.post(batch);
    else if (isClosing) finish();
    else timer = setTimeout(sendBatch, BATCH_MS);
  };
  const thread = startThreadApart<readonly Block[], FollowMessage>(
    moduleBeside(import.meta.url, './follow-worker'),
    {
      data: task,
      heapMib: HEAP_MIB,
      onMessage(message) {
        if (message.kind === 'note') {
          notes.push(message.note);
          if (state === 'starting') say(message.note);
        } else if (message.kind === 'found') {
          found = message.found;
          violated.abort();
          finish();
        } else {
          seen = sent;
          state = 'following';
          started.resolve(undefined);
          timer = setTimeout(sendBatch, isBehind || isClosing ? 0 : BATCH_MS);
        }
      },
      onEnded: (why) => finish(`${followed} for its first ${seen} entries only: ${why}.`),
    },
  );
  return {
    signal: violated.signal,
    notes,
    get found() {
      return found;
    },
    // `sendBatch` polls the history.
    add: () => undefined,
    async close() {
      isClosing = true;
      if (state === 'following' && timer !== undefined) {
        clearTimeout(timer);
        sendBatch();
      }
      await settledWithin(started.promise, READY_MS);
      if (state === 'following') await settledWithin(caughtUp.promise, CATCH_UP_MS);
      const behind = `${followed}, which had looked at ${seen} of ${history.length} entries when it was over.`;
      finish(seen < history.length ? behind : undefined);
      await thread.end();
    },
  };
}
