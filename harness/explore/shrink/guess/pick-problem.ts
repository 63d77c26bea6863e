/**
 * A failed check can report many problems, such as one for each lost write. This file picks the problem around which
 * shrinking cuts its excerpts. The closer together a problem's evidence lies, the smaller the excerpt can be.
 */
import { NANOS_PER_MS } from '../../../base/time.ts';
import type { Problem } from '../../../history/checker.ts';
import { momentsIn } from '../../../history/figure.ts';
import { problemKind } from '../../../history/problem-kind.ts';

/** A later problem replaces the first problem only if its evidence spans less than this share of the first's. */
const CLOSER_EVIDENCE_SHARE = 0.5;

/** The first problem, unless another problem of its kind has evidence that lies much closer together. */
export function pickProblem(problems: readonly Problem[]): Problem | undefined {
  const first = problems.at(0);
  if (first === undefined) return undefined;
  const closer = problems
    .filter((problem) => problemKind(problem) === problemKind(first))
    .filter((problem) => measureSpan(problem) < CLOSER_EVIDENCE_SHARE * measureSpan(first));
  return closer.sort((a, b) => measureSpan(a) - measureSpan(b)).at(0) ?? first;
}

/**
 * The number of history entries from the first operation that the problem cites to the last. Infinity if it cites
 * none, so that any problem with operations counts as closer.
 */
function measureSpan({ operations = [] }: Problem): number {
  if (operations.length === 0) return Infinity;
  return operations.reduce((a, b) => Math.max(a, b)) - operations.reduce((a, b) => Math.min(a, b));
}

/**
 * Like `pickProblem`, but sets the problem's `window` to the time of its evidence. A problem that was found in the
 * nodes' logs has that time only in its *figure*, the diagram that the report shows.
 *
 * @param startedMs the wall clock at time 0 of the history, because log entries have wall-clock times
 */
export function pickTimedProblem(problems: readonly Problem[], startedMs: number): Problem | undefined {
  const problem = pickProblem(problems);
  if (problem === undefined) return undefined;
  const { window, figures = [] } = problem;
  const mainFigure = figures.at(0);
  const figureMoments = mainFigure === undefined ? [] : momentsIn(mainFigure);
  // A moment is either a time of the history, or the wall-clock time of a log entry.
  const timesNs = [...(window ?? []), ...figureMoments]
    .map((moment) => (typeof moment === 'number' ? moment : (moment.logged - startedMs) * NANOS_PER_MS))
    .sort((a, b) => a - b);
  // A figure may extend past the violation, so the end of the checker's own window takes precedence.
  const endNs = window?.at(1) ?? timesNs.at(-1);
  return endNs === undefined ? problem : { ...problem, window: [timesNs[0], endNs] };
}
