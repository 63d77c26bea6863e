/**
 * Moves the cut of a failing run forward to its failure. The run has used all of its real time, mostly in a wait after
 * the failure, and each rerun for the report or for shrinking would do so again. Only violations that no continuation
 * can undo fail such a run, so checks of the history's beginnings find the place, without another run.
 */
import { isDeepStrictEqual } from 'node:util';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Testbed } from '../../run/testbed.ts';
import { symptomsOf } from '../../store/results.ts';
import { type Judgement, type SimulatedRun, judge } from './simulate.ts';

const SEARCH_MS = 2000;

/** A scenario that fails under the same names. */
export async function findEarliestCut(
  run: SimulatedRun,
  judgement: Judgement,
  testbed: Testbed,
): Promise<Scenario> {
  const { scenario, eventCounts } = run;
  const names = symptomsOf(judgement)?.names;
  const endMs = performance.now() + SEARCH_MS;
  let passing = -1;
  let failing = eventCounts.length;
  while (failing - passing > 1 && performance.now() < endMs) {
    const last = Math.floor((passing + failing) / 2);
    const judged = await judge(cutAfterEntry(run, last), testbed, SEARCH_MS);
    if (isDeepStrictEqual(symptomsOf(judged)?.names, names)) failing = last;
    else passing = last;
  }
  return failing < eventCounts.length ? { ...scenario, eventLimit: eventCounts[failing] } : scenario;
}

/** The run up to this entry, and the entries that follow a cut. */
function cutAfterEntry(run: SimulatedRun, last: number): SimulatedRun {
  const { time } = run.history[last];
  const kept = run.history.slice(0, last + 1);
  const ending = run.history.slice(run.eventCounts.length);
  const endMs = run.startedMs + time / NANOS_PER_MS;
  const logs = Object.entries(run.logs).map(
    ([node, log]) => [node, log.filter((one) => one.time <= endMs)] as const,
  );
  return {
    ...run,
    history: [...kept, ...ending.map((entry, at) => ({ ...entry, time, index: kept.length + at }))],
    logs: Object.fromEntries(logs),
    faults: run.faults.filter(({ start }) => start <= time),
  };
}
