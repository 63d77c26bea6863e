/**
 * An evaluator that works in other processes, one per core. A scenario that kills its process, hangs or uses up all
 * memory is recorded as a failure of that scenario; the process is replaced, and the search goes on. A checker that
 * runs out of memory and a call of `process.exit()` say nothing about the system, so they are not such failures.
 *
 * Processes rather than threads: a simulation needs the event loop of a main thread, a heap that overflows takes all
 * threads with it, and only a process can be ended whatever it does.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { processorMsOf } from '../../engine/process-table.ts';
import { HarnessError, UsageError } from '../../base/errors.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { MIB, OUT_OF_MEMORY, memoryLimit, tellsOfMemory } from '../../base/threads/memory.ts';
import { timerMs, formatDuration } from '../../base/time.ts';
import type { Evaluator, Failure, Outcome, Extras } from './evaluate.ts';
import type { TestbedModules } from '../testbed.ts';
import type { Scenario } from '../../run/repro/scenario.ts';

/** Kinds of failures for a process that died, and for one that was ended because it did not answer. */
export const CRASH = 'crash';
export const RUN_AWAY = 'run-away';

/** Whether a failure of this kind ends the process that simulates it. */
export function isFatal(kind: string): boolean {
  return kind === CRASH || kind === RUN_AWAY;
}

export interface PoolOptions {
  /** Number of processes; default: one per core. Fewer start if the memory is too small for them. */
  readonly jobs?: number;
  /** Processes that start at once; default: all. The others start when there is work for them. */
  readonly warm?: number;
  /** Real time, on top of the simulated length, after which a process that has not answered is ended. */
  readonly stallMs?: number;
  /** Heap of each process. */
  readonly heapMib?: number;
  /** Whether V8 counts the code that runs, for `Extras.counted`. That slows every run down. */
  readonly coverage?: boolean;
}

const STALL_MS = 60_000;
/** Time that a process gets to start: on a busy machine, a slow start must not count as a scenario that hangs. */
const LOAD_MS = 60_000;
/** A process that uses `usedMs` of processor time within `withinMs` is still computing, rather than blocked. */
const BUSY = { usedMs: 20, withinMs: 2000 } as const;
const HEAP_MIB = 2048;
const HEAP_MIB_MIN = 128;
/** What a process needs besides its heap: Node.js itself, compiled code and new objects. */
const OVERHEAD_MIB = 160;
/** A later Node.js may have dropped one of `v8Flags`, and would then refuse to start. */
const NEWEST_TUNED_NODE = 24;
/** Share of the machine's or container's memory for all processes together. */
const MEMORY_SHARE = 0.75;
/** Time that a process gets to exit after its channel was closed. */
const LEAVE_MS = 500;
/** Characters of a dead process's stderr that are kept. */
const WORDS_MAX = 4000;

/**
 * Messages to a process: first `load`, then one scenario at a time. So an answer always belongs to the last question.
 */
export type Question =
  | { readonly kind: 'load'; readonly modules: TestbedModules; readonly coverage: boolean }
  | {
      readonly kind: 'evaluate';
      readonly modules: TestbedModules;
      readonly scenario: Scenario;
      readonly extras: Extras;
    };

export type Answer =
  /** Also sent when something could not be loaded: the first scenario then gets the error. */
  | { readonly kind: 'loaded' }
  | { readonly kind: 'outcome'; readonly outcome: Outcome }
  /** The run is over, and its checks begin. */
  | { readonly kind: 'checking' }
  /** A user's code is ending the process. */
  | { readonly kind: 'exited'; readonly why: string }
  /** A node never yields, and the process is about to end. */
  | { readonly kind: 'run-away'; readonly summary: string }
  /** The scenario cannot be run, or the harness failed. The process goes on. */
  | { readonly kind: 'error'; readonly error: 'usage' | 'harness'; readonly message: string };

/** Starts the processes. They load target, faults and checkers from these modules. */
export function poolEvaluator(modules: TestbedModules, options: PoolOptions = {}): Evaluator {
  return new Pool(modules, options);
}

/** As many of the processes as fit into the memory, and the heap of each. */
function fitIntoMemory(jobs: number): { readonly width: number; readonly heapMib: number } {
  const totalMib = (MEMORY_SHARE * memoryLimit()) / MIB;
  const width = Math.min(jobs, Math.max(1, Math.floor(totalMib / (HEAP_MIB_MIN + OVERHEAD_MIB))));
  const heapMib = Math.max(HEAP_MIB_MIN, Math.floor(totalMib / width) - OVERHEAD_MIB);
  return { width, heapMib: Math.min(HEAP_MIB, heapMib) };
}

interface Task {
  readonly modules: TestbedModules;
  readonly scenario: Scenario;
  readonly extras: Extras;
  /** Whether the task has used up its retry. After a crash it gets one, in case the crash had another cause. */
  readonly again: boolean;
  readonly resolve: (outcome: Outcome) => void;
  readonly reject: (error: Error) => void;
}

