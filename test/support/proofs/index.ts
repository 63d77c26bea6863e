/**
 * A verifier of the checkers' proofs. A verdict can be right while its explanation is false, and no comparison of
 * verdicts shows that. So this holds each problem against the history, and shares no logic with the checkers:
 * citations.ts checks what any problem names, anomalies.ts the arrows of cycles, cores.ts the operations that are not
 * linearizable, and faults.ts the sentences about faults. It takes only the models from the checkers, because they
 * define what is right.
 */
import { models } from '../../../checkers/models/index.ts';
import type { CheckContext, Verdict } from '../../../harness/history/checker.ts';
import type { History } from '../../../harness/history/operation.ts';
import type { RunRecord } from '../../../harness/store/reporter.ts';
import { buildGroupStory, groupProblems } from '../../../reports/story.ts';
import { findFalseAnomalies } from './anomalies.ts';
import { Citations } from './citations.ts';
import { findFalseCores, type Specification } from './cores.ts';
import { findFalseFaultSentences } from './faults.ts';
import type { Assumed } from './versions.ts';

export interface ProofOptions extends Assumed, Partial<Specification> {
  readonly logs?: CheckContext['logs'];
}

/** One line for each claim of the verdict that the history does not support. */
export function findFalseClaims(history: History, verdict: Verdict, options: ProofOptions = {}): string[] {
  const { problems, details = {} } = verdict;
  const citations = problems.length === 0 ? undefined : new Citations(history, options.logs, options.init);
  const { model = models[details.model], init } = options;
  const states = details.wrong?.map?.(({ state }) => state) ?? [];
  const claims = [
    ...problems.flatMap((problem) => [...citations.findFalse(problem, states)]),
    ...('anomalies' in details && 'violated' in details ? findFalseAnomalies(history, verdict, options) : []),
    ...('wrong' in details && model !== undefined
      ? findFalseCores(history, details.wrong, { model, init })
      : []),
  ];
  return [...new Set(claims)];
}

/** The same for all failed checks of a run, and for what its reports say about the faults of each kind of problem. */
export function findFalseClaimsOfRun(record: RunRecord): string[] {
  const { history, logs, results } = record;
  const proofs = results.checks
    .filter(({ valid }) => valid === false)
    .flatMap((check) =>
      findFalseClaims(history, check, { logs }).map((claim) => `${check.checker}: ${claim}`),
    );
  return [...proofs, ...findFalseCauses(record)];
}

export function findFalseCauses(record: RunRecord): string[] {
  return groupProblems(record.results).flatMap((group) => {
    const { problem, cause } = buildGroupStory(group, record);
    return findFalseFaultSentences(record, problem, cause).map((claim) => `${group.foundBy}: ${claim}`);
  });
}
