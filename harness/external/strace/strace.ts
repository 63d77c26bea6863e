/** One strace process, attached to every thread of a node. It follows the threads and children that begin later. */
import { type ChildProcess, spawn } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { attempt, tryReadFile } from '../../base/attempt.ts';
import { eventually } from '../../base/polling.ts';
import { settledWithin } from '../../base/settle.ts';
import { sleep } from '../../base/time.ts';
import type { FileCall } from '../../cluster/file-calls.ts';
import { findProcess, isExiting } from '../../platform/process-table.ts';
import { SYSTEM_CALLS, StraceOutput, type TracedCall } from './output.ts';

const POLLING = { withinMs: 3000, everyMs: 2 };
const WATCH_MS = 20;
/** strace waits for each thread to stop before it detaches, and a frozen thread never does. */
const DETACH_MS = 1000;

/** What strace does to each kind of call, in the words of its option `-e inject`: `error=EIO`. */
export type Injections = readonly (readonly [FileCall, string])[];

export class Strace {
  readonly #child: ChildProcess;
  readonly #output: StraceOutput;
  readonly #closed: Promise<void>;
  #hasEnded = false;

  /** @param pids the node's processes; the node ends with the first */
  constructor(pids: readonly number[], injections: Injections, begun: (call: TracedCall) => void) {
    // With the question mark, strace accepts a call that this architecture lacks.
    const names = (call: FileCall): string => SYSTEM_CALLS[call].map((name) => `?${name}`).join();
    const expressions = [
      'signal=none',
      `trace=${injections.map(([call]) => names(call)).join()}`,
      ...injections.map(([call, what]) => `inject=${names(call)}:${what}`),
    ];
    const args = ['-f', '-qq', '-y', ...expressions.flatMap((text) => ['-e', text]), '-p', pids.join()];
    this.#output = new StraceOutput(begun);
    this.#child = spawn('strace', args, { stdio: ['ignore', 'ignore', 'pipe'], detached: true });
    this.#child.stderr?.setEncoding('utf8').on('data', (chunk: string) => this.#output.read(chunk));
    this.#child.on('error', ({ message }) => (this.#output.complaint = message));
    // Even after SIGKILL, a held thread cannot exit until strace lets it go. Its call is then not carried out.
    const watch = setInterval(() => isExiting(pids[0]) && this.#child.kill('SIGKILL'), WATCH_MS);
    this.#closed = new Promise((resolve) => {
      this.#child.once('close', () => {
        clearInterval(watch);
        this.#hasEnded = true;
        resolve();
      });
    });
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  get complaint(): string {
    return this.#output.complaint ?? 'it gave no reason';
  }

  /** Whether the kernel names this strace as the tracer of every living thread of these processes. */
  covers(pids: readonly number[]): boolean {
    return pids.flatMap(listThreads).every((thread) => {
      const tracer = /^TracerPid:\s*(\d+)/m.exec(tryReadFile(`/proc/${thread}/status`))?.[1];
      return Number(tracer) === this.pid || isExiting(thread);
    });
  }

  async awaitAttached(pids: readonly number[]): Promise<void> {
    await eventually(() => this.#hasEnded || this.covers(pids), POLLING);
  }

  /**
   * Stops strace, and with it each thread of the node at its next system call. If this call has returned by then, the
   * node goes on and the result is false.
   */
  async freezeIn(call: TracedCall): Promise<boolean> {
    this.#child.kill('SIGSTOP');
    const isStopped = (): boolean => findProcess(this.pid ?? 0)?.state === 'paused';
    await eventually(() => this.#hasEnded || isStopped(), POLLING);
    // Between two timers, the event loop reads what strace has printed last.
    await sleep(1);
    await sleep(1);
    if (isStopped() && !call.hasReturned) return true;
    this.#child.kill('SIGCONT');
    return false;
  }

  /** Held calls go on at once. */
  async detach(): Promise<void> {
    this.#child.kill('SIGTERM');
    this.#child.kill('SIGCONT');
    await settledWithin(this.#closed, DETACH_MS);
    this.#child.kill('SIGKILL');
    await this.#closed;
  }
}

function listThreads(pid: number): number[] {
  return attempt(() => readdirSync(`/proc/${pid}/task`).map(Number)) ?? [];
}
