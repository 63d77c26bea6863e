/**
 * A *follower* checks a run's history while it grows, so that the run can stop at the first violation (`--fail-fast`).
 * It only saves time: the checkers still judge the whole history afterwards.
 *
 * A checker takes part through its incremental `online` check (online-checks.ts), or else through repeated checks of
 * the history so far (prefix-checks.ts). The user gets a note about each checker that supports neither.
 *
 * There are two followers. In the simulator, the checks see each entry as it is recorded, in the harness's own thread.
 * The moment at which a run stops is then the same for the same seed. On real runtimes, the checks work in another
 * process (follow-worker.ts), because clients must not wait for a slow check.
 */
import { runOnHost } from '../../simulator/guard/host.ts';
import { standStill } from '../../simulator/world.ts';
import type { Checker } from '../../history/checker.ts';
import type { Operation } from '../../history/operation.ts';
import type { Block, PackedHistory } from '../../history/formats/packed.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { settledWithin } from '../../base/settle.ts';
import { type ThreadApart, startThreadApart } from '../../base/threads/thread.ts';
import { type FoundViolation, OnlineChecks } from './online-checks.ts';
import { PrefixChecks } from './prefix-checks.ts';

export interface Follower {
  /** Aborts as soon as a violation is found. */
  readonly signal: AbortSignal;
  /** The first violation. Undefined as long as there is none. */
  readonly found: FoundViolation | undefined;
  /** One sentence for each check that did not see the whole history. The list is complete after `close`. */
  readonly notes: readonly string[];
  /** Call this after each entry that was recorded in the history. Never throws. */
  add(entry: Operation): void;
  /** Call this when the run is over. Never rejects. */
  close(): Promise<void>;
}

/** Tells the worker which checkers to load. */
export interface FollowTask {
  /** The URL of the module whose default export is the target. */
  readonly targetModule: string;
  /** The name of the workload. */
  readonly workload: string;
  /** The names of the checkers that follow the run. */
  readonly checkers: readonly string[];
}

/** A message from the worker. `ready` means that it has checked all entries so far, and waits for the next batch. */
export type FollowMessage =
  | { readonly kind: 'ready' }
  | { readonly kind: 'found'; readonly found: FoundViolation }
  | { readonly kind: 'note'; readonly note: string };

/** Shows the user a note that is known before the run begins, such as which checkers cannot follow it. */
type ShowNote = (note: string) => void;

/** Limits the size of one message to a worker that has fallen behind. A block is a packed group of history entries. */
const BATCH_BLOCKS_MAX = 16;
/** How long the entries of a batch are collected, unless the worker is behind. Each batch has a fixed cost. */
const BATCH_INTERVAL_MS = 200;
/** At the end of the run: how long to wait for a worker that is still loading, as it may be after a very short run. */
const START_LIMIT_MS = 15_000;
/** At the end of the run: how long the worker gets for the remaining entries. The final check sees them anyway. */
const CATCH_UP_LIMIT_MS = 2000;
/** The limit of the worker's heap. A worker that exceeds it ends, and the run goes on with a note. */
const HEAP_MIB = 2048;

/** Returns a follower that checks each entry in the calling thread, before the run goes on. */
export async function followInThisThread(
  checkers: readonly Checker[],
  showNote: ShowNote = () => undefined,
): Promise<Follower> {
  const onlineChecks = await OnlineChecks.start(checkers);
  const prefixChecks = await PrefixChecks.start(checkers);
  const violated = new AbortController();
  let found: FoundViolation | undefined;
  const stopIfViolated = (violation: FoundViolation | undefined): void => {
    found ??= violation;
    if (found !== undefined) violated.abort();
  };
  for (const note of [...onlineChecks.notes, ...prefixChecks.notes]) showNote(note);
  return {
    signal: violated.signal,
    get found() {
      return found;
    },
    get notes() {
      return [...onlineChecks.notes, ...prefixChecks.notes];
    },
    add(entry) {
      if (found !== undefined) return;
      // The caller may run on a simulated host, with a simulated clock and timers. `runOnHost(undefined, …)` gives the
      // checkers the real ones.
      stopIfViolated(runOnHost(undefined, () => onlineChecks.add(entry)));
      if (violated.signal.aborted) return;
      const isPrefixCheckDue = prefixChecks.add(entry);
      // `standStill` stops the simulated time, so that the run does not depend on how long the check takes.
      if (isPrefixCheckDue)
        void runOnHost(undefined, () => standStill(prefixChecks.check())).then(stopIfViolated);
    },
    close: () => Promise.resolve(),
  };
}

