/**
 * An evaluator that simulates scenarios in worker processes (pool-worker.ts), by default one per core. If a scenario
 * kills its process, hangs or uses up all memory, that is a failure of the scenario. The process is replaced, and the
 * search goes on. A checker that runs out of memory, or a call of `process.exit()`, says nothing about the system under
 * test, and is not such a failure.
 *
 * The workers are processes and not threads for three reasons: a simulation needs the event loop of a main thread, a
 * heap that overflows takes all threads with it, and only a process can be ended whatever it does.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { sum } from '../../base/collections.ts';
import { HarnessError, UsageError } from '../../base/errors.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { MIB, OUT_OF_MEMORY, memoryLimit, isOutOfMemory } from '../../base/threads/memory.ts';
import { Pool, PoolWorker } from '../../base/threads/pool.ts';
import type { Channel } from '../../base/threads/thread.ts';
import { timerMs, formatDuration } from '../../base/time.ts';
import { findMigrated, nameMigration } from '../../external/app/migration.ts';
import { processorMsOf, readWaitedMs } from '../../platform/process-table.ts';
import { describeCut } from '../../run/drive/cut.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { TestbedModules } from '../../run/testbed.ts';
import type { Evaluator, Failure, Outcome, EvaluateOptions } from './evaluate.ts';

/** The `Failure.kind` of a scenario whose process died. */
export const CRASH = 'crash';
/** The `Failure.kind` of a scenario whose process was ended because it did not respond, as in an endless loop. */
export const RUN_AWAY = 'run-away';

/** Whether a failure of this kind ends the process that simulates it. */
export function isFatal(kind: string): boolean {
  return kind === CRASH || kind === RUN_AWAY;
}

export interface PoolOptions {
  /** The number of processes. Default: one per core. Fewer start if the memory is too small for them. */
  readonly jobs?: number;
  /** The number of processes that start at once. The others start when there is work for them. Default: all. */
  readonly warm?: number;
  /** A process is ended if it does not respond for this much real time plus the scenario's time limit. */
  readonly stallMs?: number;
  /** The heap limit of each process. Default: an equal share of the memory. */
  readonly heapMib?: number;
  /** Whether V8 counts the code that runs, for `EvaluateOptions.counted`. Counting slows every run down. */
  readonly coverage?: boolean;
}

const DEFAULT_STALL_MS = 60_000;
/** The extra time for a new process. On a busy machine, a slow start must not count as a scenario that hangs. */
const LOAD_MS = 60_000;
/** A process that uses `cpuMs` of CPU time within `withinMs` is still computing, and not blocked. */
const BUSY = { cpuMs: 20, withinMs: 2000 } as const;
/**
 * The time beyond `EvaluateOptions.realLimitMs` in which a process must end its run and check it. It is long enough
 * for the process's own guard to report an endless loop first.
 */
const OVERTIME_MS = 8000;
/** The status line mentions a run that has taken longer than this. */
const SLOW_RUN_MS = 5000;
/** The time that a process gets to exit after its channel was closed. */
const EXIT_MS = 500;
/** The report of a crash quotes this many characters from the end of the process's stderr. */
const STDERR_CHARACTERS_MAX = 4000;

/** The share of the machine's or container's memory for all worker processes together. */
const MEMORY_SHARE = 0.75;
const HEAP_MIB_MIN = 128;
const HEAP_MIB_MAX = 2048;
/** The memory that a process needs besides its heap: Node.js itself, compiled code and new objects. */
const OVERHEAD_MIB = 160;
/** The share of its heap that a process may fill before V8 first collects old objects. */
const INITIAL_HEAP_SHARE = 1 / 8;
/** A later Node.js gets no tuning flags. It may have dropped one of them, and would then refuse to start. */
const NEWEST_TUNED_NODE = 24;

/** A process gets `load` first, and then one scenario at a time. So a response always belongs to the last request. */
export type WorkerRequest =
  | { readonly kind: 'load'; readonly modules: TestbedModules; readonly coverage: boolean }
  | {
      readonly kind: 'evaluate';
      readonly modules: TestbedModules;
      readonly scenario: Scenario;
      readonly options: EvaluateOptions;
      /** The directory with an application's migrated databases, so that the process need not migrate again. */
      readonly migrated: string | undefined;
    };

