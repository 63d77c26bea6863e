/**
 * The follower for runs on real nodes. It checks the history in another process (follow-worker.ts), so that clients
 * never wait for a slow check, and a full heap cannot abort the run. The worker gets a batch of entries only after it
 * has reported on the previous one. If it dies or never catches up, the user gets a note.
 */
import type { Block, PackedHistory } from '../../history/formats/packed.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { settledWithin } from '../../base/settle.ts';
import type { FoundViolation } from './online-checks.ts';
import type { Follower, ShowNote } from './follow.ts';
import { Bell, sleep } from '../../base/time.ts';
import { type Crash, type WorkerProcess, startWorkerProcess } from './worker-process.ts';
import { sum } from '../../base/collections.ts';

export interface FollowTask {
  readonly targetModule: string;
  readonly workload: string;
  readonly checkers: readonly string[];
}

/** Says that the worker has checked all entries so far, and waits for the next batch. */
export interface FollowReport {
  readonly kind: 'report';
  readonly found: FoundViolation | undefined;
  /** The notes since the previous report. */
  readonly notes: readonly string[];
}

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

export class ProcessFollower implements Follower {
  readonly notes: string[] = [];
  found: FoundViolation | undefined;
  readonly #violated = new AbortController();
  readonly signal = this.#violated.signal;
  readonly #history: PackedHistory;
  readonly #worker: WorkerProcess<readonly Block[], FollowReport>;
  readonly #noteOpening: string;
  readonly #firstReport: Promise<FollowReport | Crash>;
  /** Resolves at a violation, at the worker's death, or when the run is over and all its entries are checked. */
  readonly #finished: Promise<void>;
  readonly #runEnded = new Bell();
  #isFinished = false;
  /** Whether the last batch was full, so that more entries may be waiting. */
  #isBehind = false;
  #sentBlocks = 0;
  #checkedEntries = 0;

  constructor(task: FollowTask, history: PackedHistory, showNote?: ShowNote) {
    this.#history = history;
    this.#noteOpening = `The run was checked live by ${task.checkers.map((name) => `"${name}"`).join(' and ')}`;
    const module = moduleBeside(import.meta.url, './follow-worker');
    this.#worker = startWorkerProcess(module, { data: task, heapMib: HEAP_MIB });
    this.#firstReport = this.#worker.receive();
    this.#finished = this.#follow(showNote).finally(() => (this.#isFinished = true));
  }

  add(): void {
    // There is nothing to do, because `#takeBatch` polls the history.
  }

  /** Gives the worker a short time for the remaining entries, notes how many it has missed, and ends it. */
  async close(): Promise<void> {
    this.#runEnded.ring();
    await settledWithin(this.#firstReport, START_LIMIT_MS);
    await settledWithin(this.#finished, CATCH_UP_LIMIT_MS);
    const checked = `${this.#checkedEntries} of ${this.#history.length} entries`;
    if (!this.#isFinished && this.#checkedEntries < this.#history.length)
      this.notes.push(`${this.#noteOpening}, which had looked at ${checked} when it was over.`);
    this.#isFinished = true;
    await this.#worker.end();
  }

  async #follow(showNote: ShowNote | undefined): Promise<void> {
    let report = await this.#firstReport;
    if (report.kind === 'report') for (const note of report.notes) showNote?.(note);
    while (report.kind === 'report') {
      this.notes.push(...report.notes);
      this.found = report.found;
      if (this.found !== undefined) {
        this.#violated.abort();
        return;
      }
      const batch = await this.#takeBatch();
      if (batch.length === 0) return;
      this.#worker.post(batch);
      report = await this.#worker.receive();
      if (report.kind === 'report') this.#checkedEntries += sum(batch.map(({ length }) => length));
    }
    this.notes.push(
      `${this.#noteOpening} for its first ${this.#checkedEntries} entries only: ${report.why}.`,
    );
  }

  /** Waits for entries that the worker has not seen. Returns none only when the run is over. */
  async #takeBatch(): Promise<readonly Block[]> {
    for (;;) {
      if (!this.#isBehind) await sleep(BATCH_INTERVAL_MS, this.#runEnded);
      const batch = this.#history.pack().slice(this.#sentBlocks, this.#sentBlocks + BATCH_BLOCKS_MAX);
      this.#sentBlocks += batch.length;
      this.#isBehind = batch.length === BATCH_BLOCKS_MAX;
      if (batch.length > 0 || this.#runEnded.aborted) return batch;
    }
  }
}