/**
 * Returns a follower that checks in another process, where a full heap cannot abort the run.
 *
 * @param history the history to which the run's recorder appends
 */
export function followInOtherProcess(
  task: FollowTask,
  history: PackedHistory,
  showNote: ShowNote = () => undefined,
): Follower {
  return new WorkerFollower(task, history, showNote);
}

/** Sends the next batch only when the worker has checked the last, so a slow worker piles up no copies of entries. */
class WorkerFollower implements Follower {
  readonly notes: string[] = [];
  found: FoundViolation | undefined;
  readonly #violated = new AbortController();
  readonly signal = this.#violated.signal;
  readonly #history: PackedHistory;
  readonly #showNote: ShowNote;
  readonly #worker: ThreadApart<readonly Block[]>;
  /** The beginning of a note that says how much of the history was checked. */
  readonly #noteOpening: string;
  readonly #started = Promise.withResolvers<undefined>();
  readonly #finished = Promise.withResolvers<undefined>();
  #state: 'starting' | 'following' | 'finished' = 'starting';
  #isClosing = false;
  #sentBlocks = 0;
  #sentEntries = 0;
  #checkedEntries = 0;
  /** Whether the last batch was too small for all entries that were waiting. */
  #isBehind = false;
  /** The timer for the next batch. Undefined while the worker is busy with a batch. */
  #batchTimer: NodeJS.Timeout | undefined;

  constructor(task: FollowTask, history: PackedHistory, showNote: ShowNote) {
    this.#history = history;
    this.#showNote = showNote;
    this.#noteOpening = `The run was checked live by ${task.checkers.map((name) => `"${name}"`).join(' and ')}`;
    this.#worker = startThreadApart<readonly Block[], FollowMessage>(
      moduleBeside(import.meta.url, './follow-worker'),
      {
        data: task,
        heapMib: HEAP_MIB,
        onMessage: (message) => this.#handleMessage(message),
        onEnded: (why) =>
          this.#finish(`${this.#noteOpening} for its first ${this.#checkedEntries} entries only: ${why}.`),
      },
    );
  }

  add(): void {
    // There is nothing to do, because `#sendBatch` polls the history.
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    if (this.#state === 'following' && this.#batchTimer !== undefined) {
      clearTimeout(this.#batchTimer);
      this.#sendBatch();
    }
    await settledWithin(this.#started.promise, START_LIMIT_MS);
    if (this.#state === 'following') await settledWithin(this.#finished.promise, CATCH_UP_LIMIT_MS);
    const checked = this.#checkedEntries;
    const total = this.#history.length;
    const note = `${this.#noteOpening}, which had looked at ${checked} of ${total} entries when it was over.`;
    this.#finish(checked < total ? note : undefined);
    await this.#worker.end();
  }

  #handleMessage(message: FollowMessage): void {
    switch (message.kind) {
      case 'note':
        this.notes.push(message.note);
        if (this.#state === 'starting') this.#showNote(message.note);
        break;
      case 'found':
        this.found = message.found;
        this.#violated.abort();
        this.#finish();
        break;
      case 'ready':
        this.#checkedEntries = this.#sentEntries;
        this.#state = 'following';
        this.#started.resolve(undefined);
        this.#scheduleBatch(this.#isBehind || this.#isClosing ? 0 : BATCH_INTERVAL_MS);
    }
  }

  #scheduleBatch(delayMs: number): void {
    this.#batchTimer = setTimeout(() => this.#sendBatch(), delayMs);
  }

  #sendBatch(): void {
    this.#batchTimer = undefined;
    const batch = this.#history.pack().slice(this.#sentBlocks, this.#sentBlocks + BATCH_BLOCKS_MAX);
    this.#sentBlocks += batch.length;
    for (const block of batch) this.#sentEntries += block.length;
    this.#isBehind = this.#sentEntries < this.#history.length;
    if (batch.length > 0) this.#worker.post(batch);
    else if (this.#isClosing) this.#finish();
    else this.#scheduleBatch(BATCH_INTERVAL_MS);
  }

  /** Stops following, and ends the waits of `close`. Only the note of the first call is kept. */
  #finish(note?: string): void {
    if (this.#state !== 'finished' && note !== undefined) this.notes.push(note);
    this.#state = 'finished';
    clearTimeout(this.#batchTimer);
    this.#started.resolve(undefined);
    this.#finished.resolve(undefined);
  }
}
