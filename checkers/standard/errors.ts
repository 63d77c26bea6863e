/**
 * Groups and counts the errors of operations. Faults are meant to cause errors, so only two things prevent a pass:
 * a bug in the client, which leaves the effect of its operations unknown, and too many errors that no fault explains.
 */
import { sum } from '../../harness/base/collections.ts';
import { formatCount } from '../../harness/base/words.ts';
import { type Checker, type Problem, worst } from '../../harness/history/checker.ts';
import { Answers, errorText, isClientBug } from '../../harness/history/errors.ts';
import { explainMisreport } from '../../harness/history/external/misreports.ts';
import type { History, Operation } from '../../harness/history/operation.ts';
import { callsAt, countOutcomes, isClient } from '../../harness/history/operation.ts';
import { beforeAudit } from '../../harness/history/recovery.ts';
import { judgeCalmErrors } from './calm-errors.ts';
import { commonestError, errorWords, kindOf } from './error-kinds.ts';

interface ErrorGroup {
  readonly error: string;
  readonly type: 'fail' | 'info';
  readonly operations: Operation[];
}

function groupErrors(history: History): ErrorGroup[] {
  const groups = new Map<string, ErrorGroup>();
  for (const operation of history) {
    const { type, error } = operation;
    if (!isClient(operation) || error === undefined || (type !== 'fail' && type !== 'info')) continue;
    const kind = kindOf(error);
    const group = groups.getOrInsert(`${type} ${kind}`, { error: kind, type, operations: [] });
    group.operations.push(operation);
  }
  return [...groups.values()].sort((a, b) => b.operations.length - a.operations.length);
}

function explainClientBug({ error, operations }: ErrorGroup): Problem {
  const [first] = operations;
  const thrown = typeof first.error === 'string' ? first.error : error;
  return {
    title: 'The client has a bug',
    explanation:
      `The target's client threw ${operations.length} times instead of returning a result: ${thrown}. ` +
      'It is unknown what these operations did.',
    operations: operations.map(({ index }) => index),
    sentence: `The target's client threw an unexpected error during ${first.f}, so the outcome is unknown.`,
    culprit: first.index,
  };
}

/** If an application refuses most operations, few writes were tested. */
function noteRefusals(history: History, answers: Answers): string[] {
  const refusals = history.filter((entry) => answers.has(entry));
  if (refusals.length === 0) return [];
  const counts = countOutcomes(history);
  return [...Map.groupBy(refusals, ({ f }) => f)].flatMap(([f, refused]) => {
    const { ok } = counts[f];
    if (refused.length <= ok) return [];
    return `Most operations "${f}" were refused, and ${formatCount(ok)} succeeded: ${commonestError(refused)}.`;
  });
}

function summarize(groups: readonly ErrorGroup[], hasAuditErrors: boolean): string {
  const when = hasAuditErrors ? ' before the audit' : '';
  const largest = groups.at(0);
  if (largest === undefined) return `No operation ended with an error${when}.`;
  const total = sum(groups.map(({ operations }) => operations.length));
  const kinds = groups.length === 1 ? '1 kind' : `${groups.length} kinds`;
  const ended = `${formatCount(total)} operations ended with an error${when}`;
  return `${ended}, of ${kinds}; most often ${errorWords(largest.operations)}.`;
}

/**
 * Groups the operations that failed or have unknown outcomes by their error. Does not pass if a client threw, or if no
 * fault explains them.
 */
export const errors: Checker = {
  name: 'errors',
  check(fullHistory, context) {
    // The check `recovery` judges the failures in the audit.
    const history = beforeAudit(fullHistory);
    const hasAuditErrors = fullHistory.slice(history.length).some((entry) => entry.error !== undefined);
    const groups = groupErrors(history);
    const { misreports = [] } = context;
    const misreported = misreports
      .filter(({ isCertain }) => isCertain)
      .map((misreport) => {
        const firstCall = callsAt(misreport.operations.slice(0, 1), fullHistory).at(0);
        return explainMisreport(misreport, undefined, firstCall);
      });
    const bugs = [...misreported, ...groups.filter(isClientBug).map(explainClientBug)];
    const answers = new Answers();
    for (const entry of history) answers.add(entry);
    const calm =
      groups.length === 0 ? { findings: [], notes: [] } : judgeCalmErrors(history, answers, context);
    const calmProblems = calm.findings.map(({ problem }) => problem);
    const notes = [...calm.notes, ...noteRefusals(history, answers)];
    return {
      valid: worst([...calm.findings.map(({ valid }) => valid), bugs.length === 0 ? true : 'unknown']),
      summary:
        calmProblems.at(0)?.sentence ?? misreported.at(0)?.sentence ?? summarize(groups, hasAuditErrors),
      problems: [...calmProblems, ...bugs],
      examined: {
        judged: history.filter((entry) => isClient(entry) && entry.type !== 'invoke').length,
        what: 'operation outcomes',
      },
      ...(notes.length > 0 && { notes }),
      details: {
        errors: groups.map(({ error, type, operations }) => ({
          error,
          example: errorText(operations[0].error ?? null),
          type,
          count: operations.length,
          first: operations[0].index,
        })),
      },
    };
  },
};