class Pool implements Evaluator {
  readonly width: number;
  readonly #modules: TestbedModules;
  readonly #stallMs: number;
  readonly #heapMib: number;
  readonly #coverage: boolean;
  readonly #members = new Set<Member>();
  readonly #waiting: Task[] = [];
  #closed = false;

  constructor(
    modules: TestbedModules,
    {
      jobs = availableParallelism(),
      warm = jobs,
      stallMs = STALL_MS,
      heapMib,
      coverage = false,
    }: PoolOptions,
  ) {
    const fitting = fitIntoMemory(jobs);
    this.width = fitting.width;
    this.#modules = modules;
    this.#stallMs = stallMs;
    this.#coverage = coverage;
    this.#heapMib = heapMib ?? fitting.heapMib;
    for (let index = 0; index < Math.min(warm, this.width); index++) this.#start();
  }

  evaluate(scenario: Scenario, extras: Extras = {}): Promise<Outcome> {
    if (this.#closed) return Promise.reject(closedError());
    return new Promise((resolve, reject) => {
      // A directory holds one run, so a run that is written gets no second try.
      const again = extras.written !== undefined;
      this.#waiting.push({
        modules: extras.modules ?? this.#modules,
        scenario,
        extras,
        again,
        resolve,
        reject,
      });
      this.#feed();
    });
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const { reject } of this.#waiting.splice(0)) reject(closedError());
    await Promise.all([...this.#members].map((member) => member.leave()));
  }

  #start(): void {
    const member = new Member(this.#waiting.at(0)?.modules ?? this.#modules, this.#heapMib, this.#coverage, {
      free: () => this.#feed(),
      gone: (task, failure) => this.#lost(member, task, failure),
    });
    this.#members.add(member);
  }

  #feed(): void {
    // Processes are replaced only when there is work. Otherwise a process that cannot start would be started for ever.
    const idle = (): number => [...this.#members].filter(({ busy }) => !busy).length;
    while (this.#waiting.length > idle() && this.#members.size < this.width) this.#start();
    for (const member of this.#members) {
      if (member.busy) continue;
      const task = this.#waiting.shift();
      if (task === undefined) return;
      member.take(task, this.#stallMs + task.scenario.timeLimitMs);
    }
  }

  /** Handles a process that has ended without answering this task. There is no failure if a checker is to blame. */
  #lost(member: Member, task: Task | undefined, failure: Failure | undefined): void {
    this.#members.delete(member);
    if (this.#closed) {
      task?.reject(closedError());
      return;
    }
    // The process may have died for another reason: a crash counts when it happens twice.
    if (task !== undefined && failure?.kind !== RUN_AWAY && !task.again)
      this.#waiting.unshift({ ...task, again: true });
    else task?.resolve(lostOutcome(task.scenario, failure));
    this.#feed();
  }
}

interface MemberEvents {
  readonly free: () => void;
  readonly gone: (task: Task | undefined, failure: Failure | undefined) => void;
}

class Member {
  readonly #child: ChildProcess;
  readonly #events: MemberEvents;
  #task: Task | undefined;
  #deadline: NodeJS.Timeout | undefined;
  /** Time for the task once the process has loaded everything. */
  #limitMs = 0;
  #loaded = false;
  /** Why the process was ended or is about to end. */
  #ranAway: string | undefined;
  #exited: string | undefined;
  #isChecking = false;
  #words = '';
  #gone = false;

