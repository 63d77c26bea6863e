/**
 * Chooses where the replay of a guest stops. The harness cannot see a guest's events, only times and history entries.
 */
import { buildScene } from '../../../reports/scene.ts';
import { UsageError } from '../../base/errors.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import { callsAt } from '../../history/operation.ts';
import { nodeOf } from '../../history/words.ts';
import type { RunRecord } from '../../store/reporter.ts';
import { findDecidingCheck } from '../../store/results.ts';
import { type Point, formatBreakTime, unreachedPointError } from './points.ts';

/** The run that the replay should repeat. */
export interface Reference extends Pick<RunRecord, 'plan' | 'history' | 'exchanges'> {
  readonly results: Pick<RunRecord['results'], 'startedMs' | 'valid' | 'checks' | 'claims'>;
}

/** Without a point, the replay stops at the end of the run. */
export interface GuestChoice {
  readonly point: Point | undefined;
  /** The title of the problem that shows there. */
  readonly violation?: string;
}

/** The first problem of the deciding check. Throws a UsageError if the run has not failed. */
export function chooseViolation(reference: Reference): GuestChoice {
  const failure = findDecidingCheck(reference.results, false);
  if (failure === undefined)
    throw new UsageError(
      '--debug: the run has no violation to stop at; name a time or an operation, as in --break-at 1.25s',
    );
  const problem = reference.results.checks.find(({ checker }) => checker === failure.kind)?.problems.at(0);
  if (problem === undefined) return { point: undefined, violation: failure.summary };
  const { culprit, period, nodes } = buildScene(problem, reference);
  const node = nodes.at(0);
  const violation = problem.title;
  if (culprit?.completion !== undefined)
    return { point: { node, index: culprit.completion.index }, violation };
  if (period === undefined) return { point: undefined, violation };
  const [, time] = period;
  const entry = reference.history.findLast((candidate) => candidate.time === time);
  // The times of log entries are rounded down to milliseconds.
  return { point: entry ? { node, index: entry.index } : { node, time: time + NANOS_PER_MS }, violation };
}

/** Throws a UsageError if the reference does not reach the point. An operation's node is the default. */
export function choosePoint(point: Point, { history }: Reference): GuestChoice {
  if ('index' in point) {
    if (point.index >= history.length)
      throw unreachedPointError(`its history ends before index ${history.length}`);
    const call = callsAt([point.index], history).at(0);
    return { point: { ...point, node: point.node ?? (call && nodeOf(call)) } };
  }
  const end = history.at(-1)?.time ?? 0;
  if (point.time > end) throw unreachedPointError(`its history ends at ${formatBreakTime(end)}`);
  if (point.time < 0)
    throw new UsageError('--break-at: a guest cannot stop before the test begins; use 0s or more');
  return { point };
}
