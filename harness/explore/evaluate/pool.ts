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
import { processorMsOf, readWaitedMs } from '../../platform/process-table.ts';
import { sum } from '../../base/collections.ts';
import { HarnessError, UsageError } from '../../base/errors.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { MIB, OUT_OF_MEMORY, memoryLimit, isOutOfMemory } from '../../base/threads/memory.ts';
import { Pool, PoolWorker } from '../../base/threads/pool.ts';
import type { Channel } from '../../base/threads/thread.ts';
import { timerMs, formatDuration } from '../../base/time.ts';
import type { Evaluator, Failure, Outcome, Extras } from './evaluate.ts';
import { findMigrated, nameMigration } from '../../external/app/migration.ts';
import { describeCut } from '../../run/drive/cut.ts';
import type { TestbedModules } from '../../run/testbed.ts';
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
/** A process that uses `usedMs` of CPU time within `withinMs` is still computing, rather than blocked. */
const BUSY = { usedMs: 20, withinMs: 2000 } as const;
/** Time beyond `Extras.realLimitMs` to end a run and check it. The guard against endless loops needs less. */
const OVERTIME_MS = 8000;
const SLOW_RUN_MS = 5000;
const HEAP_MIB = 2048;
const HEAP_MIB_MIN = 128;
/** What a process needs besides its heap: Node.js itself, compiled code and new objects. */
const OVERHEAD_MIB = 160;
/** A later Node.js may have dropped one of `v8Flags`, and would then refuse to start. */
const NEWEST_TUNED_NODE = 24;
/** Share of the machine's or container's memory for all processes together. */
const MEMORY_SHARE = 0.75;
/** Time that a process gets to exit after its channel was closed. */
const EXIT_MS = 500;
/** Characters of a dead process's stderr that are kept. */
const STDERR_MAX = 4000;
const ERRORS = { usage: UsageError, harness: HarnessError };

/**
 * Messages to a process: first `load`, then one scenario at a time. So a response always belongs to the last request.
 */
export type WorkerRequest =
  | { readonly kind: 'load'; readonly modules: TestbedModules; readonly coverage: boolean }
  | {
      readonly kind: 'evaluate';
      readonly modules: TestbedModules;
      readonly scenario: Scenario;
      readonly extras: Extras;
      /** The directory with the result of the application's migration. */
      readonly migrated: string | undefined;
    };

export type WorkerResponse =
  /** Also sent when something could not be loaded: the first scenario then gets the error. */
  | { readonly kind: 'loaded' }
  | { readonly kind: 'outcome'; readonly outcome: Outcome }
  /** The simulated time of an application has advanced, so its run does not hang. */
  | { readonly kind: 'advanced'; readonly simulatedMs: number }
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
  const { jobs = availableParallelism(), warm = jobs, stallMs = STALL_MS, coverage = false } = options;
  const { width, heapMib } = fitIntoMemory(jobs);
  const settings = { stallMs, coverage, heapMib: options.heapMib ?? heapMib };
  const pool = new Pool(width, () => new SimulatorProcess(settings));
  for (const worker of pool.workers.slice(0, warm)) worker.connect({ kind: 'load', modules, coverage });
  return {
    width,
    evaluate: (scenario, extras = {}) =>
      pool.use((worker) => worker.evaluate(extras.modules ?? modules, scenario, extras)),
    describeSlowRun() {
      const runs = pool.workers.flatMap(({ current }) => current ?? []).sort((a, b) => a.begunMs - b.begunMs);
      return describeSlowRun(runs.at(0));
    },
    waitedMs: () => sum([process, ...pool.workers].map(({ pid = 0 }) => readWaitedMs(pid))) / width,
    close: () => pool.close(),
  };
}

/** As many of the processes as fit into the memory, and the heap of each. */
function fitIntoMemory(jobs: number): { readonly width: number; readonly heapMib: number } {
  const totalMib = (MEMORY_SHARE * memoryLimit()) / MIB;
  const width = Math.min(jobs, Math.max(1, Math.floor(totalMib / (HEAP_MIB_MIN + OVERHEAD_MIB))));
  const heapMib = Math.max(HEAP_MIB_MIN, Math.floor(totalMib / width) - OVERHEAD_MIB);
  return { width, heapMib: Math.min(HEAP_MIB, heapMib) };
}