export type WorkerResponse =
  /** The process is ready. If the target could not be loaded, the first scenario gets that error. */
  | { readonly kind: 'loaded' }
  | { readonly kind: 'outcome'; readonly outcome: Outcome }
  /** The simulated time of a server or an application has advanced, so its run does not hang. */
  | { readonly kind: 'advanced'; readonly simulatedMs: number }
  /** The run is over, and its checks begin. */
  | { readonly kind: 'checking' }
  /** The user's code is ending the process. */
  | { readonly kind: 'exited'; readonly why: string }
  /** A node never yields, and the process is about to end. */
  | { readonly kind: 'run-away'; readonly summary: string }
  /** The scenario cannot be run, or the harness failed. The process goes on. */
  | { readonly kind: 'error'; readonly error: 'usage' | 'harness'; readonly message: string };

const ERROR_CLASSES = { usage: UsageError, harness: HarnessError };

/** Starts the processes. They load the target, the faults and the checkers from these modules. */
export function poolEvaluator(modules: TestbedModules, poolOptions: PoolOptions = {}): Evaluator {
  const {
    jobs = availableParallelism(),
    warm = jobs,
    stallMs = DEFAULT_STALL_MS,
    coverage = false,
  } = poolOptions;
  const { width, heapMib } = fitIntoMemory(jobs);
  const settings = { stallMs, coverage, heapMib: poolOptions.heapMib ?? heapMib };
  const pool = new Pool(width, () => new SimulatorProcess(settings));
  for (const worker of pool.workers.slice(0, warm)) worker.connect({ kind: 'load', modules, coverage });
  return {
    width,
    evaluate: (scenario, options = {}) =>
      pool.use((worker) => worker.evaluate(options.modules ?? modules, scenario, options)),
    describeSlowRun() {
      const runs = pool.workers.flatMap(({ currentRun }) => currentRun ?? []);
      const oldest = runs.sort((a, b) => a.begunMs - b.begunMs).at(0);
      return oldest && describeIfSlow(oldest);
    },
    waitedMs: () => sum([process, ...pool.workers].map(({ pid = 0 }) => readWaitedMs(pid))) / width,
    close: () => pool.close(),
  };
}

/** How many of the wanted processes fit into the memory, and how large the heap of each can be. */
function fitIntoMemory(jobs: number): { readonly width: number; readonly heapMib: number } {
  const totalMib = (MEMORY_SHARE * memoryLimit()) / MIB;
  const width = Math.min(jobs, Math.max(1, Math.floor(totalMib / (HEAP_MIB_MIN + OVERHEAD_MIB))));
  const heapMib = Math.max(HEAP_MIB_MIN, Math.floor(totalMib / width) - OVERHEAD_MIB);
  return { width, heapMib: Math.min(HEAP_MIB_MAX, heapMib) };
}

type ProcessSettings = Required<Pick<PoolOptions, 'stallMs' | 'heapMib' | 'coverage'>>;

/** A process has ended without sending an outcome. */
interface Death {
  /** The scenario's failure. Undefined if a checker ran out of memory, or if the real time was up. */
  readonly diedOf: Failure | undefined;
  /** If the process was ended because of `EvaluateOptions.realLimitMs`: the explanation for the user. */
  readonly overdueReason?: string;
}

/** What the pool knows about the scenario that a process is evaluating. */
interface CurrentRun {
  readonly seed: string;
  readonly begunMs: number;
  readonly realLimitMs: number | undefined;
  /** The simulated time that the process has reported last. */
  simulatedMs?: number;
  isChecking?: boolean;
  /** Fires at `realLimitMs`, and sets `isOverdue`. */
  overdueTimer?: NodeJS.Timeout;
  /** An overdue process is ended after `OVERTIME_MS`, even if it reports progress. */
  isOverdue?: boolean;
}

/** One start of a worker process. */
interface Worker {
  readonly child: ChildProcess;
  isLoaded: boolean;
  /** The message in which the process has announced its end. */
  exitMessage?: Extract<WorkerResponse, { kind: 'exited' | 'run-away' }>;
  stderrTail: string;
}

function describeIfSlow({ seed, begunMs, simulatedMs, isChecking }: CurrentRun): string | undefined {
  const tookMs = performance.now() - begunMs;
  if (tookMs < SLOW_RUN_MS) return undefined;
  const line = `seed ${seed} has taken ${formatDuration(tookMs)}`;
  if (isChecking) return `${line}, and is being checked`;
  return simulatedMs === undefined ? line : `${line}, for ${formatDuration(simulatedMs)} of simulated time`;
}

/** One slot of the pool. After its process has died, the base class calls `start` again for the next scenario. */
class SimulatorProcess extends PoolWorker<WorkerRequest, Outcome | Death> {
  readonly #settings: ProcessSettings;
  /** How long the loaded process may stay silent during the current scenario. */
  #silenceLimitMs = 0;
  currentRun: CurrentRun | undefined;
  pid: number | undefined;

