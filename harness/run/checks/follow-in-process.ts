/**
 * The follower (follow.ts) for runs on real nodes. It checks the growing history in another process, so that clients
 * never wait for a slow check, and a check that fills its heap cannot abort the run.
 *
 * The *worker* in that process (follow-worker.ts) says `ready` when it has loaded the checkers, and again after each
 * batch of entries in which it has found no violation. Only then does it get the next batch, so a slow worker piles up
 * no copies of entries. If the worker dies or never catches up, the user gets a note, and the final check covers the
 * rest.
 */
import type { Block, PackedHistory } from '../../history/formats/packed.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { settledWithin } from '../../base/settle.ts';
import { type ThreadApart, startThreadApart } from '../../base/threads/thread.ts';
import type { FoundViolation } from './online-checks.ts';
import type { Follower, ShowNote } from './follow.ts';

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

/** @param history the history to which the run's recorder appends */
export function followInOtherProcess(
  task: FollowTask,
  history: PackedHistory,
  showNote: ShowNote = () => undefined,
): Follower {
  return new WorkerFollower(task, history, showNote);
}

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
  /** Resolves when `#state` leaves `starting`. */
  readonly #started = Promise.withResolvers<undefined>();
  /** Resolves when `#state` becomes `finished`. */
  readonly #finished = Promise.withResolvers<undefined>();
  /** `starting` lasts until the first `ready`. A violation, the worker's death or `close` leads to `finished`. */
  #state: 'starting' | 'following' | 'finished' = 'starting';
  /** Whether the run is over, so that no further entries will come. */
  #isClosing = false;
  #sentBlocks = 0;
  #sentEntries = 0;
  /** The entries for which the worker has responded with `ready`. */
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

  /** Gives the worker a short time for the remaining entries, notes how many it has missed, and ends it. */
  async close(): Promise<void> {
    this.#isClosing = true;
    const isWorkerIdle = this.#state === 'following' && this.#batchTimer !== undefined;
    if (isWorkerIdle) {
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

  /** Sends the entries that are waiting. If there are none, looks again later, or finishes if the run is over. */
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
