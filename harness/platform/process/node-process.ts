/**
 * One incarnation of a node, from a start to the next exit: a command, and all processes that it starts (group.ts).
 * Signals go to every process, because a paused wrapper does not pause its child. As in a container, the incarnation
 * ends with its first process, and the others are killed then.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync } from 'node:fs';
import { HarnessError } from '../../base/errors.ts';
import type { NodeId } from '../../node/program.ts';
import { sleep } from '../../base/time.ts';
import type { NodeState } from '../../cluster/cluster.ts';
import { isAlive, markOf } from '../owner.ts';
import { findProcess, type ProcessEntry } from '../process-table.ts';
import { oneAtATime, settledWithin } from '../../base/settle.ts';
import { DutyCycle } from './duty-cycle.ts';
import { killGroup, membersOf, newTag, send, TAG_VARIABLE, type Group } from './group.ts';
import type { RunMarks } from './marks.ts';

const SIGNAL_MS_MAX = 5000;
/** A pause that has not reached all processes after this time is retried. */
const STUCK_MS = 500;
/** Timeout for the last output. A process that has escaped from the group could hold the pipes open for ever. */
const OUTPUT_MS_MAX = 1000;
const POLL_MS = 2;

/** A number is the descriptor of an open file. */
type Stream = 'pipe' | 'ignore' | number;

export interface NodeProcessPlan {
  readonly node: NodeId;
  readonly command: string;
  readonly args: readonly string[];
  /** The complete environment. Nothing is inherited from the harness. */
  readonly env: NodeJS.ProcessEnv;
  readonly cwd?: string;
  /** Default: the harness's own. */
  readonly user?: { readonly uid: number; readonly gid: number } | undefined;
  readonly stdio: readonly [input: Stream, output: Stream, errors: Stream];
  /** Records the processes, so that the next harness ends them if this one is killed. */
  readonly marks: RunMarks;
}

export class NodeProcess {
  readonly #node: string;
  readonly #child: ChildProcess;
  readonly #group: Group;
  #failure: string | undefined;
  /** The processes that `kill` signalled. Undefined unless `kill` ended this incarnation. */
  #killed: readonly ProcessEntry[] | undefined;
  #isTerminating = false;
  #leftOthers = false;
  #paused = false;
  /** Share of a processor. Below 1, the process is stopped for part of the time. */
  #share = 1;
  #dutyCycle: DutyCycle | undefined;
  /** A process that the harness stops only for a moment still counts as `running`. */
  #isStoppedBriefly = false;
  /** Signals are sent one after another, each when the last has taken effect. */
  readonly #enqueue = oneAtATime();
  /** Resolves when all processes have ended, and their output has been read. */
  readonly ended: Promise<void>;

