/** The checkers of a run. Results and claims name their checker, so each name occurs once. */
import { NANOS_PER_MS } from '../../base/time.ts';
import { findAudit } from '../../history/recovery.ts';
import type { CheckContext, Checker, Verdict } from '../../history/checker.ts';
import { requireEvidence } from '../../history/examined.ts';
import { PROGRESS } from '../../history/progress.ts';
import { type Target, listNodesWithoutClients } from '../target/target.ts';
import type { Workload } from '../target/workload.ts';

/**
 * A target's checker replaces its workload's checker of the same name. A standard checker neither replaces one nor is
 * replaced: with `logPatterns([…])` of the user's, both must pass.
 */
export function collectCheckers(
  target: Pick<Target, 'checkers'>,
  workload: Pick<Workload, 'checkers'>,
  standard: readonly Checker[] = [],
): Checker[] {
  const byName = new Map([...workload.checkers, ...(target.checkers ?? [])].map((each) => [each.name, each]));
  if (standard.length > 0) for (const [name, checker] of byName) byName.set(name, hidingRepeats(checker));
  for (const checker of standard) {
    const own = byName.get(checker.name) ?? checker;
    byName.set(checker.name, own === checker ? checker : both(own, checker));
  }
  return [...byName.values()];
}

/** The part of a checker's context that comes from the target. */
export function pickTargetContext(
  target: Target,
  variant: string | undefined,
): Pick<CheckContext, 'isExternal' | 'allowedErrors' | 'nodesWithoutClients'> {
  return {
    isExternal: target.system !== undefined,
    allowedErrors: target.allowedErrors,
    nodesWithoutClients: listNodesWithoutClients(target, variant),
  };
}

/**
 * The checker as it sees a run without the audit's repeats. They are not in the history, so the logs must not have them
 * either. The audit's entry goes too, because checkers look for the final reads after the last entry of the nemesis.
 */
function hidingRepeats(checker: Checker): Checker {
  // That checker reads the outcome of the audit.
  if (checker.name === PROGRESS) return checker;
  const { name, prefixClosed = false, needsNoFinal = false } = checker;
  return {
    name,
    prefixClosed,
    needsNoFinal,
    ...(checker.online && { online: checker.online.bind(checker) }),
    applies: (history, logs, watched) => checker.applies?.(history, logs, watched) ?? true,
    check(history, context) {
      const audit = findAudit(history);
      if (audit === undefined) return checker.check(history, context);
      const { repeatedNs = Infinity } = audit.value;
      const endMs = (context.startedMs ?? Infinity) + repeatedNs / NANOS_PER_MS;
      const logs = Object.entries(context.logs).map(
        ([node, log]) => [node, log.slice(0, 1 + log.findLastIndex(({ time }) => time <= endMs))] as const,
      );
      return checker.check(history.slice(0, history.lastIndexOf(audit)), {
        ...context,
        logs: Object.fromEntries(logs),
      });
    },
  };
}

function both(...checkers: readonly [Checker, Checker]): Checker {
  return {
    name: checkers[0].name,
    prefixClosed: checkers.every(({ prefixClosed }) => prefixClosed === true),
    applies: (history, logs, watched) =>
      checkers.some((checker) => checker.applies?.(history, logs, watched) ?? true),
    async check(history, context) {
      const verdicts: Verdict[] = [];
      for (const checker of checkers)
        if (checker.applies?.(history, context.logs, context.watched) ?? true)
          verdicts.push(requireEvidence(await checker.check(history, context)));
      const deciding =
        verdicts.find(({ valid }) => valid === false) ??
        verdicts.find(({ valid }) => valid !== true) ??
        verdicts[0];
      const notes = verdicts.flatMap((verdict) => verdict.notes ?? []);
      const invariants = verdicts.find(({ examined }) => examined?.invariants)?.examined?.invariants;
      return {
        ...deciding,
        ...(notes.length > 0 && { notes }),
        ...(invariants && { examined: { judged: 1, ...deciding.examined, invariants } }),
      };
    },
  };
}
