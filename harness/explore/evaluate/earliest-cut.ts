/**
 * Finds the earliest point at which a failing simulated run can be cut. A run that was cut has often spent most of its
 * time in a wait after its failure, and every rerun for the report or for shrinking would wait again.
 *
 * A run that was cut fails only for violations that no continuation can undo. So a binary search over the prefixes of
 * its history finds the point, and the scenario need not run again.
 */
import { isDeepStrictEqual } from 'node:util';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { Testbed } from '../../run/testbed.ts';
import { findSymptoms } from '../../store/results.ts';
import { type Judgement, type SimulatedRun, judge } from './simulate.ts';

/** The run has exceeded its time already, so the binary search stops after this long, with its best prefix so far. */
const SEARCH_LIMIT_MS = 2000;

/** The run's scenario, with an `eventLimit` that is as low as possible while the same failures still show. */
export async function findEarliestCut(
  run: SimulatedRun,
  judgement: Judgement,
  testbed: Testbed,
): Promise<Scenario> {
  const { scenario, eventCounts } = run;
  const failureNames = findSymptoms(judgement)?.names;
  const deadlineMs = performance.now() + SEARCH_LIMIT_MS;
  // A prefix that ends at the entry `tooEarly` lacks a failure. A prefix that ends at `lateEnough` has all of them.
  // Both begin just outside the history: at the empty prefix, and at the whole run.
  let tooEarly = -1;
  let lateEnough = eventCounts.length;
  while (lateEnough - tooEarly > 1 && performance.now() < deadlineMs) {
    const middle = Math.floor((tooEarly + lateEnough) / 2);
    const prefixJudgement = await judge(cutAfterEntry(run, middle), testbed, SEARCH_LIMIT_MS);
    if (isDeepStrictEqual(findSymptoms(prefixJudgement)?.names, failureNames)) lateEnough = middle;
    else tooEarly = middle;
  }
  return lateEnough < eventCounts.length ? { ...scenario, eventLimit: eventCounts[lateEnough] } : scenario;
}

/** The run as it would be if it had been cut just after this entry of its history. */
function cutAfterEntry(run: SimulatedRun, lastIndex: number): SimulatedRun {
  const { time } = run.history[lastIndex];
  const prefix = run.history.slice(0, lastIndex + 1);
  // The entries without an event count were added by the cut itself. The checks need them to recognise a cut run.
  const cutEntries = run.history
    .slice(run.eventCounts.length)
    .map((entry, offset) => ({ ...entry, time, index: prefix.length + offset }));
  const endWallMs = run.startedMs + time / NANOS_PER_MS;
  const logs = Object.entries(run.logs).map(
    ([node, log]) => [node, log.filter((logEntry) => logEntry.time <= endWallMs)] as const,
  );
  return {
    ...run,
    history: [...prefix, ...cutEntries],
    logs: Object.fromEntries(logs),
    faults: run.faults.filter(({ start }) => start <= time),
  };
}