type ProcessSettings = Required<Pick<PoolOptions, 'stallMs' | 'heapMib' | 'coverage'>>;

/** A process has ended without an outcome. There is no failure if a checker or the real time limit is to blame. */
interface Death {
  readonly diedOf: Failure | undefined;
  /** Present if it was ended because of `Extras.realLimitMs`. */
  readonly overdue?: string;
}

interface CurrentRun {
  readonly seed: string;
  readonly begunMs: number;
  readonly realLimitMs: number | undefined;
  simulatedMs?: number;
  isChecking?: boolean;
  /** Fires at `realLimitMs`. From then on, the process has `OVERTIME_MS`, whatever it reports. */
  timer?: NodeJS.Timeout;
  isOverdue?: boolean;
}

function describeSlowRun(run: CurrentRun | undefined): string | undefined {
  const tookMs = performance.now() - (run?.begunMs ?? Infinity);
  if (run === undefined || tookMs < SLOW_RUN_MS) return undefined;
  const reached =
    run.simulatedMs === undefined ? '' : `, for ${formatDuration(run.simulatedMs)} of simulated time`;
  return `seed ${run.seed} has taken ${formatDuration(tookMs)}${run.isChecking ? ', and is being checked' : reached}`;
}

class SimulatorProcess extends PoolWorker<WorkerRequest, Outcome | Death> {
  readonly #settings: ProcessSettings;
  /** Time for the current scenario once the process has loaded everything. */
  #limitMs = 0;
  current: CurrentRun | undefined;
  pid: number | undefined;

  constructor(settings: ProcessSettings) {
    super();
    this.#settings = settings;
  }

  async evaluate(modules: TestbedModules, scenario: Scenario, extras: Extras): Promise<Outcome> {
    const migrating = findMigrated(nameMigration('process', modules.targetModule, scenario.variant));
    const migrated = migrating && (await migrating);
    const request = { kind: 'evaluate', modules, scenario, extras, migrated } as const;
    this.#limitMs = this.#settings.stallMs + scenario.timeLimitMs;
    let result = await this.#runOnce(request);
    // The process may have died for another reason, so a crash counts when it happens twice. But a directory holds one
    // run, so a run that is written gets no second try.
    const isCrash = 'diedOf' in result && result.diedOf?.kind !== RUN_AWAY && result.overdue === undefined;
    if (isCrash && extras.written === undefined) result = await this.#runOnce(request);
    return 'diedOf' in result ? lostOutcome(scenario, result) : result;
  }

