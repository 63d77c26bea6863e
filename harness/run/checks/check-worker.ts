/**
 * A thread in which a run's checkers work (see check-run.ts). It loads target and checkers by their URLs, and takes one
 * checker after another until it is ended.
 */
import { deserialize } from 'node:v8';
import { messageOf } from '../../base/errors.ts';
import type { Checker } from '../../history/checker.ts';
import { unpack } from '../../history/formats/packed.ts';
import { shortenOwnImports } from '../../base/loading/own-imports.ts';
import { exitNow } from '../../base/threads/exit-guard.ts';
import { insideThread, readInput } from '../../base/threads/thread.ts';
import type { CheckMessage, CheckWork, PackedRequest } from './check-run.ts';
import type { CheckResult } from '../../store/results.ts';

const { data, post } = insideThread<CheckWork, never, CheckMessage>();
// Sent as a message, because a thread's `error` event could overtake results that are still on their way.
process.on('uncaughtException', (error) => {
  post({ kind: 'crashed', why: messageOf(error) });
  exitNow(1);
});
const { blockSizes, entryCount, ...request } = deserialize(data.request) as PackedRequest;
const work = { ...request, history: unpack(readBlocks(), entryCount) };
const { history, startedMs, watched, gaps = [] } = work;
const deadline = performance.now() + data.timeoutMs;
shortenOwnImports();
// Static imports would be resolved before the shortcut is there.
const { asJson, filterApplicable, runChecker } = await import('./check-run.ts');
const { collectCheckers, pickTargetContext } = await import('./checkers.ts');
const { findWorkload, loadTarget } = await import('../load-target.ts');
const { checkPastKnown } = await import('./known-failures.ts');
const { isPrefixClosed } = await import('./online-checks.ts');
const target = await loadTarget(work.targetModule);
const workload = findWorkload(target, work.workload);
const { standardCheckers } = (await import(work.standardModule)) as {
  standardCheckers: readonly Checker[];
};
const checkers = collectCheckers(target, workload, standardCheckers);
post({ kind: 'plan', checkers: checkers.map(({ name }) => name) });
for (const checker of checkers.slice(data.first)) {
  post({ kind: 'begun', checker: checker.name });
  const result =
    filterApplicable([checker], history, work.logs, watched).length === 0
      ? undefined
      : asJson(await check(checker));
  await flushOutput();
  post({ kind: 'result', checker: checker.name, result });
}

function* readBlocks(): Iterable<Uint8Array> {
  for (const size of blockSizes) yield readInput(size);
}

/** The last result ends the process, and with it what a checker has printed but not yet delivered. */
async function flushOutput(): Promise<void> {
  for (const stream of [process.stdout, process.stderr])
    if (stream.writableLength > 0) await new Promise((resolve) => stream.write('', resolve));
}

/** The checker's result, or `unknown` if a gap in the record may have caused it. */
async function check(checker: Checker): Promise<CheckResult> {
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
    runChecker(checker, entries, { logs, timeoutMs, startedMs, watched, ...pickTargetContext(target) }),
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
