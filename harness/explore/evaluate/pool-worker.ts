/**
 * A process that evaluates scenarios for a pool (pool.ts), one after another. It works in its main thread, because a
 * simulation needs the event loop for itself, and lives as long as the channel to its parent.
 */
import { getOrInsert } from '../../base/collections.ts';
import { HarnessError, messageOf, UsageError } from '../../base/errors.ts';
import { shortenOwnImports } from '../../base/loading/own-imports.ts';
import { exitNow, onUserExit } from '../../base/threads/exit-guard.ts';
import { NANOS_PER_MS, type Time } from '../../base/time.ts';
import type { Counters } from '../coverage/counters.ts';
import type { Evaluator, Extras, Outcome } from './evaluate.ts';
import type { Testbed } from '../../run/testbed.ts';
import type { WorkerResponse, WorkerRequest } from './pool.ts';

// Ctrl-C reaches all processes of a terminal. The parent decides when this one ends.
process.on('SIGINT', () => undefined);
process.on('disconnect', () => exitNow(0));
onUserExit((why) => send({ kind: 'exited', why }));
shortenOwnImports();
// Static imports would be resolved before the shortcut is there. Messages wait until they have a listener.
const { onRunAway } = await import('../../simulator/guard/run-away.ts');
const { evaluatorHere } = await import('./evaluate.ts');
const { adoptMigrated, nameMigration } = await import('../../external/app/migration.ts');
const { findKind } = await import('../../run/kind.ts');
const { loadTestbed } = await import('../../run/testbed.ts');

const ADVANCE = { leastNs: 100 * NANOS_PER_MS, everyMs: 250 };

/** Loaded testbeds, by the URL of the target's module. */
const testbeds = new Map<string, Promise<Testbed>>();
let counting: Promise<Counters> | undefined;
let watched: { readonly time: Time; toldNs: number } | undefined;

/** An application may cost any multiple of its simulated time. Its run hangs only if that time hardly passes. */
function reportAdvance(): void {
  if (watched === undefined || watched.time.now() - watched.toldNs < ADVANCE.leastNs) return;
  watched.toldNs = watched.time.now();
  send({ kind: 'advanced', simulatedMs: watched.toldNs / NANOS_PER_MS });
}

async function handleRequest(request: WorkerRequest): Promise<WorkerResponse> {
  if (request.kind === 'load' && request.coverage)
    counting = import('../coverage/counters.ts').then(({ Counters }) => new Counters().start());
  const counters = await counting;
  const testbed = getOrInsert(testbeds, request.modules.targetModule, () => loadTestbed(request.modules));
  if (request.kind === 'load') {
    await testbed.catch(() => undefined);
    return { kind: 'loaded' };
  }
  try {
    const { scenario, extras, modules, migrated } = request;
    if (migrated !== undefined)
      adoptMigrated(nameMigration('process', modules.targetModule, scenario.variant), migrated);
    const evaluator = await createEvaluator(await testbed, extras);
    const run = (): Promise<Outcome> => evaluator.evaluate(scenario, extras);
    const outcome = await (counters && extras.counted ? counters.during(extras.counted, run) : run());
    return { kind: 'outcome', outcome };
  } catch (error) {
    const kind = error instanceof UsageError ? 'usage' : 'harness';
    return { kind: 'error', error: kind, message: describeError(error) };
  }
}

async function createEvaluator(loaded: Testbed, { written }: Extras): Promise<Evaluator> {
  if (written === undefined) {
    const started = (time: Time): void => {
      watched = findKind(loaded.target).isCostly ? { time, toldNs: 0 } : undefined;
    };
    return evaluatorHere(loaded, () => send({ kind: 'checking' }), started);
  }
  const { evaluatorOn } = await import('./real-evaluator.ts');
  return evaluatorOn(loaded, { ...written, reporters: [] });
}

/** The message of an error. An unexpected error also gets its place in the code. */
function describeError(error: unknown): string {
  if (!(error instanceof Error) || error instanceof UsageError || error instanceof HarnessError)
    return messageOf(error);
  const [, place = ''] = /\n\s+(at .*)/.exec(error.stack ?? '') ?? [];
  return `${error.name}: ${error.message} ${place}`.trimEnd();
}

function send(response: WorkerResponse): void {
  if (process.connected) process.send?.(response);
}

process.on('message', (request) => {
  void handleRequest(request as WorkerRequest).then(send);
});
setInterval(reportAdvance, ADVANCE.everyMs).unref();
onRunAway(({ summary }) => send({ kind: 'run-away', summary }));