  constructor({ node, command, args, env, cwd, user, stdio, marks }: NodeProcessPlan) {
    const { tag, descriptor } = newTag();
    try {
      this.#child = spawn(command, args, {
        cwd,
        ...user,
        env: { ...env, [TAG_VARIABLE]: tag },
        stdio: [...stdio, descriptor],
        // A session of its own: the terminal's Ctrl-C reaches only the harness, which then ends its nodes in order.
        detached: true,
      });
    } finally {
      closeSync(descriptor);
    }
    this.#node = node;
    this.#group = { leader: this.pid === undefined ? 'none' : markOf(this.pid), tag };
    this.#child.stdin?.on('error', () => undefined);
    const closed = new Promise((resolve) => this.#child.once('close', resolve));
    this.ended = new Promise((resolve) => {
      this.#child.once('exit', () => resolve(this.#killRemaining(closed)));
      this.#child.once('error', ({ message }) => {
        this.#failure = message;
        resolve();
      });
    });
    marks.set(node, this.#group);
  }

  /** Each is null unless the plan asks for a pipe. */
  get pipes(): Pick<ChildProcess, 'stdin' | 'stdout' | 'stderr'> {
    return this.#child;
  }

  /** Whether `kill` or `terminate` ended this incarnation. False if the program had already exited. */
  get wasKilled(): boolean {
    return this.#killed !== undefined || this.#isTerminating;
  }

  /** Whether other processes still ran when the first one ended by itself, as those of a daemon do. */
  get leftOthers(): boolean {
    return this.#leftOthers;
  }

  /** Cheaper than `state`, which may have to look at all processes. */
  get isDown(): boolean {
    return this.#leaderState() === 'down';
  }

  /** Undefined when the process could not be started. */
  get pid(): number | undefined {
    return this.#child.pid;
  }

  get exitCode(): number | null {
    return this.#child.exitCode;
  }

  get end(): string {
    if (this.#failure !== undefined) return this.#failure;
    const { exitCode, signalCode } = this.#child;
    return signalCode === null ? `exit code ${exitCode ?? 'unknown'}` : `signal ${signalCode}`;
  }

  /** The living processes. Several nodes can share one reading of the `table`. */
  members(table?: ProcessEntry[]): ProcessEntry[] {
    return membersOf(this.#group, table);
  }

  /**
   * The state as the operating system reports it: `paused` only if every process is stopped. A node that is stopped
   * only to slow it down counts as running.
   */
  state(): NodeState {
    const leader = this.#leaderState();
    if (leader !== 'paused') return leader;
    if (this.#isStoppedBriefly && !this.#paused) return 'running';
    return this.members().every(({ state }) => state === 'paused') ? 'paused' : 'running';
  }

  /** Ends all processes at once, also when paused; resolves when they have ended. */
  async kill(): Promise<void> {
    this.#dutyCycle?.end();
    if (!this.isDown) {
      // Stopped first, so that no process can fork, or react to the death of another.
      this.#signalGroup('SIGSTOP');
      this.#killed ??= killGroup(this.#group);
    }
    if (this.pid !== undefined) this.#child.kill('SIGKILL');
    await this.ended;
  }

  /** Signals only the first process, as a container engine does, and kills all that are left after `graceMs`. */
  async terminate(signal: NodeJS.Signals, graceMs: number): Promise<void> {
    if (!this.isDown) {
      this.#isTerminating = true;
      this.#child.kill(signal);
      await settledWithin(this.ended, graceMs);
    }
    await this.kill();
  }

  pause(): Promise<void> {
    return this.#enqueue(async () => {
      this.#dutyCycle?.end();
      this.#paused = true;
      await this.#signalUntil('SIGSTOP', 'paused');
    });
  }

  resume(): Promise<void> {
    return this.#enqueue(async () => {
      this.#paused = false;
      await this.#continue();
    });
  }

  /** Limits the process to this share of a processor, above 0; 1: no limit. */
  throttle(share: number): Promise<void> {
    return this.#enqueue(async () => {
      this.#share = share;
      if (!this.#paused) await this.#continue();
    });
  }

  /** Runs `act` while the process is stopped, so that the process cannot interfere. */
  whileStill<T>(act: () => T): Promise<T> {
    return this.#enqueue(async () => {
      if (this.#paused || this.isDown) return act();
      this.#dutyCycle?.end();
      this.#isStoppedBriefly = true;
      // A program may crash on its damaged files at any moment. That is not an error, since it cannot interfere.
      const unlessDown = (error: unknown): void => {
        if (!this.isDown) throw error;
      };
      try {
        await this.#signalUntil('SIGSTOP', 'paused').catch(unlessDown);
        return act();
      } finally {
        await this.#continue().catch(unlessDown);
      }
    });
  }

  /** Lets the process run again, within its share. */
  async #continue(): Promise<void> {
    this.#dutyCycle?.end();
    await this.#signalUntil('SIGCONT', 'running');
    this.#isStoppedBriefly = this.#share < 1;
    if (this.#isStoppedBriefly)
      this.#dutyCycle = new DutyCycle(this.#share, (signal) => this.#signalGroup(signal));
  }

  #leaderState(): NodeState {
    const { pid, exitCode, signalCode } = this.#child;
    if (pid === undefined || exitCode !== null || signalCode !== null) return 'down';
    const entry = findProcess(pid);
    if (entry === undefined) return 'down';
    // A tracer stops the process again and again, which is not a pause.
    return entry.isHeldByTracer && !this.#paused ? 'running' : entry.state;
  }

  /** Signals all processes that are still in the system's process group, atomically. */
  #signalGroup(signal: NodeJS.Signals): void {
    if (this.pid !== undefined) send(-this.pid, signal);
  }

  /** Sends the signal until it has its effect on all processes, including those that were started meanwhile. */
  async #signalUntil(signal: NodeJS.Signals, wanted: NodeState): Promise<void> {
    const startMs = performance.now();
    for (let attempt = 1; !this.isDown;) {
      this.#signalGroup(signal);
      const members = this.members();
      // A traced process looks the same in both states. It takes the signal before it runs any more of its code.
      for (const { pid, isHeldByTracer } of members) if (isHeldByTracer) send(pid, signal);
      const pending = members.filter(({ state, isHeldByTracer }) => state !== wanted && !isHeldByTracer);
      if (pending.length === 0) return;
      for (const { pid } of pending) send(pid, signal);
      const waitedMs = performance.now() - startMs;
      if (waitedMs > SIGNAL_MS_MAX) {
        const [{ pid, state }] = pending;
        throw new HarnessError(
          `${this.#node} is still ${state} ${SIGNAL_MS_MAX} ms after ${signal} (process ${pid})`,
        );
      }
      if (waitedMs > attempt * STUCK_MS) {
        // A parent in vfork cannot stop while its child is stopped, so all processes continue before the retry.
        for (const { pid } of members) send(pid, 'SIGCONT');
        attempt++;
      }
      await sleep(POLL_MS);
    }
    throw new HarnessError(`${this.#node} is down (${this.end}), so it cannot receive ${signal}`);
  }

  async #killRemaining(closed: Promise<unknown>): Promise<void> {
    this.#dutyCycle?.end();
    const others = this.#killed ?? killGroup(this.#group);
    this.#signalGroup('SIGKILL');
    this.#leftOthers = !this.wasKilled && others.length > 0;
    const deadline = performance.now() + SIGNAL_MS_MAX;
    while (others.some(({ mark }) => isAlive(mark)) && performance.now() < deadline) await sleep(POLL_MS);
    await settledWithin(closed, OUTPUT_MS_MAX);
    for (const pipe of this.#child.stdio) pipe?.destroy();
  }
}

/** Throws unless the node is down. `does` completes "only a node that is down …". */
export function requireDown(node: NodeId, state: NodeState, does: string): void {
  if (state !== 'down') throw new HarnessError(`${node} is ${state}: only a node that is down ${does}`);
}
