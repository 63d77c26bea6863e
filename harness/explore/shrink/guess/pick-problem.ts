/** Picks one of a check's problems to cut excerpts around. Evidence that lies close together gives small excerpts. */
import { NANOS_PER_MS } from '../../../base/time.ts';
import type { Problem } from '../../../history/checker.ts';
import { listFigureMoments } from '../../../history/figure.ts';
import { problemKind } from '../../../history/problem-kind.ts';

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

/** The distance in the history between the problem's first and last operation. Infinity if it cites none. */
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
  const figureMoments = mainFigure === undefined ? [] : listFigureMoments(mainFigure);
  // A moment is either a time of the history, or the wall-clock time of a log entry.
  const timesNs = [...(window ?? []), ...figureMoments]
    .map((moment) => (typeof moment === 'number' ? moment : (moment.logged - startedMs) * NANOS_PER_MS))
    .sort((a, b) => a - b);
  // A figure may extend past the violation, so the end of the checker's own window takes precedence.
  const endNs = window?.at(1) ?? timesNs.at(-1);
  return endNs === undefined ? problem : { ...problem, window: [timesNs[0], endNs] };
}
