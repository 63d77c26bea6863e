/**
 * The entry point of the thread in which a run's checkers work, so that a checker which hangs or runs out of memory can
 * be ended from outside. check-run.ts decides what to check, and check-thread.ts starts the thread and defines its
 * messages.
 *
 * For each run, the thread reads the history from its input, loads the target and the checkers by their URLs, and runs
 * one checker after another. Then it waits for the next run, until it is ended.
 */
import { flushCompileCache } from 'node:module';
import { deserialize } from 'node:v8';
import { messageOf } from '../../base/errors.ts';
import { capitalized } from '../../base/words.ts';
import type { Checker } from '../../history/checker.ts';
import type { History } from '../../history/operation.ts';
import { shortenOwnImports } from '../../base/loading/own-imports.ts';
import { NEVER_SETTLES, exitNow } from '../../base/threads/exit-guard.ts';
import { MIB } from '../../base/threads/memory.ts';
import { insideThread, readInput } from '../../base/threads/thread.ts';
import type { Target } from '../target/target.ts';
import type { Workload } from '../target/workload.ts';
import type { CheckRequest, PackedRequest } from './check-run.ts';
import type { CheckMessage, CheckWork } from './check-thread.ts';
import type { RunPart } from './early-violations.ts';
import type { CheckResult } from '../../store/results.ts';

/** A request with its history unpacked, and its target and workload loaded. */
interface LoadedRun extends Omit<CheckRequest, 'workload'> {
  readonly history: History;
  readonly target: Target;
  readonly workload: Workload;
  /** The time by `performance.now()` at which the checkers should stop. */
  readonly deadlineMs: number;
}

/** A process that has grown beyond this size is not reused, because it would hold that memory while it is idle. */
const REUSABLE_BYTES_MAX = 384 * MIB;

const { post, receive } = insideThread<undefined, CheckWork, CheckMessage>();
// The crash is sent as a message, because a thread's `error` event could overtake results that are still on their way.
process.on('uncaughtException', (error) => {
  post({ kind: 'crashed', why: messageOf(error) });
  exitNow(1);
});
// This hook speeds up the loading of splitbrain's modules. Static imports would be resolved before it is installed.
shortenOwnImports();
const { toStorableResult, filterApplicable, runChecker } = await import('./run-checker.ts');
const { collectCheckers, pickTargetContext } = await import('./checkers.ts');
const { findWorkload, loadTarget } = await import('../target/load-target.ts');
const { checkBeyondKnownFailures } = await import('./known-failures.ts');
const { checkUnderClaims } = await import('./early-violations.ts');
const { isPrefixClosed } = await import('./online-checks.ts');
const { findAudit } = await import('../../history/recovery.ts');
const { describeUnreadLogs } = await import('../../store/node-logs.ts');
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

async function runAllCheckers({
  request: serialized,
  firstCheckerIndex,
  timeoutMs,
}: CheckWork): Promise<void> {
  const { blockSizes, entryCount, ...request } = deserialize(serialized) as PackedRequest;
  const history = unpack(readBlocks(blockSizes), entryCount);
  const deadlineMs = performance.now() + timeoutMs;
  const target = await loadTarget(request.targetModule);
  const workload = findWorkload(target, request.workload);
  const { standardCheckers } = (await import(request.standardModule)) as {
    standardCheckers: readonly Checker[];
  };
  const checkers = collectCheckers(target, workload, standardCheckers);
  post({ kind: 'plan', checkers: checkers.map(({ name }) => name) });
  // Node.js saves its cache of compiled modules when it exits, but this process will be killed instead.
  flushCompileCache();

  process.on('beforeExit', reportUnsettledPromise);
  const run = { ...request, history, target, workload, deadlineMs };
  for (const checker of checkers.slice(firstCheckerIndex)) {
    post({ kind: 'begun', checker: checker.name });
    const result = await checkIfApplicable(checker, run);
    await flushOutput();
    const isLast = checker === checkers.at(-1);
    post({ kind: 'result', checker: checker.name, result, isReusable: isLast && canCheckAnotherRun() });
  }
  process.off('beforeExit', reportUnsettledPromise);
}

/** Returns undefined if the checker has nothing to check in this run. */
async function checkIfApplicable(checker: Checker, run: LoadedRun): Promise<CheckResult | undefined> {
  if (filterApplicable([checker], run.history, run.logs, run.watched).length === 0) return undefined;
  const checkPart = (part: RunPart): Promise<CheckResult> =>
    checkAllowingForGaps(checker, { ...run, ...part }, describeUnreadLogs(run.logs));
  return toStorableResult(await checkUnderClaims(checker, run.target.claims, run, checkPart));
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
  post({ kind: 'crashed', why: NEVER_SETTLES });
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

/**
 * Returns the checker's result, or `unknown` if a *gap* may have caused it. A gap is a part of the run's record that is
 * incomplete: the logs if they could not be collected, or the history if the run was interrupted.
 */
async function checkAllowingForGaps(
  checker: Checker,
  run: LoadedRun,
  whyLogsAreIncomplete = "the nodes' logs are incomplete",
): Promise<CheckResult> {
  const { target, workload, deadlineMs, startedMs, watched, misreports, gaps = [] } = run;
  // Incomplete logs matter only to a checker that reads them, which a proxy finds out.
  const nodesWithIncompleteLogsRead = new Set<string>();
  const logs = gaps.includes('logs') ? watchReads(run.logs, nodesWithIncompleteLogsRead) : run.logs;
  const timeoutMs = Math.max(1, deadlineMs - performance.now());
  const result = await checkBeyondKnownFailures(checker, run, timeoutMs, (entries) =>
    runChecker(checker, entries, {
      logs,
      timeoutMs,
      startedMs,
      watched,
      misreports,
      ...pickTargetContext(target, run.variant),
    }),
  );
  if (result.valid === 'unknown') return result;
  const hasFailed = !result.valid;
  // A prefix-closed checker reports only violations that no missing entry could undo.
  if (hasFailed && isPrefixClosed(checker)) return result;
  if (nodesWithIncompleteLogsRead.size > 0) return markUnknown(result, whyLogsAreIncomplete);
  const lacksFinalOperations =
    gaps.includes('history') && workload.finalGenerator !== undefined && findAudit(run.history) === undefined;
  if (hasFailed && lacksFinalOperations)
    return markUnknown(result, "the workload's final operations are missing");
  return result;
}

/** Returns a view of the logs that adds a node to `readNodes` when its log is read. */
function watchReads(logs: LoadedRun['logs'], readNodes: Set<string>): LoadedRun['logs'] {
  return new Proxy(logs, {
    get(_logs, node: string) {
      readNodes.add(node);
      return logs[node];
    },
  });
}

function markUnknown(result: CheckResult, why: string): CheckResult {
  return {
    ...result,
    valid: 'unknown',
    summary: `${capitalized(why)}. ${result.summary}`,
  };
}
