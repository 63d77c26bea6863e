/**
 * Makes the processes of the user's test command take turns, so that only one of them uses the databases at a time.
 * After a race, the harness undoes all database writes, and it would also undo those of a test in another process.
 *
 * There are two queues, each a list of events in the directory that all processes share (../../shared-files.ts):
 * - A known runner, for which hook.ts has a hook, takes the turn for itself and for its children until it exits.
 * - Under an unknown runner, each process or thread counts as one test file. It queues when it first connects to a
 *   database or serves a request, and has the turn until it exits or has been idle for a while.
 *
 * Waiting blocks the whole thread, so that none of its timers or callbacks can run beside another process's race.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../../../../base/attempt.ts';
import { addEvent, isRacing, listEvents } from '../../shared-files.ts';
import { findProcessOrThreadId, findVitestFile, guessTestFile } from './this-process.ts';

// Saved at load time, because the tests may mock these later.
const { statSync, writeFileSync } = fs;
const { now } = Date;
const kill = process.kill.bind(process);

/** A known runner sets this environment variable once it has the turn, and its children inherit it. */
const HAS_TURN_VARIABLE = 'SPLITBRAIN_HAS_TURN';
/** This environment variable lists the ids of the processes and threads above the current one, separated by spaces. */
const ANCESTORS_VARIABLE = 'SPLITBRAIN_ANCESTORS';
/** How often a waiting process checks whether it is its turn. */
const POLL_MS = 20;
/** A test file that is idle for longer loses its turn, because it may be a server that waits for the next process. */
const IDLE_MS_MAX = 10_000;

/** The signal 0 only checks whether the process exists. */
const isAlive = (id: number): boolean => attempt(() => kill(id, 0)) === true;

/** Sleeps synchronously, by waiting for a notification that never comes. */
function blockUntilNextPoll(): void {
  const cell = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  Atomics.wait(cell, 0, 0, POLL_MS);
}

export class Turns {
  /** Whether a known runner that has the turn has started this process, directly or not. */
  readonly isChildOfRunner = HAS_TURN_VARIABLE in process.env;
  readonly #directory: string;
  readonly #ancestorIds = (process.env[ANCESTORS_VARIABLE] ?? '').split(' ').map(Number);
  readonly #id = findProcessOrThreadId();
  /** Whether this process is a known runner, or the child of one. */
  #belongsToRunner = this.isChildOfRunner;
  /** The name under which this process counts as a test file. Undefined until it has waited for its turn as one. */
  #fileName: string | undefined;

  /** Create one instance when the process starts. It adds this process to the ancestors that its children see. */
  constructor(directory: string) {
    this.#directory = directory;
    process.env[ANCESTORS_VARIABLE] = [...this.#ancestorIds, this.#id].join(' ');
  }

  /** Blocks until all runners that have queued earlier have exited. Further calls return at once. */
  takeTurnAsRunner(): void {
    if (this.#belongsToRunner) return;
    this.#belongsToRunner = true;
    addEvent(this.#directory, 'runner', this.#id);
    const runnerIds = listEvents(this.#directory, 'runner');
    const earlierIds = runnerIds.slice(0, runnerIds.indexOf(this.#id));
    for (const id of earlierIds) while (isAlive(id)) blockUntilNextPoll();
    process.env[HAS_TURN_VARIABLE] = '1';
  }

  /**
   * Call it at each connection to a database, and at each request to a server. The first call blocks until it is this
   * test file's turn. Returns the file's name, or undefined if a known runner is at work, whose hook names the files.
   */
  takeTurnAsFile(): string | undefined {
    if (this.#belongsToRunner) return undefined;
    const isRunnerAtWork = listEvents(this.#directory, 'runner').some(isAlive);
    if (isRunnerAtWork) return undefined;
    this.#markActive();
    this.#fileName ??= this.#queueAsFile();
    return findVitestFile() ?? this.#fileName;
  }

  /** Blocks until the earlier files are done. Returns this file's name, with a number if that name is taken. */
  #queueAsFile(): string {
    const testFile = guessTestFile();
    addEvent(this.#directory, 'file', { id: this.#id, ancestors: this.#ancestorIds, main: testFile });
    const queue = listEvents(this.#directory, 'file');
    const ownIndex = queue.findLastIndex(({ id }) => id === this.#id);
    const earlierFiles = queue.slice(0, ownIndex);
    for (const { id, ancestors } of earlierFiles) {
      // Waiting for a relative would deadlock: a parent waits for its child, and a test for the server it has started.
      const isSelfOrAncestor = id === this.#id || this.#ancestorIds.includes(id);
      const isDescendant = ancestors.includes(this.#id);
      if (!isSelfOrAncestor && !isDescendant) this.#waitUntilGoneOrIdle(id);
    }
    const sameNameCount = earlierFiles.filter(({ main }) => main === testFile).length;
    return sameNameCount === 0 ? testFile : `${testFile} (${sameNameCount + 1})`;
  }

  #waitUntilGoneOrIdle(id: number): void {
    let lastRaceAtMs = 0;
    while (isAlive(id)) {
      // A race counts as activity, because the process is then waiting for the harness.
      if (isRacing(this.#directory)) lastRaceAtMs = now();
      const lastActiveAtMs = Math.max(lastRaceAtMs, statSync(this.#toActivityPath(id)).mtimeMs);
      if (now() - lastActiveAtMs > IDLE_MS_MAX) return;
      // The files further back in the queue must not take this waiting process for idle.
      this.#markActive();
      blockUntilNextPoll();
    }
  }

  /** Touches this process's activity file, whose time of modification tells the others that it is not idle. */
  #markActive(): void {
    writeFileSync(this.#toActivityPath(this.#id), '.');
  }

  #toActivityPath(id: number): string {
    return join(this.#directory, `${id}-active`);
  }
}
