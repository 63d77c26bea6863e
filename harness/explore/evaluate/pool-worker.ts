/** The main module of a worker process of pool.ts. The process lives as long as its channel to the parent. */
import { HarnessError, messageOf, UsageError } from '../../base/errors.ts';
import { shortenOwnImports } from '../../base/loading/own-imports.ts';
import { exitNow, onUserExit } from '../../base/threads/exit-guard.ts';
import { NANOS_PER_MS, type Time } from '../../base/time.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { Testbed, TestbedModules } from '../../run/testbed.ts';
import type { CoverageCounters } from '../coverage/counters.ts';
import type { Evaluator, EvaluateOptions, Outcome } from './evaluate.ts';

/** A process gets `load` first, and then one scenario at a time. So a response always belongs to the last request. */
export type WorkerRequest =
  | { readonly kind: 'load'; readonly modules: TestbedModules; readonly coverage?: boolean }
  | EvaluateRequest;

export interface EvaluateRequest {
  readonly kind: 'evaluate';
  readonly modules: TestbedModules;
  readonly scenario: Scenario;
  readonly options: EvaluateOptions;
  /** The directory with an application's migrated databases, so that the process need not migrate again. */
  readonly migrated: string | undefined;
}

export type WorkerResponse =
  /** The process does not hang: it has loaded its modules, or the simulated time of an external system has advanced. */
  | { readonly kind: 'progress'; readonly simulatedMs?: number }
  | { readonly kind: 'checking' }
  | { readonly kind: 'outcome'; readonly outcome: Outcome }
  /** A node never yields, and the process is about to end. */
  | { readonly kind: 'run-away'; readonly summary: string }
  | {
      readonly kind: 'error';
      readonly why: string;
      readonly isUsageError: boolean;
      readonly isExiting?: true;
    };

// Ctrl-C reaches all processes of a terminal. The parent decides when this process ends.
process.on('SIGINT', () => undefined);
process.on('disconnect', () => exitNow(0));
// A call of `process.exit()` is a bug in the user's test, and not a failure of the system under test.
onUserExit((why) => send({ kind: 'error', why, isUsageError: true, isExiting: true }));

// This hook redirects imports to the package's bundled chunks, which load faster. Static imports would be resolved
// before the hook exists, so the large modules are imported dynamically. Node.js queues messages in the meantime.
shortenOwnImports();
const { onRunAway } = await import('../../simulator/guard/run-away.ts');
const { createLocalEvaluator } = await import('./local-evaluator.ts');
const { adoptMigrated, nameMigration } = await import('../../external/app/migration.ts');
const { findKind } = await import('../../run/kind.ts');
const { loadTestbed } = await import('../../run/testbed.ts');

const PROGRESS_INTERVAL_MS = 250;
/** A smaller advance is not reported, so that a run whose time hardly advances still counts as hanging. */
const PROGRESS_MIN_NS = 100 * NANOS_PER_MS;
const FIRST_STACK_FRAME = /\n\s+(at .*)/;

const testbeds = new Map<string, Promise<Testbed>>();
let coverageCounters: Promise<CoverageCounters> | undefined;
/** The clock of the latest run, and the time that the parent knows. Undefined if the run reports no progress. */
let watchedClock: { readonly time: Time; reportedNs: number } | undefined;

/** A simulated server may be arbitrarily slow, so the parent extends its deadline while these reports arrive. */
function reportProgress(): void {
  if (watchedClock === undefined) return;
  const nowNs = watchedClock.time.now();
  if (nowNs - watchedClock.reportedNs < PROGRESS_MIN_NS) return;
  watchedClock.reportedNs = nowNs;
  send({ kind: 'progress', simulatedMs: nowNs / NANOS_PER_MS });
}

async function respond(request: WorkerRequest): Promise<WorkerResponse> {
  const { modules } = request;
  if (request.kind === 'load' && request.coverage === true)
    coverageCounters = import('../coverage/counters.ts').then((loaded) =>
      new loaded.CoverageCounters().start(),
    );
  // Counting must begin before the target's code is compiled.
  const counters = await coverageCounters;
  const testbed = testbeds.getOrInsertComputed(JSON.stringify(modules), () => loadTestbed(modules));
  if (request.kind === 'load') {
    // If loading fails, the first scenario awaits the same promise, and reports the error.
    await testbed.catch(() => undefined);
    return { kind: 'progress' };
  }
  const { scenario, options, migrated } = request;
  if (migrated !== undefined)
    adoptMigrated(nameMigration('process', modules.targetModule, scenario.variant), migrated);
  const evaluator = await createEvaluator(await testbed, options);
  const evaluate = (): Promise<Outcome> => evaluator.evaluate(scenario, options);
  const outcome = counters && options.counted ? counters.measureRun(options.counted, evaluate) : evaluate();
  return { kind: 'outcome', outcome: await outcome };
}

async function createEvaluator(testbed: Testbed, { written }: EvaluateOptions): Promise<Evaluator> {
  if (written === undefined) {
    const watchClock = (time: Time): void => {
      const isServerOrApplication = findKind(testbed.target).isSlowToSimulate === true;
      watchedClock = isServerOrApplication ? { time, reportedNs: 0 } : undefined;
    };
    return createLocalEvaluator(testbed, () => send({ kind: 'checking' }), watchClock);
  }
  const { createStoringEvaluator } = await import('./real-evaluator.ts');
  return createStoringEvaluator(testbed, { ...written, reporters: [] });
}

function describeError(error: unknown): string {
  const isExpected = error instanceof UsageError || error instanceof HarnessError;
  if (isExpected || !(error instanceof Error)) return messageOf(error);
  const frame = FIRST_STACK_FRAME.exec(error.stack ?? '')?.[1] ?? '';
  return `${error.name}: ${error.message} ${frame}`.trimEnd();
}

function send(response: WorkerResponse): void {
  if (process.connected) process.send?.(response);
}

process.on('message', (request: WorkerRequest) => {
  respond(request).then(send, (error: unknown) =>
    send({ kind: 'error', why: describeError(error), isUsageError: error instanceof UsageError }),
  );
});
setInterval(reportProgress, PROGRESS_INTERVAL_MS).unref();
onRunAway(({ summary }) => send({ kind: 'run-away', summary }));
