/**
 * Picks the *headline* of a failed run: the one problem that reports show first, since one bug often fails several
 * checks. Runs store their checks in the order of their ranks, so a stored run keeps its headline if the ranks change.
 */
import type { Problem } from '../history/checker.ts';
import { problemKind, problemSentence } from '../history/problem-kind.ts';
import { type CheckResult, type RunResults, findDecidingCheck } from './results.ts';

/** An acknowledged write is missing or repeated, which a reader understands without a theory of consistency. */
const PLAIN_KINDS = [
  /^lost (?:write|delete|element|message|effect)$/,
  /^stale read$/,
  /^duplicate/,
  /\brepeated (?:effect|update)$/,
  /^committed twice$/,
];
/** Operations contradict each other, and the problem does not say which rule was broken, or by which operation. */
const VAGUE_KINDS: ReadonlySet<string> = new Set(['lost update', 'incompatible order', 'impossible answer']);

/** A check whose first problem is easier to understand has a lower rank, and comes first. */
export function rankCheck({ valid, problems }: CheckResult): number {
  if (valid !== false || problems.length === 0) return 0;
  const kind = problemKind(problems[0]);
  if (PLAIN_KINDS.some((plain) => plain.test(kind))) return -1;
  return VAGUE_KINDS.has(kind) ? 1 : 0;
}

export interface Headline {
  readonly checker: string;
  /** The shrunk run's problem, if the failure was shrunk. Undefined if the check names no problem. */
  readonly problem: Problem | undefined;
  readonly sentence: string;
}

/** Undefined if no check has failed the run. */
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
