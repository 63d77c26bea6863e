/**
 * Picks what a failed run is called. One bug often fails several checks, and a reader who has ten seconds sees only the
 * first. Runs store their checks in this order, so a stored run keeps its headline when the ranks change.
 */
import type { Problem } from '../history/checker.ts';
import { problemKind, problemSentence } from '../history/problem-kind.ts';
import { type CheckResult, type RunResults, findDecidingCheck } from './results.ts';

/** The kinds of problems, from those that say most to those that say least. All other kinds rank as `OTHER`. */
const OTHER = '';
const KINDS_BY_RANK: readonly (readonly string[])[] = [
  // The rule of the protocol that was broken, which is the cause of the damage that other checks find.
  ['write with an old fencing token', 'fencing token did not increase'],
  // Acknowledged data is gone, which a reader understands without a theory of consistency.
  ['lost write', 'lost delete', 'lost element', 'lost message'],
  [OTHER],
  // Operations contradict each other, and the problem does not say which of them is wrong.
  ['lost update', 'incompatible order', 'impossible answer'],
];

/** The lower the rank, the more the first problem of the check says. */
export function rankCheck({ valid, problems }: CheckResult): number {
  const kind = valid === false && problems.length > 0 ? problemKind(problems[0]) : OTHER;
  const rank = KINDS_BY_RANK.findIndex((kinds) => kinds.includes(kind));
  return rank === -1 ? KINDS_BY_RANK.findIndex((kinds) => kinds.includes(OTHER)) : rank;
}

export interface Headline {
  readonly checker: string;
  /** That of the shrunk run, if the failure was shrunk. Undefined if the check names no problem. */
  readonly problem: Problem | undefined;
  readonly sentence: string;
}

/** The failure as every report tells it. Undefined if no check has failed the run. */
export function findHeadline(
  results: Pick<RunResults, 'checks' | 'claims' | 'diagnosis'>,
): Headline | undefined {
  const failure = findDecidingCheck(results, false);
  if (failure === undefined) return undefined;
  const { checks, diagnosis } = results;
  // Shrinking a real run in the simulator may find another failure.
  const problem =
    diagnosis?.checker === failure.kind
      ? diagnosis.problem
      : checks.find(({ checker }) => checker === failure.kind)?.problems.at(0);
  return { checker: failure.kind, problem, sentence: problem ? problemSentence(problem) : failure.summary };
}
