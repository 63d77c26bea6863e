/**
 * Processes with tests take turns, because an undo takes back the writes of every process. A runner with a hook has the
 * turn for all its children until it exits. Without a hook, each process or thread counts as a test file from the time
 * when it first uses a database or serves a request. The waits block, so that nothing else runs beside a race.
 */
import fs from 'node:fs';
import { basename, join } from 'node:path';
import { isMainThread } from 'node:worker_threads';
import { attempt } from '../../../../../base/attempt.ts';
import { addEvent, isRacing, listEvents } from '../../protocol.ts';

// Tests may replace these later.
const { readlinkSync, realpathSync, statSync, writeFileSync } = fs;
const { now } = Date;
const kill = process.kill.bind(process);

/** Set for the runner whose turn it is, and for its children. */
const HAS_TURN = 'SPLITBRAIN_HAS_TURN';
const ANCESTORS = 'SPLITBRAIN_ANCESTORS';
const POLL_MS = 20;
/** A process that is idle for longer may be a server that waits for the next process, so it loses its turn. */
const IDLE_MS = 10_000;

const isAlive = (id: number): boolean => attempt(() => kill(id, 0)) === true;
const pause = (): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS);

export const findMain = (): string => attempt(() => realpathSync(process.argv[1])) ?? '';

/** One worker of Vitest may run several files. */
function findVitestFile(): string | undefined {
  return (Object(Reflect.get(globalThis, '__vitest_worker__')) as { filepath?: string }).filepath;
}

/** The order of parallel processes differs from run to run, so the name must come from the process itself. */
function findTestFile(): string {
  const main = findMain();
  if (!main.includes('/node_modules/')) return main;
  const script = process.argv.slice(2).findLast((word) => /\.[cm]?[jt]sx?$/.test(word));
  return attempt(() => realpathSync(script ?? main)) ?? main;
}

export class Turns {
  readonly isBelowRunner = HAS_TURN in process.env;
  readonly #directory: string;
  readonly #ancestors = (process.env[ANCESTORS] ?? '').split(' ').map(Number);
  /** On Linux, a thread has an id that `kill` accepts. Elsewhere, threads count as their process. */
  readonly #id = isMainThread
    ? process.pid
    : Number(basename(attempt(() => readlinkSync('/proc/thread-self')) ?? String(process.pid)));
  #hasRunner = this.isBelowRunner;
  #file: string | undefined;

  constructor(directory: string) {
    this.#directory = directory;
    process.env[ANCESTORS] = [...this.#ancestors, this.#id].join(' ');
  }

  takeForRunner(): void {
    if (this.#hasRunner) return;
    this.#hasRunner = true;
    addEvent(this.#directory, 'runner', this.#id);
    const runners = listEvents(this.#directory, 'runner');
    for (const id of runners.slice(0, runners.indexOf(this.#id))) while (isAlive(id)) pause();
    process.env[HAS_TURN] = '1';
  }

  /** Call at each use of a database or server. Returns the name of this test file, unless a hook tells the files. */
  takeForFile(): string | undefined {
    if (this.#hasRunner) return undefined;
    if (listEvents(this.#directory, 'runner').some(isAlive)) return undefined;
    this.#showActivity();
    this.#file ??= this.#queue();
    return findVitestFile() ?? this.#file;
  }

  #queue(): string {
    const main = findTestFile();
    addEvent(this.#directory, 'file', { id: this.#id, ancestors: this.#ancestors, main });
    const files = listEvents(this.#directory, 'file');
    const place = files.findLastIndex(({ id }) => id === this.#id);
    const earlier = files.slice(0, place);
    // A parent waits for its child, and a test for the server that it has started.
    const strangers = earlier
      .filter(({ id }) => ![...this.#ancestors, this.#id].includes(id))
      .filter(({ ancestors }) => !ancestors.includes(this.#id));
    for (const { id } of strangers) this.#awaitEnd(id);
    const namesakes = earlier.filter((file) => file.main === main).length;
    return namesakes === 0 ? main : `${main} (${namesakes + 1})`;
  }

  #awaitEnd(id: number): void {
    let racedMs = 0;
    while (isAlive(id)) {
      if (isRacing(this.#directory)) racedMs = now();
      const activeMs = Math.max(racedMs, statSync(this.#nameActivityFile(id)).mtimeMs);
      if (now() - activeMs > IDLE_MS) return;
      this.#showActivity();
      pause();
    }
  }

  #showActivity(): void {
    writeFileSync(this.#nameActivityFile(this.#id), '.');
  }

  #nameActivityFile(id: number): string {
    return join(this.#directory, `${id}-active`);
  }
}