  async #runOnce(request: Extract<WorkerRequest, { kind: 'evaluate' }>): Promise<Outcome | Death> {
    const { realLimitMs } = request.extras;
    const current: CurrentRun = { seed: request.scenario.seed, begunMs: performance.now(), realLimitMs };
    this.current = current;
    try {
      return await this.run(request);
    } finally {
      clearTimeout(current.timer);
      this.current = undefined;
    }
  }

  protected start({ modules }: WorkerRequest): Channel<WorkerRequest> {
    const child = forkWorker(this.#settings);
    this.pid = child.pid;
    let isLoaded = false;
    /** Says why the process is about to end. */
    let lastMessage: Extract<WorkerResponse, { kind: 'exited' | 'run-away' }> | undefined;
    let stderr = '';
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      stderr = (stderr + text).slice(-STDERR_MAX);
    });
    child.on('message', (message: WorkerResponse) => {
      if (message.kind === 'loaded' || message.kind === 'advanced') {
        isLoaded = true;
        if (this.current === undefined) return;
        if (message.kind === 'advanced') this.current.simulatedMs = message.simulatedMs;
        this.#watch(child, this.current);
      } else if (message.kind === 'checking') {
        if (this.current !== undefined) this.current.isChecking = true;
      } else if (message.kind === 'outcome') this.pending?.resolve(message.outcome);
      else if (message.kind === 'error') this.pending?.reject(new ERRORS[message.error](message.message));
      else lastMessage = message;
    });
    child.on('close', (code, signal) => {
      if (lastMessage?.kind === 'exited') this.pending?.reject(new UsageError(lastMessage.why));
      const isChecking = this.current?.isChecking === true;
      const crash = explainCrash(signal ?? `exit code ${String(code)}`, stderr.trim(), isChecking);
      this.abandon({ diedOf: lastMessage?.kind === RUN_AWAY ? lastMessage : crash });
    });
    child.on('error', (error) => {
      // The 'close' event reports a process that takes no messages. One that never began is a failure of the harness.
      if (child.pid !== undefined) return;
      this.pending?.reject(new HarnessError(`cannot start a worker process: ${error.message}`));
      void this.stop();
    });
    const send = (request: WorkerRequest): void => {
      if (child.connected) child.send(request, () => undefined);
    };
    send({ kind: 'load', modules, coverage: this.#settings.coverage });
    return {
      post: (request) => {
        if (isLoaded && this.current !== undefined) this.#watch(child, this.current);
        else this.#killAfter(child, this.#limitMs + LOAD_MS);
        send(request);
      },
      end: () => endProcess(child),
    };
  }

  /** Call when the process begins the run, and at each sign of life. */
  #watch(child: ChildProcess, run: CurrentRun): void {
    if (run.isOverdue) return;
    this.#killAfter(child, this.#limitMs);
    if (run.realLimitMs === undefined) return;
    run.timer ??= setTimeout(() => {
      run.isOverdue = true;
      this.#killAfter(child, OVERTIME_MS);
    }, timerMs(run.realLimitMs));
  }

  /** If the process is still computing, only its CPU time counts: the machine may be busy. */
  #killAfter(child: ChildProcess, ms: number): void {
    const cpuMs = (): number => processorMsOf(child.pid ?? 0);
    const begun = cpuMs();
    const check = (before: number): void => {
      const now = cpuMs();
      if (now - before >= BUSY.usedMs && now - begun < ms) {
        this.timer = setTimeout(check, BUSY.withinMs, now);
        return;
      }
      child.kill('SIGKILL');
      const summary = `the simulation did not respond within ${formatDuration(ms)} of real time`;
      const { isOverdue, isChecking } = this.current ?? {};
      const overdue = describeCut(isChecking ? 'it was being checked' : 'the simulation did not respond');
      this.abandon(isOverdue ? { diedOf: undefined, overdue } : { diedOf: { kind: RUN_AWAY, summary } });
    };
    clearTimeout(this.timer);
    this.timer = setTimeout(check, timerMs(ms), begun);
  }
}

function forkWorker({ heapMib, coverage }: ProcessSettings): ChildProcess {
  return fork(fileURLToPath(moduleBeside(import.meta.url, './pool-worker')), {
    execArgv: [...process.execArgv, ...v8Flags(heapMib)],
    // Code from the compile cache has no counters.
    env: coverage ? { ...process.env, NODE_DISABLE_COMPILE_CACHE: '1' } : process.env,
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  });
}

/** Closes the channel, so that the process exits, and kills it if it does not. */
async function endProcess(child: ChildProcess): Promise<void> {
  // A late event must not settle the task of the next process.
  child.removeAllListeners('message').removeAllListeners('close');
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  const timer = setTimeout(() => child.kill('SIGKILL'), EXIT_MS);
  const exited = once(child, 'exit');
  if (child.connected) child.disconnect();
  await exited;
  clearTimeout(timer);
}

/** Undefined if a checker ran out of memory. */
function explainCrash(status: string, stderr: string, isChecking: boolean): Failure | undefined {
  if (isChecking && (status === 'SIGKILL' || isOutOfMemory(stderr))) return undefined;
  return {
    kind: CRASH,
    summary: `the process that ran the simulation died (${status})${stderr && `: ${stderr}`}`,
  };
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

/** The outcome of a scenario whose process did not survive. */
function lostOutcome(scenario: Scenario, { diedOf: failure, overdue }: Death): Outcome {
  const why =
    overdue === undefined
      ? { unknown: `the check ended early: ${OUT_OF_MEMORY}`, harnessFailed: true }
      : { unknown: overdue, wasCutShort: true };
  return {
    ...(failure === undefined ? { valid: 'unknown', ...why } : { valid: false, failure }),
    operations: 0,
    faults: scenario.faults.map(({ plan }) => `${plan.family} ${plan.kind}`),
    simulatedMs: 0,
    checksum: '',
    features: [],
  };
}
