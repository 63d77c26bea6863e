/**
 * One slot of the pool of simulators (pool.ts). It sends one scenario at a time to its worker process, and turns the
 * response, or the death of the process, into an outcome. After a death, the base class starts another process.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { HarnessError, UsageError } from '../../base/errors.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { OUT_OF_MEMORY, isOutOfMemory } from '../../base/threads/memory.ts';
import { PoolWorker } from '../../base/threads/pool.ts';
import type { Channel } from '../../base/threads/thread.ts';
import { formatDuration } from '../../base/time.ts';
import { findMigrated, nameMigration } from '../../external/app/migration.ts';
import { processorMsOf } from '../../platform/process-table.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { TestbedModules } from '../../run/testbed.ts';
import { CRASH, RUN_AWAY } from './death.ts';
import { type EvaluateOptions, type Outcome, NO_MEASUREMENTS } from './evaluate.ts';
import type { EvaluateRequest, WorkerRequest, WorkerResponse } from './pool-worker.ts';
import { Watchdog } from './pool-watchdog.ts';
import { describeCut } from '../../run/drive/cut.ts';

const STDERR_CHARACTERS_MAX = 4000;
const EXIT_GRACE_MS = 500;
/** The share of its heap that a process may fill before V8 first collects old objects. */
const INITIAL_HEAP_SHARE = 1 / 8;
/** A later Node.js gets no tuning flags. It may have dropped one of them, and would then refuse to start. */
const NEWEST_TUNED_NODE = 26;

export interface ProcessSettings {
  /** A process is ended if it does not respond for this much real time plus the scenario's time limit. */
  readonly stallMs: number;
  readonly heapMib: number;
  /** Whether V8 counts the code that runs, for `EvaluateOptions.counted`. Counting slows every run down. */
  readonly coverage: boolean;
}

interface RunEnd {
  /** If the process has died, the history has died with it, and this is only a verdict with its reason. */
  readonly outcome: Pick<Outcome, 'valid'> & Partial<Outcome>;
  /** Whether the process has died by itself, perhaps for a reason outside the scenario. */
  readonly hasCrashed?: boolean;
}

export interface CurrentRun {
  readonly seed: string;
  readonly begunMs: number;
  readonly watchdog: Watchdog;
  /** The simulated time that the process has reported last. Only servers and applications report it. */
  simulatedMs?: number | undefined;
  isChecking: boolean;
}

export class SimulatorProcess extends PoolWorker<WorkerRequest, RunEnd> {
  currentRun: CurrentRun | undefined;
  readonly #settings: ProcessSettings;
  #child: ChildProcess | undefined;

  constructor(settings: ProcessSettings) {
    super();
    this.#settings = settings;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  async evaluate(modules: TestbedModules, scenario: Scenario, options: EvaluateOptions): Promise<Outcome> {
    // An application's databases are migrated once, in the parent, and not in every worker process.
    const migrating = findMigrated(nameMigration('process', modules.targetModule, scenario.variant));
    const migrated = migrating && (await migrating);
    const request = { kind: 'evaluate', modules, scenario, options, migrated } as const;
    let end = await this.#runOnce(request);
    // A crash counts only when it happens twice. But a directory holds one run, so a written run gets no second try.
    if (end.hasCrashed && options.written === undefined) end = await this.#runOnce(request);
    const plannedFaults = scenario.faults.map(({ plan }) => `${plan.family} ${plan.kind}`);
    return { ...NO_MEASUREMENTS, faults: plannedFaults, ...end.outcome };
  }