  constructor(settings: ProcessSettings) {
    super();
    this.#settings = settings;
  }

  async evaluate(modules: TestbedModules, scenario: Scenario, options: EvaluateOptions): Promise<Outcome> {
    const migrating = findMigrated(nameMigration('process', modules.targetModule, scenario.variant));
    const migrated = migrating && (await migrating);
    const request = { kind: 'evaluate', modules, scenario, options, migrated } as const;
    this.#silenceLimitMs = this.#settings.stallMs + scenario.timeLimitMs;
    let result = await this.#runOnce(request);
    // The process may have died for a reason outside the scenario, so a crash counts only when it happens twice. But a
    // directory holds one run, so a run that is written gets no second try.
    if (isDeath(result) && isCrash(result) && options.written === undefined)
      result = await this.#runOnce(request);
    return isDeath(result) ? toOutcomeAfterDeath(scenario, result) : result;
  }

  async #runOnce(request: Extract<WorkerRequest, { kind: 'evaluate' }>): Promise<Outcome | Death> {
    const { realLimitMs } = request.options;
    const run: CurrentRun = { seed: request.scenario.seed, begunMs: performance.now(), realLimitMs };
    this.currentRun = run;
    try {
      return await this.run(request);
    } finally {
      clearTimeout(run.overdueTimer);
      this.currentRun = undefined;
    }
  }

  protected start({ modules }: WorkerRequest): Channel<WorkerRequest> {
    const child = forkWorker(this.#settings);
    this.pid = child.pid;
    const worker: Worker = { child, isLoaded: false, stderrTail: '' };
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      worker.stderrTail = (worker.stderrTail + text).slice(-STDERR_CHARACTERS_MAX);
    });
    child.on('message', (message: WorkerResponse) => this.#handleMessage(worker, message));
    child.on('close', (code, signal) => this.#handleClose(worker, signal ?? `exit code ${String(code)}`));
    child.on('error', (error) => {
      // If the process has started, an error means that it takes no more messages, and 'close' will report its death.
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
        if (worker.isLoaded && this.currentRun !== undefined) this.#restartWatchdog(child, this.currentRun);
        else this.#killAfter(child, this.#silenceLimitMs + LOAD_MS);
        send(request);
      },
      end: () => endProcess(child),
    };
  }

  #handleMessage(worker: Worker, message: WorkerResponse): void {
    const run = this.currentRun;
    switch (message.kind) {
      case 'loaded':
      case 'advanced':
        worker.isLoaded = true;
        if (run === undefined) break;
        if (message.kind === 'advanced') run.simulatedMs = message.simulatedMs;
        this.#restartWatchdog(worker.child, run);
        break;
      case 'checking':
        if (run !== undefined) run.isChecking = true;
        break;
      case 'outcome':
        this.pending?.resolve(message.outcome);
        break;
      case 'error':
        this.pending?.reject(new ERROR_CLASSES[message.error](message.message));
        break;
      case 'exited':
      case 'run-away':
        worker.exitMessage = message;
    }
  }

  #handleClose({ exitMessage, stderrTail }: Worker, status: string): void {
    if (exitMessage?.kind === 'exited') this.pending?.reject(new UsageError(exitMessage.why));
    const diedOf =
      exitMessage?.kind === RUN_AWAY ? exitMessage : this.#explainCrash(status, stderrTail.trim());
    this.abandon({ diedOf });
  }

  /** Undefined if a checker ran out of memory. */
  #explainCrash(status: string, stderr: string): Failure | undefined {
    // Linux sends SIGKILL when the machine's or container's memory is exhausted.
    const ranOutOfMemory = status === 'SIGKILL' || isOutOfMemory(stderr);
    if (ranOutOfMemory && this.currentRun?.isChecking === true) return undefined;
    return {
      kind: CRASH,
      summary: `the process that ran the simulation died (${status})${stderr && `: ${stderr}`}`,
    };
  }

  /** Call this when the process begins a run, and whenever it reports progress. */
  #restartWatchdog(child: ChildProcess, run: CurrentRun): void {
    if (run.isOverdue) return;
    this.#killAfter(child, this.#silenceLimitMs);
    if (run.realLimitMs === undefined) return;
    run.overdueTimer ??= setTimeout(() => {
      run.isOverdue = true;
      this.#killAfter(child, OVERTIME_MS);
    }, timerMs(run.realLimitMs));
  }

  /**
   * Replaces the process's deadline. A busy machine may give the process only a part of a core. So a process that is
   * still computing at the deadline lives on until it has also used `limitMs` of CPU time.
   */
  #killAfter(child: ChildProcess, limitMs: number): void {
    const readCpuMs = (): number => processorMsOf(child.pid ?? 0);
    const startCpuMs = readCpuMs();
    const killUnlessBusy = (previousCpuMs: number): void => {
      const cpuMs = readCpuMs();
      const isComputing = cpuMs - previousCpuMs >= BUSY.cpuMs;
      if (isComputing && cpuMs - startCpuMs < limitMs) {
        this.timer = setTimeout(killUnlessBusy, BUSY.withinMs, cpuMs);
        return;
      }
      child.kill('SIGKILL');
      this.abandon(explainTimeout(this.currentRun, limitMs));
    };
    clearTimeout(this.timer);
    this.timer = setTimeout(killUnlessBusy, timerMs(limitMs), startCpuMs);
  }
}

