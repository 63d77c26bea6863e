/**
 * Assembles the checkers of a run from the workload, the target and the standard checkers. Results and claims refer to
 * a checker by its name, so each name occurs only once in the list.
 */
import { NANOS_PER_MS } from '../../base/time.ts';
import { findAudit } from '../../history/recovery.ts';
import type { CheckContext, Checker, LogEntry, Verdict } from '../../history/checker.ts';
import { requireEvidence } from '../../history/examined.ts';
import { PROGRESS } from '../../history/progress.ts';
import type { Target } from '../target/target.ts';
import type { Workload } from '../target/workload.ts';

/**
 * Merges the checkers by name. A target's checker replaces its workload's checker of the same name. A standard checker
 * is never replaced: if the user adds their own `logPatterns([…])`, both that and the standard one must pass.
 *
 * @param standardCheckers omitted by callers that only need names, or that check a history while it grows
 */
export function collectCheckers(
  target: Pick<Target, 'checkers'>,
  workload: Pick<Workload, 'checkers'>,
  standardCheckers: readonly Checker[] = [],
): Checker[] {
  const userCheckers = [...workload.checkers, ...(target.checkers ?? [])];
  const byName = new Map(userCheckers.map((checker) => [checker.name, checker]));
  // The standard checkers are given only for a finished run, and only a finished run has a recovery audit.
  const isForFinishedRun = standardCheckers.length > 0;
  if (isForFinishedRun) for (const [name, checker] of byName) byName.set(name, hideAuditFrom(checker));
  for (const standard of standardCheckers) {
    const namesake = byName.get(standard.name);
    const hasOtherNamesake = namesake !== undefined && namesake !== standard;
    byName.set(standard.name, hasOtherNamesake ? combineCheckers(namesake, standard) : standard);
  }
  return [...byName.values()];
}

/**
 * Wraps a checker so that it does not see the audit. The audit's repeated operations are not in the history, so the
 * wrapper removes their entries from the nodes' logs. It removes the audit's own history entry too, because checkers
 * look for the final reads after the last entry of the nemesis.
 */
function hideAuditFrom(checker: Checker): Checker {
  // The progress checker needs the outcome of the audit.
  if (checker.name === PROGRESS) return checker;
  const { name, prefixClosed = false, needsNoFinal = false } = checker;
  return {
    name,
    prefixClosed,
    needsNoFinal,
    ...(checker.online && { online: checker.online.bind(checker) }),
    applies: (history, logs, watched) => checker.applies?.(history, logs, watched) ?? true,
    check(history, context) {
      const auditEntry = findAudit(history);
      if (auditEntry === undefined) return checker.check(history, context);
      const { startedMs } = context;
      const { repeatedNs: firstRepeatNs } = auditEntry.value;
      // If the audit has repeated nothing, or the start of the test is unknown, the logs stay complete.
      const canCutLogs = startedMs !== undefined && firstRepeatNs !== undefined;
      const firstRepeatMs = canCutLogs ? startedMs + firstRepeatNs / NANOS_PER_MS : Infinity;
      const historyBeforeAudit = history.slice(0, history.lastIndexOf(auditEntry));
      return checker.check(historyBeforeAudit, {
        ...context,
        logs: truncateLogs(context.logs, firstRepeatMs),
      });
    },
  };
}

/**
 * Cuts each log after its last entry up to `endMs`, which is in milliseconds since the epoch. A log is read only when
 * the checker asks for it, because an incomplete log makes the verdict of its readers unknown (check-in-thread.ts).
 */
function truncateLogs(logs: CheckContext['logs'], endMs: number): CheckContext['logs'] {
  const truncated = new Map<string, readonly LogEntry[]>();
  const truncate = (node: string): readonly LogEntry[] =>
    logs[node].slice(0, logs[node].findLastIndex(({ time }) => time <= endMs) + 1);
  const getters = Object.keys(logs).map((node): [string, PropertyDescriptor] => [
    node,
    { enumerable: true, get: () => truncated.getOrInsertComputed(node, truncate) },
  ]);
  return Object.defineProperties({}, Object.fromEntries(getters));
}

/** Returns a checker that runs two checkers of the same name, and gives the worse of their verdicts. */
function combineCheckers(first: Checker, second: Checker): Checker {
  const checkers = [first, second];
  return {
    name: first.name,
    prefixClosed: checkers.every(({ prefixClosed }) => prefixClosed === true),
    applies: (history, logs, watched) =>
      checkers.some((checker) => checker.applies?.(history, logs, watched) ?? true),
    async check(history, context) {
      const verdicts: Verdict[] = [];
      for (const checker of checkers)
        if (checker.applies?.(history, context.logs, context.watched) ?? true)
          verdicts.push(requireEvidence(await checker.check(history, context)));
      const worst =
        verdicts.find(({ valid }) => valid === false) ??
        verdicts.find(({ valid }) => valid !== true) ??
        verdicts[0];
      // Notes, and the record of which invariants were tested, are kept whichever verdict they came with.
      const notes = verdicts.flatMap((verdict) => verdict.notes ?? []);
      const invariants = verdicts.find(({ examined }) => examined?.invariants)?.examined?.invariants;
      return {
        ...worst,
        ...(notes.length > 0 && { notes }),
        // `examined` must count the `judged` items. If the worst verdict has no count, 1 stands in, because a pass that
        // has judged nothing would become `unknown`.
        ...(invariants && { examined: { judged: 1, ...worst.examined, invariants } }),
      };
    },
  };
}
