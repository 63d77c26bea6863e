/**
 * A thread in which a run's checkers work (see check-run.ts). It loads target and checkers by their URLs, and takes one
 * checker after another. Then it waits for the next run, until it is ended.
 */
import { flushCompileCache } from 'node:module';
import { deserialize } from 'node:v8';
import { messageOf } from '../../base/errors.ts';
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
import type { CheckResult } from '../../store/results.ts';

interface LoadedRun extends Omit<CheckRequest, 'workload'> {
  readonly history: History;
  readonly target: Target;
  readonly workload: Workload;
  readonly deadline: number;
}

/** A process that has grown beyond this is not kept for the next run. */
const KEPT_BYTES_MAX = 384 * MIB;

const { post, receive } = insideThread<undefined, CheckWork, CheckMessage>();
// Sent as a message, because a thread's `error` event could overtake results that are still on their way.
process.on('uncaughtException', (error) => {
  post({ kind: 'crashed', why: messageOf(error) });
  exitNow(1);
});
shortenOwnImports();
// Static imports would be resolved before the shortcut is there.
const { asJson, filterApplicable, runChecker } = await import('./check-run.ts');
const { collectCheckers, pickTargetContext } = await import('./checkers.ts');
const { findWorkload, loadTarget } = await import('../target/load-target.ts');
const { checkPastKnown } = await import('./known-failures.ts');
const { checkUnderClaims } = await import('./early-violations.ts');
const { isPrefixClosed } = await import('./online-checks.ts');
const { unpack } = await import('../../history/formats/packed.ts');
const { canReloadUserModules, forgetUserModules } = await import('../../base/loading/loader.ts');

// The time of the first run includes the start of this thread.
for (let spentMs = performance.now(); ; spentMs = 0) {
  const work = await receive();
  await checkAll({ ...work, timeoutMs: work.timeoutMs - spentMs });
  forgetUserModules();
}

async function checkAll({ request: serialized, first, timeoutMs }: CheckWork): Promise<void> {
  const { blockSizes, entryCount, ...request } = deserialize(serialized) as PackedRequest;
  const history = unpack(readBlocks(blockSizes), entryCount);
  const deadline = performance.now() + timeoutMs;
  const target = await loadTarget(request.targetModule);
  const workload = findWorkload(target, request.workload);
  const { standardCheckers } = (await import(request.standardModule)) as {
    standardCheckers: readonly Checker[];
  };
  const checkers = collectCheckers(target, workload, standardCheckers);
  post({ kind: 'plan', checkers: checkers.map(({ name }) => name) });
  // Node.js writes its cache when it exits, but this process is killed.
  flushCompileCache();
  process.on('beforeExit', reportUnsettled);
  const run = { ...request, history, target, workload, deadline };
  for (const checker of checkers.slice(first)) {
    post({ kind: 'begun', checker: checker.name });
    const result =
      filterApplicable([checker], history, request.logs, request.watched).length === 0
        ? undefined
        : asJson(
            await checkUnderClaims(checker, target.claims, run, (part) =>
              check(checker, { ...run, ...part }),
            ),
          );
    await flushOutput();
    post({
      kind: 'result',
      checker: checker.name,
      result,
      isReusable: checker === checkers.at(-1) && isClean(),
    });
  }
  process.off('beforeExit', reportUnsettled);
}

/** A timer or a connection that a user's code has left would go on during the next run. */
function isClean(): boolean {
  const isIdle = process.getActiveResourcesInfo().length === 0;
  return isIdle && canReloadUserModules() && process.memoryUsage.rss() < KEPT_BYTES_MAX;
}

/** Ends the thread before Node.js does, which would print a warning about the `await` in this file. */
function reportUnsettled(): void {
  post({ kind: 'crashed', why: NEVER_SETTLES });
  exitNow(1);
}

function* readBlocks(sizes: readonly number[]): Iterable<Uint8Array> {
  for (const size of sizes) yield readInput(size);
}

/** The last result may end the process, and with it what a checker has printed but not yet delivered. */
async function flushOutput(): Promise<void> {
  for (const stream of [process.stdout, process.stderr])
    if (stream.writableLength > 0) await new Promise((resolve) => stream.write('', resolve));
}

/** The checker's result, or `unknown` if a gap in the record may have caused it. */
async function check(checker: Checker, work: LoadedRun): Promise<CheckResult> {
  const { target, workload, deadline, startedMs, watched, misreports, gaps = [] } = work;
  const read = new Set<string>();
  const trackedLogs = new Proxy(work.logs, {
    get(logs, node: string) {
      read.add(node);
      return logs[node];
    },
  });
  const logs = gaps.includes('logs') ? trackedLogs : work.logs;
  const timeoutMs = Math.max(1, deadline - performance.now());
  const result = await checkPastKnown(checker, work, timeoutMs, (entries) =>
    runChecker(checker, entries, {
      logs,
      timeoutMs,
      startedMs,
      watched,
      misreports,
      ...pickTargetContext(target, work.variant),
    }),
  );
  if (result.valid === 'unknown' || (!result.valid && isPrefixClosed(checker))) return result;
  if (read.size > 0) return markUnknown(result, "the nodes' logs are incomplete");
  const lacksFinal = gaps.includes('history') && workload.finalGenerator !== undefined;
  return lacksFinal && !result.valid
    ? markUnknown(result, "the workload's final operations are missing")
    : result;
}

function markUnknown(result: CheckResult, why: string): CheckResult {
  return {
    ...result,
    valid: 'unknown',
    summary: `The verdict is unknown, because ${why}. ${result.summary}`,
  };
}
