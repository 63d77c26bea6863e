/**
 * Checks a run in the calling thread, where nothing can stop a checker that hangs. Each checker passes through four
 * layers, from the outside in: the parts of the run that its claims cover (early-violations.ts), the gaps in the
 * record, the known failures, and the guards against a bad checker or client (run-checker.ts).
 */
import { capitalized } from '../../base/words.ts';
import type { Checker } from '../../history/checker.ts';
import { findAudit } from '../../history/recovery.ts';
import { describeUnreadLogs } from '../../store/node-logs.ts';
import type { CheckResult, TestPlan } from '../../store/results.ts';
import { type Target, listNodesWithoutClients } from '../target/target.ts';
import { checkUnderClaims } from './early-violations.ts';
import { downgradeExpectedErrors } from './expected-errors.ts';
import { checkBeyondKnownFailures } from '../../findings/run/known-failures.ts';
import { isPrefixClosed } from './online-checks.ts';
import type { RecordedRun } from './recorded-run.ts';
import { filterApplicable, runChecker } from './run-checker.ts';

interface CheckSettings {
  readonly target: Target;
  readonly variant?: string | undefined;
  /** Returns the time that a check which begins now is asked to keep to. */
  readonly findTimeoutMs: () => number;
  /** Whether a gap in the history may have swallowed final operations. */
  readonly hasFinalOperations?: boolean;
}

/** Returns the result of every checker that applies, in order. Each checker is asked to stop after `timeoutMs`. */
export async function checkInThisThread(
  run: RecordedRun & { readonly plan: TestPlan },
  target: Target,
  checkers: readonly Checker[],
  timeoutMs: number,
): Promise<CheckResult[]> {
  const logs = downgradeExpectedErrors(run.logs, run.faults, run.problems);
  const settings = { target, variant: run.plan.variant, findTimeoutMs: () => timeoutMs };
  const checks: CheckResult[] = [];
  for (const checker of filterApplicable(checkers, run.history, logs, run.watched))
    checks.push(await applyChecker(checker, { ...run, logs }, settings));
  return checks;
}

/** Returns the result of a checker that applies to the run, whose expected errors are downgraded already. */
export function applyChecker(
  checker: Checker,
  run: RecordedRun,
  settings: CheckSettings,
): Promise<CheckResult> {
  const { target, variant, findTimeoutMs, hasFinalOperations = false } = settings;
  const { startedMs, watched, misreports, gaps = [] } = run;
  const context = {
    startedMs,
    watched,
    misreports,
    isExternal: target.system !== undefined,
    hasClaim: target.claims.some((claim) => claim.checker === checker.name),
    allowedErrors: target.allowedErrors,
    nodesWithoutClients: listNodesWithoutClients(target, variant),
  };
  return checkUnderClaims(checker, target.claims, run, async (part) => {
    // Incomplete logs matter only to a checker that reads them.
    const incompleteLogsRead = new Set<string>();
    const logs = gaps.includes('logs') ? watchReads(part.logs, incompleteLogsRead) : part.logs;
    const timeoutMs = findTimeoutMs();
    const result = await checkBeyondKnownFailures(checker, part, timeoutMs, (history) =>
      runChecker(checker, history, { ...context, logs, timeoutMs }),
    );
    const hasFailed = result.valid === false;
    // A prefix-closed checker reports only violations that no missing entry could undo.
    if (result.valid === 'unknown' || (hasFailed && isPrefixClosed(checker))) return result;
    if (incompleteLogsRead.size > 0)
      return markUnknown(result, describeUnreadLogs(run.logs) ?? "the nodes' logs are incomplete");
    if (hasFailed && hasFinalOperations && gaps.includes('history') && findAudit(part.history) === undefined)
      return markUnknown(result, "the workload's final operations are missing");
    return result;
  });
}

function watchReads(logs: RecordedRun['logs'], readNodes: Set<string>): RecordedRun['logs'] {
  return new Proxy(logs, {
    get(_logs, node: string) {
      readNodes.add(node);
      return logs[node];
    },
  });
}

function markUnknown(result: CheckResult, why: string): CheckResult {
  return { ...result, valid: 'unknown', summary: `${capitalized(why)}. ${result.summary}` };
}
