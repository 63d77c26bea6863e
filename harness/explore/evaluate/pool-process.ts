/**
 * One slot of the pool of simulators (pool.ts). It sends one scenario (the description of a run) at a time to its
 * worker process, and turns the response, or the death of the process (death.ts), into an outcome. After a death, the
 * base class starts another process for the next scenario.
 */
import type { ChildProcess } from 'node:child_process';
import { HarnessError, UsageError } from '../../base/errors.ts';
import { OUT_OF_MEMORY, isOutOfMemory } from '../../base/threads/memory.ts';
import { PoolWorker } from '../../base/threads/pool.ts';
import type { Channel } from '../../base/threads/thread.ts';
import { formatDuration } from '../../base/time.ts';
import { findMigrated, nameMigration } from '../../external/app/migration.ts';
import { processorMsOf } from '../../platform/process-table.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { TestbedModules } from '../../run/testbed.ts';
import { CRASH, RUN_AWAY } from './death.ts';
import { type EvaluateOptions, type Outcome, NO_MEASUREMENTS } from './evaluate.ts';
import { type ForkOptions, endProcess, forkWorker } from './pool-fork.ts';
import type { EvaluateRequest, WorkerRequest, WorkerResponse } from './pool-protocol.ts';
import { Watchdog } from './pool-watchdog.ts';
import { describeCut } from '../../run/drive/cut.ts';

/** The report of a crash quotes this many characters from the end of the process's stderr. */
const STDERR_CHARACTERS_MAX = 4000;
const ERROR_CLASSES = { usage: UsageError, harness: HarnessError };

interface ProcessSettings extends ForkOptions {
  /** The process is ended if it does not respond for this much real time plus the scenario's time limit. */
  readonly stallMs: number;
}

interface RunEnd {
  /** If the process has died, the history has died with it, and this is only a verdict with its reason. */
  readonly outcome: Pick<Outcome, 'valid'> & Partial<Outcome>;
  /** Whether the process has died by itself, perhaps for a reason outside the scenario. */
  readonly hasCrashed?: boolean;
}

/** What the pool knows about the scenario that a process is evaluating. */
export interface CurrentRun {
  readonly seed: string;
  readonly begunMs: number;
  readonly watchdog: Watchdog;
  /** The simulated time that the process has reported last. Only servers and applications report it. */
  simulatedMs?: number;
  /** Whether the simulation is over, and the checkers are at work. */
  isChecking: boolean;
}

/** What the pool knows about one start of a worker process. */
interface ProcessState {
  isLoaded: boolean;
  /** The message in which the process has announced its end. */
  exitMessage?: Extract<WorkerResponse, { kind: 'exited' | 'run-away' }>;
  stderrTail: string;
}

export class SimulatorProcess extends PoolWorker<WorkerRequest, RunEnd> {
  /** Undefined while the process is idle. */
  currentRun: CurrentRun | undefined;
  readonly #settings: ProcessSettings;
  /** The process that was started last. */
  #child: ChildProcess | undefined;

  constructor(settings: ProcessSettings) {
    super();
    this.#settings = settings;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  async evaluate(modules: TestbedModules, scenario: Scenario, options: EvaluateOptions): Promise<Outcome> {
    // An application's databases are migrated once, here, and not in every worker process.
    const migrating = findMigrated(nameMigration('process', modules.targetModule, scenario.variant));
    const migrated = migrating && (await migrating);
    const request = { kind: 'evaluate', modules, scenario, options, migrated } as const;
    const firstEnd = await this.#runOnce(request);
    // A crash counts only when it happens twice. But a directory holds one run, so a written run gets no second try.
    const end =
      firstEnd.hasCrashed && options.written === undefined ? await this.#runOnce(request) : firstEnd;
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
    const child = forkWorker(this.#settings);
    this.#child = child;
    const state: ProcessState = { isLoaded: false, stderrTail: '' };
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      state.stderrTail = (state.stderrTail + text).slice(-STDERR_CHARACTERS_MAX);
    });
    child.on('message', (message: WorkerResponse) => this.#handleMessage(state, message));
    child.on('close', (code, signal) => this.#handleClose(state, signal ?? `exit code ${String(code)}`));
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
    send({ kind: 'load', modules, coverage: this.#settings.coverage });
    return {
      post: (request) => {
        if (state.isLoaded) this.currentRun?.watchdog.noteProgress();
        else this.currentRun?.watchdog.noteLoading();
        send(request);
      },
      end: () => endProcess(child),
    };
  }

  #handleMessage(state: ProcessState, message: WorkerResponse): void {
    const run = this.currentRun;
    switch (message.kind) {
      case 'loaded':
        state.isLoaded = true;
        run?.watchdog.noteProgress();
        break;
      case 'advanced':
        state.isLoaded = true;
        if (run !== undefined) run.simulatedMs = message.simulatedMs;
        run?.watchdog.noteProgress();
        break;
      case 'checking':
        if (run !== undefined) run.isChecking = true;
        break;
      case 'outcome':
        this.pending?.resolve(message);
        break;
      case 'error':
        this.pending?.reject(new ERROR_CLASSES[message.error](message.message));
        break;
      case 'exited':
      case 'run-away':
        state.exitMessage = message;
    }
  }

  #handleClose({ exitMessage, stderrTail }: ProcessState, status: string): void {
    if (exitMessage === undefined)
      this.abandon({ outcome: this.#explainCrash(status, stderrTail.trim()), hasCrashed: true });
    else if (exitMessage.kind === RUN_AWAY) this.abandon({ outcome: { valid: false, failure: exitMessage } });
    else {
      // A call of `process.exit()` is a bug in the user's test, and not a failure of the system under test.
      this.pending?.reject(new UsageError(exitMessage.why));
      void this.stop();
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
