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
import { standStill } from '../../runtimes/sim/world.ts';
import type { Checker } from '../../history/checker.ts';
import type { History, Operation } from '../../history/operation.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { timerMs } from '../../base/time.ts';
import { startThreadApart, type Thread } from '../../base/threads/thread.ts';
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

const BATCH_MAX = 500;
/** How long an entry waits for others to fill its batch. */
const BATCH_MS = 20;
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
      take(checks.add(entry));
      if (!violated.signal.aborted && prefixes.add(entry)) void standStill(prefixes.check()).then(take);
    },
    close: () => Promise.resolve(),
  };
}

/** Follows in another process, where a full heap cannot abort the run. The recorder appends to `history`. */
export function followInThread(task: FollowTask, history: History, say: Say = () => undefined): Follower {
  return new ThreadFollower(task, history, say);
}

class ThreadFollower implements Follower {
  readonly signal: AbortSignal;
  readonly notes: string[] = [];
  found: Found | undefined;
  readonly #violated = new AbortController();
  readonly #task: FollowTask;
  readonly #history: History;
  readonly #say: Say;
  readonly #thread: Pick<Thread<readonly Operation[]>, 'post' | 'end'>;
  /** Number of entries that were sent, and of those that the thread says it has seen. */
  #sent = 0;
  #seen = 0;
  /** Whether the thread waits for entries. */
  #idle = false;
  #timer: NodeJS.Timeout | undefined;
  #closing = false;
  /** Whether the thread has started, which takes long on a busy machine. */
  #wasReady = false;
  #limit: NodeJS.Timeout | undefined;
  /** Ends the wait in `close`: the thread has seen everything, has ended, or has used up its time. */
  #done: () => void = () => undefined;
  #gone = false;

  constructor(task: FollowTask, history: History, say: Say) {
    this.#say = say;
    this.#task = task;
    this.#history = history;
    this.signal = this.#violated.signal;
    this.#thread = startThreadApart<readonly Operation[], FollowMessage>(
      moduleBeside(import.meta.url, './follow-worker'),
      {
        data: task,
        heapMib: HEAP_MIB,
        onMessage: (message) => this.#take(message),
        onEnded: (why) => this.#lose(why),
      },
    );
  }

  add(): void {
    if (!this.#idle) return;
    if (this.#history.length - this.#sent >= BATCH_MAX) this.#send();
    else this.#timer ??= setTimeout(() => this.#send(), BATCH_MS);
  }

  async close(): Promise<void> {
    this.#closing = true;
    if (!this.#gone && !this.signal.aborted) await this.#caughtUp();
    const lost = this.#gone;
    this.#gone = true;
    clearTimeout(this.#timer);
    await this.#thread.end();
    if (lost || this.signal.aborted || this.#seen === this.#history.length) return;
    const { checkers } = this.#task;
    this.notes.push(
      `The run was followed by ${namesOf(checkers)}, which had looked at ${this.#seen} of ` +
        `${this.#history.length} entries when it was over.`,
    );
  }

  #take(message: FollowMessage): void {
    if (message.kind === 'note') {
      this.notes.push(message.note);
      if (!this.#wasReady) this.#say(message.note);
    } else if (message.kind === 'found') this.#find(message.found);
    else {
      this.#seen = this.#sent;
      this.#idle = true;
      if (this.#closing && !this.#wasReady) this.#allow(CATCH_UP_MS);
      this.#wasReady = true;
      if (this.#closing || this.#history.length - this.#sent >= BATCH_MAX) this.#send();
      else if (this.#history.length > this.#sent) this.add();
    }
  }

  #find(found: Found): void {
    this.found = found;
    this.#violated.abort();
    this.#done();
  }

  #lose(why: string): void {
    if (this.#gone) return;
    this.#gone = true;
    this.#idle = false;
    this.notes.push(
      `The run was followed by ${namesOf(this.#task.checkers)} for its first ${this.#seen} entries ` +
        `only: ${why}.`,
    );
    this.#done();
  }

  #send(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (!this.#idle) return;
    if (this.#sent === this.#history.length) {
      if (this.#closing) this.#done();
      return;
    }
    const batch = this.#history.slice(this.#sent, this.#sent + BATCH_MAX);
    this.#sent += batch.length;
    this.#idle = false;
    this.#thread.post(batch);
  }

  /** Resolves when the thread has seen everything, or has used up its time. */
  #caughtUp(): Promise<void> {
    return new Promise((resolve) => {
      this.#done = () => {
        clearTimeout(this.#limit);
        resolve();
      };
      this.#allow(this.#wasReady ? CATCH_UP_MS : READY_MS);
      this.#send();
    });
  }

  #allow(ms: number): void {
    clearTimeout(this.#limit);
    this.#limit = setTimeout(() => this.#done(), timerMs(ms));
  }
}

function namesOf(checkers: readonly string[]): string {
  return checkers.map((name) => `"${name}"`).join(' and ');
}
