/**
 * The entry point of the checkers' thread (check-run.ts). For each run, it reads the history from its input, loads the
 * target and the checkers by their URLs, and runs one checker after another. Then it waits for the next run.
 */
import { flushCompileCache } from 'node:module';
import { deserialize } from 'node:v8';
import { messageOf } from '../../base/errors.ts';
import type { Checker } from '../../history/checker.ts';
import { shortenOwnImports } from '../../base/loading/own-imports.ts';
import { NEVER_SETTLES, exitNow } from '../../base/threads/exit-guard.ts';
import { MIB } from '../../base/threads/memory.ts';
import { insideThread, readInput } from '../../base/threads/thread.ts';
import type { CheckResult } from '../../store/results.ts';
import type { PackedHistory } from '../../history/formats/packed.ts';
import type { History } from '../../history/operation.ts';
import type { RecordedRun } from './recorded-run.ts';
import type { Crash } from './worker-process.ts';

export interface CheckRequest extends Omit<RecordedRun, 'history'> {
  readonly history: History | PackedHistory;
  /** The URL of the module whose default export is the target. A thread cannot receive functions, so it loads them. */
  readonly targetModule: string;
  readonly workload: string;
  readonly variant?: string | undefined;
  readonly standardModule: string;
  readonly timeoutMs: number;
}

export interface CheckWork {
  /** The serialized PackedRequest. The process around the thread passes it on without decoding it. */
  readonly request: Uint8Array;
  readonly firstCheckerIndex: number;
  readonly timeoutMs: number;
}

/** The history follows the request as the thread's input, in blocks of these byte sizes. */
export interface PackedRequest extends Omit<CheckRequest, 'history'> {
  readonly blockSizes: readonly number[];
  readonly entryCount: number;
}

/**
 * The thread first sends `plan` with the names of its checkers, and then a `result` for each of them, which is
 * undefined if the checker does not apply. Each result is sent at once, so that it is not lost at the deadline.
 * `isReusable` says that this was the last checker, and that the thread can take another run.
 */
export type CheckMessage =
  | { readonly kind: 'plan'; readonly checkers: readonly string[] }
  | { readonly kind: 'result'; readonly result: CheckResult | undefined; readonly isReusable: boolean }
  | Crash;

/** A process that has grown beyond this size is not reused, because it would hold that memory while it is idle. */
const REUSABLE_BYTES_MAX = 384 * MIB;

const { post, receive } = insideThread<undefined, CheckWork, CheckMessage>();
// The crash is sent as a message, because a thread's `error` event could overtake results that are still on their way.
process.on('uncaughtException', (error) => crash(messageOf(error)));
// This hook speeds up the loading of splitbrain's modules. Static imports would be resolved before it is installed.
shortenOwnImports();
const { toStorableResult, filterApplicable } = await import('./run-checker.ts');
const { applyChecker } = await import('./check-in-thread.ts');
const { collectCheckers } = await import('./checkers.ts');
const { findWorkload, loadTarget } = await import('../target/load-target.ts');
const { unpack } = await import('../../history/formats/packed.ts');
const { canReloadUserModules, forgetUserModules } = await import('../../base/loading/loader.ts');

// The start of this thread counts towards the time limit of the first run. The thread's clock began at 0 then.
let startupMs = performance.now();
for (;;) {
  const work = await receive();
  await runAllCheckers({ ...work, timeoutMs: work.timeoutMs - startupMs });
  // The next run loads the user's files again, so that their variables do not carry over.
  forgetUserModules();
  startupMs = 0;
}

async function runAllCheckers({ firstCheckerIndex, timeoutMs, ...work }: CheckWork): Promise<void> {
  const { blockSizes, entryCount, ...request } = deserialize(work.request) as PackedRequest;
  const history = unpack(readBlocks(blockSizes), entryCount);
  const deadlineMs = performance.now() + timeoutMs;
  const target = await loadTarget(request.targetModule);
  const workload = findWorkload(target, request.workload);
  const { standardCheckers } = (await import(request.standardModule)) as {
    standardCheckers: readonly Checker[];
  };
  const checkers = collectCheckers(target, workload, standardCheckers).slice(firstCheckerIndex);
  post({ kind: 'plan', checkers: checkers.map(({ name }) => name) });
  // Node.js saves its cache of compiled modules when it exits, but this process will be killed instead.
  flushCompileCache();

  process.on('beforeExit', reportUnsettledPromise);
  const settings = {
    target,
    variant: request.variant,
    findTimeoutMs: () => Math.max(1, deadlineMs - performance.now()),
    hasFinalOperations: workload.finalGenerator !== undefined,
  };
  for (const checker of checkers) {
    const applies = filterApplicable([checker], history, request.logs, request.watched).length > 0;
    const result = applies
      ? toStorableResult(await applyChecker(checker, { ...request, history }, settings))
      : undefined;
    await flushOutput();
    const isLast = checker === checkers.at(-1);
    post({ kind: 'result', result, isReusable: isLast && canCheckAnotherRun() });
  }
  process.off('beforeExit', reportUnsettledPromise);
}

function canCheckAnotherRun(): boolean {
  // A timer or a connection that the user's code has left would stay active during the next run.
  const isIdle = process.getActiveResourcesInfo().length === 0;
  return isIdle && canReloadUserModules() && process.memoryUsage.rss() < REUSABLE_BYTES_MAX;
}

/**
 * If the event loop runs empty during a check, the checker has returned a promise that never settles. The thread then
 * ends itself, because Node.js would print a misleading warning about the top-level `await` in this file.
 */
function reportUnsettledPromise(): void {
  crash(NEVER_SETTLES);
}

function crash(why: string): void {
  post({ kind: 'crashed', why });
  exitNow(1);
}

function* readBlocks(sizes: readonly number[]): Iterable<Uint8Array> {
  for (const size of sizes) yield readInput(size);
}

/** Waits until all that a checker has printed is delivered, because the process may be killed after the next result. */
async function flushOutput(): Promise<void> {
  for (const stream of [process.stdout, process.stderr])
    if (stream.writableLength > 0) await new Promise((resolve) => stream.write('', resolve));
}
