/**
 * A real PostgreSQL or Redis as a node of a simulation. An imitation would lack the locks and isolation levels in which
 * applications have their bugs. A preloaded library (turns/) gives the server simulated time, randomness and sockets,
 * and this class lets one of its processes run at a time, until that process would wait. Where several could run, the
 * seed chooses. A turn takes no simulated time, so races inside a statement that never waits stay hidden.
 */
import { constants } from 'node:os';
import { HarnessError } from '../../../base/errors.ts';
import { formatDuration } from '../../../base/time.ts';
import type { NodeState } from '../../../cluster/cluster.ts';
import type { InstanceOptions } from '../../../simulator/application/instance.ts';
import { type SimEvent, type Subject, createSubject } from '../../../simulator/event-queue.ts';
import { runOnHost } from '../../../simulator/guard/host.ts';
import type { MomentRandom } from '../../../simulator/moment-random.ts';
import type { StreamEnd } from '../../../simulator/builtins/network/stream-end.ts';
import { EPOCH_MS, EVENT, type World } from '../../../simulator/world.ts';
import { DATABASES } from '../../../databases/kinds.ts';
import type { ServerProgram } from '../../system.ts';
import { Connections } from './connections.ts';
import { type Input, Keeper, type Moment, type Note } from './keeper.ts';

const TURN_LIMIT_MS = 30_000;
/** Limits the turns in one event, so that processes that keep waking each other cannot freeze simulated time. */
const TURNS_AT_ONCE = 1000;
/** Redis 8 on Arm reads the time from a register, which no library can replace. */
const READS_REAL_CLOCK = /\* monotonic clock: (?!POSIX)/;
const NO_DEADLINE = Infinity;
const NOTHING: Input = { kind: 'nothing' };

export interface ServerOptions extends Pick<InstanceOptions, 'id' | 'wall' | 'output' | 'exited'> {
  readonly world: World;
  readonly program: ServerProgram;
  /** A process has died or hung. The server is then down. */
  readonly fail: (error: Error) => void;
  /** The CPU time that one turn may take, and the time for which it may be blocked. */
  readonly turnLimitMs?: number;
}

interface ServerProcess {
  /** The real id, which must not influence the run. */
  pid: number;
  readonly parent?: ServerProcess;
  readonly inbox: Input[];
  timer?: { readonly event: SimEvent; readonly deadlineUs: number } | undefined;
}

export class SimulatedServer {
  readonly #options: ServerOptions;
  readonly #subject: Subject;
  readonly #random: MomentRandom;
  readonly #processes = new Map<number, ServerProcess>();
  readonly #ready = new Set<ServerProcess>();
  #acquired: Keeper | undefined;
  #main: ServerProcess = { pid: 0, inbox: [] };
  #connections = new Connections(() => undefined);
  #state: NodeState = 'down';
  #isListening = false;
  #isGivingTurns = false;
  #seed = 0;
  #clockMs = 0;
  #unreportedLog = '';
  #unreportedEnding: Note | undefined;

  constructor(options: ServerOptions) {
    this.#options = options;
    this.#subject = createSubject(options.id);
    this.#random = options.world.place(`server/${options.id}`);
  }

  get state(): NodeState {
    return this.#state;
  }

  get isListening(): boolean {
    return this.#isListening;
  }

  get #keeper(): Keeper {
    if (this.#acquired === undefined) throw new Error(`${this.#options.id} is not prepared, or is closed`);
    return this.#acquired;
  }

  /** Does the real work before the first start, and gives the server fresh data. */
  prepare(): Promise<void> {
    const { program, turnLimitMs = TURN_LIMIT_MS } = this.#options;
    return new Promise((resolve) => {
      this.#acquired ??= runOnHost(undefined, () => Keeper.acquire(program, turnLimitMs));
      resolve();
    });
  }