  constructor(modules: TestbedModules, heapMib: number, coverage: boolean, events: MemberEvents) {
    this.#events = events;
    this.#child = fork(fileURLToPath(moduleBeside(import.meta.url, './pool-worker')), {
      execArgv: [...process.execArgv, ...v8Flags(heapMib)],
      // Code from the compile cache has no counters.
      env: coverage ? { ...process.env, NODE_DISABLE_COMPILE_CACHE: '1' } : process.env,
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    this.#child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#words = (this.#words + text).slice(-WORDS_MAX);
    });
    this.#child.on('message', (answer) => this.#answered(answer as Answer));
    this.#child.on('close', (code, signal) => this.#closed(signal ?? `exit code ${String(code)}`));
    this.#child.on('error', (error) => this.#failed(error));
    this.#send({ kind: 'load', modules, coverage });
  }

  get busy(): boolean {
    return this.#task !== undefined;
  }

  take(task: Task, limitMs: number): void {
    this.#task = task;
    this.#isChecking = false;
    this.#limitMs = limitMs;
    this.#endAfter(this.#loaded ? limitMs : LOAD_MS + limitMs);
    const { modules, scenario, extras } = task;
    this.#send({ kind: 'evaluate', modules, scenario, extras });
  }

  /** Closes the channel, so that the process exits, and kills it if it does not. */
  async leave(): Promise<void> {
    const { pid, exitCode, signalCode } = this.#child;
    if (pid !== undefined && exitCode === null && signalCode === null) {
      const late = setTimeout(() => this.#child.kill('SIGKILL'), LEAVE_MS);
      const left = once(this.#child, 'exit');
      if (this.#child.connected) this.#child.disconnect();
      await left;
      clearTimeout(late);
    }
    // A channel that was closed from this side gives no 'close' event.
    this.#closed('it was told to leave');
  }

  /**
   * Kills the process after `ms`. If it is still computing, only its processor time counts: the machine may be busy.
   */
  #endAfter(ms: number): void {
    const usedMs = (): number => processorMsOf(this.#child.pid ?? 0);
    const begun = usedMs();
    const lookAfter = (waitMs: number, before: number): void => {
      this.#deadline = setTimeout(() => {
        const now = usedMs();
        if (now - before >= BUSY.usedMs && now - begun < ms) {
          lookAfter(BUSY.withinMs, now);
          return;
        }
        this.#ranAway = `no answer within ${formatDuration(ms)} of real time`;
        this.#child.kill('SIGKILL');
      }, timerMs(waitMs));
    };
    clearTimeout(this.#deadline);
    lookAfter(ms, begun);
  }

  #send(question: Question): void {
    // Ignore errors in sending: the 'close' event reports a process that has ended.
    if (this.#child.connected) this.#child.send(question, () => undefined);
  }

  #answered(answer: Answer): void {
    if (answer.kind === 'loaded') {
      this.#loaded = true;
      if (this.#task !== undefined) this.#endAfter(this.#limitMs);
    } else if (answer.kind === 'checking') this.#isChecking = true;
    else if (answer.kind === 'exited') this.#exited = answer.why;
    else if (answer.kind === 'run-away') this.#ranAway = answer.summary;
    else this.#finish(answer);
  }

  #finish(answer: Extract<Answer, { kind: 'outcome' | 'error' }>): void {
    const task = this.#task;
    this.#task = undefined;
    clearTimeout(this.#deadline);
    if (answer.kind === 'outcome') task?.resolve(answer.outcome);
    else
      task?.reject(
        answer.error === 'usage' ? new UsageError(answer.message) : new HarnessError(answer.message),
      );
    this.#events.free();
  }

  /** A process that could not be started is a failure of the harness, not of its scenario. */
  #failed(error: Error): void {
    if (this.#child.pid !== undefined) return;
    this.#task?.reject(new HarnessError(`cannot start a process: ${error.message}`));
    this.#task = undefined;
    this.#closed('it never began');
  }

  #closed(how: string): void {
    if (this.#gone) return;
    this.#gone = true;
    clearTimeout(this.#deadline);
    const task = this.#task;
    this.#task = undefined;
    if (this.#exited !== undefined) task?.reject(new UsageError(this.#exited));
    this.#events.gone(this.#exited === undefined ? task : undefined, this.#failure(how));
  }

  #failure(how: string): Failure | undefined {
    if (this.#ranAway !== undefined) return { kind: RUN_AWAY, summary: this.#ranAway };
    const words = this.#words.trim();
    if (this.#isChecking && (how === 'SIGKILL' || tellsOfMemory(words))) return undefined;
    return {
      kind: CRASH,
      summary: `the process that ran it died (${how})${words === '' ? '' : `: ${words}`}`,
    };
  }
}

/**
 * Each run makes all of its objects anew. These flags let V8 learn their shapes early, and keep what it has learnt
 * from one run to the next.
 */
function v8Flags(heapMib: number): string[] {
  const limit = `--max-old-space-size=${heapMib}`;
  const major = Number.parseInt(process.versions.node);
  if (major > NEWEST_TUNED_NODE) return [limit];
  return [
    limit,
    `--initial-old-space-size=${Math.ceil(Math.min(heapMib, HEAP_MIB) / 8)}`,
    '--retain-maps-for-n-gc=50',
    '--no-flush-bytecode',
    '--no-lazy-feedback-allocation',
    // Otherwise a `for…in` loop that meets numbers as names is optimised and discarded for ever.
    // Node.js 22 lacks this flag.
    ...(major >= 24 ? ['--no-enable-enumerated-keyed-access-bytecode'] : []),
  ];
}

function closedError(): Error {
  return new HarnessError('the processes that evaluate scenarios were stopped');
}

/** The outcome of a scenario whose process did not survive. */
function lostOutcome(scenario: Scenario, failure: Failure | undefined): Outcome {
  const unknown = `the check ended early: ${OUT_OF_MEMORY}`;
  return {
    ...(failure === undefined
      ? { valid: 'unknown', unknown, harnessFailed: true }
      : { valid: false, failure }),
    operations: 0,
    faults: scenario.faults.map(({ plan }) => `${plan.family} ${plan.kind}`),
    simulatedMs: 0,
    checksum: '',
    features: [],
  };
}