function isDeath(result: Outcome | Death): result is Death {
  return 'diedOf' in result;
}

/** Whether the process died by itself, and not because of a time limit. */
function isCrash({ diedOf, overdueReason }: Death): boolean {
  return diedOf?.kind !== RUN_AWAY && overdueReason === undefined;
}

function explainTimeout(run: CurrentRun | undefined, limitMs: number): Death {
  if (run?.isOverdue) {
    const activity = run.isChecking ? 'it was being checked' : 'the simulation did not respond';
    return { diedOf: undefined, overdueReason: describeCut(activity) };
  }
  const summary = `the simulation did not respond within ${formatDuration(limitMs)} of real time`;
  return { diedOf: { kind: RUN_AWAY, summary } };
}

function toOutcomeAfterDeath(scenario: Scenario, { diedOf: failure, overdueReason }: Death): Outcome {
  const withoutCounts = {
    operations: 0,
    faults: scenario.faults.map(({ plan }) => `${plan.family} ${plan.kind}`),
    simulatedMs: 0,
    checksum: '',
    features: [],
  };
  if (failure !== undefined) return { valid: false, failure, ...withoutCounts };
  if (overdueReason !== undefined)
    return { valid: 'unknown', unknown: overdueReason, wasCutShort: true, ...withoutCounts };
  const reason = `the check ended early: ${OUT_OF_MEMORY}`;
  return { valid: 'unknown', unknown: reason, harnessFailed: true, ...withoutCounts };
}

function forkWorker({ heapMib, coverage }: ProcessSettings): ChildProcess {
  return fork(fileURLToPath(moduleBeside(import.meta.url, './pool-worker')), {
    execArgv: [...process.execArgv, ...listV8Flags(heapMib)],
    // Code from the compile cache has no coverage counters.
    env: coverage ? { ...process.env, NODE_DISABLE_COMPILE_CACHE: '1' } : process.env,
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  });
}

/**
 * The heap limit, and flags for speed. Each run creates all of its objects anew. The flags let V8 learn the shapes of
 * these objects early, and keep what it has learnt from one run to the next.
 */
function listV8Flags(heapMib: number): string[] {
  const heapLimit = `--max-old-space-size=${heapMib}`;
  const nodeMajor = Number.parseInt(process.versions.node);
  if (nodeMajor > NEWEST_TUNED_NODE) return [heapLimit];
  return [
    heapLimit,
    `--initial-old-space-size=${Math.ceil(Math.min(heapMib, HEAP_MIB_MAX) * INITIAL_HEAP_SHARE)}`,
    '--retain-maps-for-n-gc=50',
    '--no-flush-bytecode',
    '--no-lazy-feedback-allocation',
    // Without this flag, V8 optimises and deoptimises a `for…in` loop over numeric keys again and again.
    // Node.js 22 does not have the flag.
    ...(nodeMajor >= 24 ? ['--no-enable-enumerated-keyed-access-bytecode'] : []),
  ];
}

/** Closes the channel, which makes the process exit. Kills the process if it is still there after `EXIT_MS`. */
async function endProcess(child: ChildProcess): Promise<void> {
  // A late event must not settle the task of the next process.
  child.removeAllListeners('message').removeAllListeners('close');
  const hasExited = child.exitCode !== null || child.signalCode !== null;
  if (child.pid === undefined || hasExited) return;
  const timer = setTimeout(() => child.kill('SIGKILL'), EXIT_MS);
  const exited = once(child, 'exit');
  if (child.connected) child.disconnect();
  await exited;
  clearTimeout(timer);
}