  async #runOnce(request: EvaluateRequest): Promise<RunEnd> {
    const { scenario, options } = request;
    const watchdog = new Watchdog({
      silenceLimitMs: this.#settings.stallMs + scenario.timeLimitMs,
      realLimitMs: options.realLimitMs,
      readCpuMs: () => (this.pid === undefined ? 0 : processorMsOf(this.pid)),
      onTimeout: (kind, limitMs) => this.#handleTimeout(kind, limitMs),
    });
    this.currentRun = { seed: scenario.seed, begunMs: performance.now(), watchdog, isChecking: false };
    try {
      return await this.run(request);
    } finally {
      watchdog.stop();
      this.currentRun = undefined;
    }
  }

  protected start({ modules }: WorkerRequest): Channel<WorkerRequest> {
    const { heapMib, coverage } = this.#settings;
    const child = fork(fileURLToPath(moduleBeside(import.meta.url, './pool-worker')), {
      execArgv: [...process.execArgv, ...listV8Flags(heapMib)],
      // Code from the compile cache has no coverage counters.
      env: coverage ? { ...process.env, NODE_DISABLE_COMPILE_CACHE: '1' } : process.env,
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    this.#child = child;
    let isLoaded = false;
    let stderrTail = '';
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      stderrTail = (stderrTail + text).slice(-STDERR_CHARACTERS_MAX);
    });
    child.on('message', (message: WorkerResponse) => {
      isLoaded = true;
      this.#handleMessage(message);
    });
    child.on('close', (code, signal) => {
      const status = signal ?? `exit code ${String(code)}`;
      this.abandon({ outcome: this.#explainCrash(status, stderrTail.trim()), hasCrashed: true });
    });
    child.on('error', (error) => {
      // If the process has started, an error means that it takes no more messages, and 'close' will report its death.
      if (child.pid !== undefined) return;
      this.pending?.reject(new HarnessError(`cannot start a worker process: ${error.message}`));
      void this.stop();
    });
    const send = (request: WorkerRequest): void => {
      // The callback swallows the error if the process has just died. 'close' reports that.
      if (child.connected) child.send(request, () => undefined);
    };
    send({ kind: 'load', modules, coverage });
    return {
      post: (request) => {
        if (isLoaded) this.currentRun?.watchdog.noteProgress();
        else this.currentRun?.watchdog.noteLoading();
        send(request);
      },
      end: () => endProcess(child),
    };
  }

  #handleMessage(message: WorkerResponse): void {
    const run = this.currentRun;
    switch (message.kind) {
      case 'progress':
        if (run !== undefined) run.simulatedMs = message.simulatedMs;
        run?.watchdog.noteProgress();
        break;
      case 'checking':
        if (run !== undefined) run.isChecking = true;
        break;
      case 'outcome':
        this.pending?.resolve(message);
        break;
      case RUN_AWAY:
        this.abandon({ outcome: { valid: false, failure: message } });
        break;
      case 'error':
        this.pending?.reject(
          message.isUsageError ? new UsageError(message.why) : new HarnessError(message.why),
        );
        if (message.isExiting === true) void this.stop();
    }
  }

  #explainCrash(status: string, stderr: string): RunEnd['outcome'] {
    // Linux sends SIGKILL when the machine's or container's memory is exhausted.
    const ranOutOfMemory = status === 'SIGKILL' || isOutOfMemory(stderr);
    if (ranOutOfMemory && this.currentRun?.isChecking === true)
      return { valid: 'unknown', unknown: `the check ended early: ${OUT_OF_MEMORY}`, harnessFailed: true };
    const summary = `the process that ran the simulation died (${status})${stderr && `: ${stderr}`}`;
    return { valid: false, failure: { kind: CRASH, summary } };
  }

  #handleTimeout(kind: 'silent' | 'overdue', limitMs: number): void {
    this.#child?.kill('SIGKILL');
    if (kind === 'overdue') {
      const phase = this.currentRun?.isChecking ? 'it was being checked' : 'the simulation did not respond';
      this.abandon({ outcome: { valid: 'unknown', unknown: describeCut(phase), wasCutShort: true } });
    } else {
      const summary = `the simulation did not respond within ${formatDuration(limitMs)} of real time`;
      this.abandon({ outcome: { valid: false, failure: { kind: RUN_AWAY, summary } } });
    }
  }
}

/**
 * The heap limit, and flags for speed. Each run creates all of its objects anew. The flags let V8 learn the shapes of
 * these objects early, and keep what it has learnt from one run to the next.
 */
function listV8Flags(heapMib: number): string[] {
  const heapLimit = `--max-old-space-size=${heapMib}`;
  if (Number.parseInt(process.versions.node) > NEWEST_TUNED_NODE) return [heapLimit];
  return [
    heapLimit,
    `--initial-old-space-size=${Math.ceil(heapMib * INITIAL_HEAP_SHARE)}`,
    // V8 would forget an unused shape (a "map") after very few garbage collections, and so between two runs.
    '--retain-maps-for-n-gc=50',
    '--no-flush-bytecode',
    '--no-lazy-feedback-allocation',
    // Without this flag, V8 optimises and deoptimises a `for…in` loop over numeric keys again and again.
    '--no-enable-enumerated-keyed-access-bytecode',
  ];
}

async function endProcess(child: ChildProcess): Promise<void> {
  // A late event must not settle the task of the next process.
  child.removeAllListeners('message').removeAllListeners('close');
  const hasExited = child.exitCode !== null || child.signalCode !== null;
  if (child.pid === undefined || hasExited) return;
  const timer = setTimeout(() => child.kill('SIGKILL'), EXIT_GRACE_MS);
  const exited = once(child, 'exit');
  if (child.connected) child.disconnect();
  await exited;
  clearTimeout(timer);
}