  /** A restart finds the data as it was left. */
  start(): void {
    if (this.#state !== 'down') return;
    this.#seed = this.#random.here().int(2 ** 32);
    this.#main = { pid: 0, inbox: [] };
    this.#connections = new Connections(
      (pid, inputs) => this.#changeAndRun(() => this.#wake(pid, inputs)),
      DATABASES[this.#options.program.kind].simulation.rewriteOutput,
    );
    this.#changeAndRun(() => {
      this.#keeper.start(this.#readMoment());
      this.#state = 'running';
      this.#readTurnNotes(this.#main);
    });
  }

  kill(): void {
    if (this.#state !== 'down') this.#changeAndRun(() => this.#stop());
  }

  /** Sends the stop signal. The shutdown takes simulated time. */
  terminate(): void {
    if (this.#state === 'down') return;
    this.#changeAndRun(() => {
      this.#keeper.signal(this.#main.pid, DATABASES[this.#options.program.kind].simulation.stopSignal);
      this.#ready.add(this.#main);
    });
  }

  pause(): void {
    if (this.#state === 'running') this.#state = 'paused';
  }

  resume(): void {
    if (this.#state === 'paused') this.#changeAndRun(() => (this.#state = 'running'));
  }

  /** Takes a connection that the client already sees as open. */
  accept(end: StreamEnd): void {
    if (this.#isListening) {
      this.#connections.add(end);
      this.#changeAndRun(() => this.#wake(this.#main.pid, [{ kind: 'dial' }]));
    } else {
      end.send('reset');
      end.close();
    }
  }

  /** Asks the main process for its wall clock. If it cannot run, returns what it would be told. */
  readClock(): number {
    if (this.#state !== 'running') return this.#options.wall();
    this.#changeAndRun(() => this.#ready.add(this.#main));
    return this.#clockMs;
  }

  close(): Promise<void> {
    this.kill();
    runOnHost(undefined, () => this.#acquired?.release());
    this.#acquired = undefined;
    return Promise.resolve();
  }

  /**
   * Makes a change, and gives turns until all processes wait. A nested call only makes its change, because the outer
   * call is still giving turns. The owner's callbacks come last, since they may call this server again.
   */
  #changeAndRun(change: () => void): void {
    if (this.#isGivingTurns) {
      change();
      return;
    }
    this.#isGivingTurns = true;
    try {
      runOnHost(undefined, () => {
        change();
        this.#giveTurns();
      });
    } finally {
      this.#isGivingTurns = false;
    }
    this.#report();
  }

  #report(): void {
    const { id, output, exited, fail } = this.#options;
    const ending = this.#unreportedEnding;
    const lines = this.#unreportedLog.slice(0, this.#unreportedLog.lastIndexOf('\n') + 1);
    this.#unreportedEnding = undefined;
    this.#unreportedLog = this.#unreportedLog.slice(lines.length);
    if (lines !== '') output(lines);
    if (ending?.kind === 'exited') exited(`exit code ${ending.subject}`);
    else if (ending !== undefined) fail(explainFailure(ending, this.#options));
    else if (READS_REAL_CLOCK.test(lines)) {
      this.kill();
      const problem = "this Redis reads the CPU's own clock, which cannot be simulated";
      fail(new HarnessError(`${id}: ${problem}; put Redis 7 on PATH, or use --runtime process`));
    }
  }

  #wake(pid: number, inputs: readonly Input[] = []): void {
    const woken = this.#processes.get(pid);
    if (woken === undefined) return;
    woken.inbox.push(...inputs);
    this.#ready.add(woken);
  }

  #giveTurns(): void {
    const ready = this.#ready;
    for (let turns = 0; ready.size > 0 && this.#state === 'running'; turns++) {
      if (turns === TURNS_AT_ONCE) {
        this.#options.world.after(1, EVENT.wait, () => this.#changeAndRun(() => undefined), this.#subject);
        return;
      }
      const index = ready.size === 1 ? 0 : this.#random.here().int(ready.size);
      const next = [...ready][index];
      // A turn delivers one input, so a process with more of them stays ready.
      if (next.inbox.length <= 1) ready.delete(next);
      this.#giveTurn(next, next.inbox.shift() ?? NOTHING);
    }
  }

  #giveTurn(next: ServerProcess, input: Input): void {
    this.#keeper.wake(next.pid, this.#readMoment(), input);
    this.#readTurnNotes(next);
  }

  #readMoment(): Moment {
    const { world, wall } = this.#options;
    const wallOffsetUs = EPOCH_MS * 1000 + Math.round((wall() - world.wall()) * 1000);
    return { nowUs: Math.floor(world.now / 1000), wallOffsetUs, seed: this.#seed };
  }

  /** A turn ends with the note `parked`, when the process would wait. */
  #readTurnNotes(running: ServerProcess): void {
    const exitedPids: number[] = [];
    let note: Note;
    while ((note = this.#keeper.readNote()).kind !== 'parked') {
      if (note.kind === 'left') exitedPids.push(note.subject);
      else if (!this.#tryApplyNote(note, running)) {
        this.#unreportedEnding = note;
        this.#stop();
        return;
      }
    }
    this.#connections.flush();
    // The note `parked` has two doubles: the process's next deadline and its wall clock, in microseconds.
    this.#setTimer(running, note.bytes.readDoubleLE(0));
    this.#clockMs = note.bytes.readDoubleLE(8) / 1000;
    for (const pid of exitedPids) this.#reap(pid);
  }

  /** Returns false if the note ends the server. */
  #tryApplyNote({ kind, subject, bytes }: Note, running: ServerProcess): boolean {
    const connections = this.#connections;
    if (kind === 'sent') connections.write(subject, bytes);
    else if (kind === 'woke') this.#wake(subject);
    else if (kind === 'accepted') connections.hold(subject, running.pid);
    else if (kind === 'watches') connections.setReader(subject, running.pid);
    else if (kind === 'closed') connections.release(subject, running.pid);
    else if (kind === 'listens') this.#isListening = subject === 1;
    else if (kind === 'logged') this.#unreportedLog += this.#keeper.readLog();
    else if (kind === 'started') {
      running.pid = subject;
      this.#processes.set(subject, running);
    } else if (kind === 'forked') {
      this.#processes.set(subject, { pid: subject, parent: running, inbox: [] });
      connections.inherit(running.pid, subject);
      this.#wake(subject);
    } else return false;
    return true;
  }

  #setTimer(parked: ServerProcess, deadlineUs: number): void {
    const { world } = this.#options;
    if (deadlineUs === parked.timer?.deadlineUs) return;
    if (parked.timer !== undefined) world.cancel(parked.timer.event);
    parked.timer = undefined;
    if (deadlineUs === NO_DEADLINE) return;
    const wake = (): void => {
      parked.timer = undefined;
      this.#changeAndRun(() => this.#ready.add(parked));
    };
    const ms = Math.max(0, deadlineUs * 1000 - world.now) / 1e6;
    parked.timer = { event: world.after(ms, EVENT.wait, wake, this.#subject), deadlineUs };
  }

  /** The parent goes next, because only it can wait until the process has really ended. */
  #reap(pid: number): void {
    const exited = this.#processes.get(pid);
    if (exited?.parent === undefined) return;
    this.#removeProcess(exited);
    this.#connections.releaseAll(pid);
    this.#giveTurn(exited.parent, { kind: 'reap', subject: pid });
  }

  #removeProcess(ended: ServerProcess): void {
    this.#setTimer(ended, NO_DEADLINE);
    this.#processes.delete(ended.pid);
    this.#ready.delete(ended);
  }

  #stop(): void {
    this.#state = 'down';
    this.#isListening = false;
    this.#keeper.kill();
    this.#unreportedLog += this.#keeper.readLog();
    if (this.#unreportedLog !== '' && !this.#unreportedLog.endsWith('\n')) this.#unreportedLog += '\n';
    this.#connections.closeAll([...this.#ready].flatMap(({ inbox }) => inbox));
    for (const ended of this.#processes.values()) this.#removeProcess(ended);
  }
}

function explainFailure({ kind, subject }: Note, options: ServerOptions): HarnessError {
  const { id, program, world, turnLimitMs = TURN_LIMIT_MS } = options;
  const limit = formatDuration(turnLimitMs);
  const signal = Object.entries(constants.signals).find(([, number]) => number === subject)?.[0];
  const causes: Partial<Record<Note['kind'], string>> = {
    spins:
      `hangs: it has used ${limit} of CPU time without waiting. ` +
      'Simulated time stands still meanwhile, so no timeout ends an endless query or script',
    blocks: `hangs: it has been blocked for ${limit} by something that is not simulated`,
  };
  const cause =
    causes[kind] ??
    `died${signal === undefined ? '' : ` of ${signal}`}, although no fault killed it. ` +
      'It may have crashed, or the machine may be out of memory';
  return new HarnessError(
    `${id}: at ${formatDuration(world.now / 1e6)} of simulated time, a process of ${program.kind} ${cause}. ` +
      `See the log of ${id}, or use --runtime process`,
  );
}
