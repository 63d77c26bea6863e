/** A search for races as a kind of run. The search itself, and the planner of a suite's entry, are loaded on demand. */
import { readRaceSettings } from '../../history/external/races.ts';
import type { RunKind } from '../../suite/run-kind.ts';
import { createRaceDriver } from './drive.ts';
import { assertReplayable, resolveRaceRuntime } from './plan.ts';
import { assertKeepable, narrowToFindings, requireChanges, suggestEntry } from './repro.ts';
import { limitBudget, narrowForBase, readRaceFacts } from './suite.ts';

export const RACE_SEARCH: RunKind = {
  plan: {
    entry: async (request) => (await import('./entry.ts')).planRaceEntry(request),
    runtime: (testbed, scenario, runtime) =>
      resolveRaceRuntime(testbed, { runtime, variant: scenario.variant }, readRaceSettings(scenario)),
  },
  createDriver: () => createRaceDriver(performance.now()),
  repro: {
    whyNotShrunk:
      'shrink has nothing to remove from a run of races, whose findings have at most two requests; ' +
      'use splitbrain replay or splitbrain keep',
    assertReplayable,
    assertKeepable,
    narrow: narrowToFindings,
    requireTested: requireChanges,
    suggestEntry,
  },
  suite: {
    limitTime: (scenario, leftMs) => ({
      ...scenario,
      races: limitBudget(readRaceSettings(scenario), leftMs),
    }),
    // A project's tests may have fixed ports and files.
    needsTurns: (scenario) => readRaceSettings(scenario).tests !== undefined,
    readFailure: readRaceFacts,
    narrowForBase,
  },
};
