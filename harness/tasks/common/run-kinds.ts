/** The kinds of run. Planning an entry loads every strategy of search, so only a suite imports that part. */
import { type RunKindSettings, type RunTraits, findRunTraits } from '../../history/external/run-traits.ts';
import { RACE_SEARCH } from '../../races/kind/kind.ts';
import { CLIENTS_AND_NEMESIS } from '../../run/run.ts';
import { resolveRuntime } from '../../stock/registry.ts';
import type { PlannedEntry } from '../../suite/plan-entry.ts';
import type { EntryRequest, RunKind } from '../../suite/run-kind.ts';

const TEST: RunKind = {
  plan: {
    entry: async ({ entry, home, seed }) =>
      (await import('../../suite/plan-entry.ts')).planEntry(entry, home, seed),
    runtime: ({ target, modules }, { variant }, runtime, fallback) =>
      resolveRuntime(target, modules.targetModule, { runtime, variant }, fallback),
  },
  createDriver: () => CLIENTS_AND_NEMESIS,
  repro: { suggestEntry: ({ runtime = 'sim' }) => ({ runtime }) },
};

/** Tests come last, because they take every entry of a suite. */
const RUN_KINDS: Readonly<Record<RunTraits['name'], RunKind>> = { races: RACE_SEARCH, test: TEST };

export function findRunKind(scenario: RunKindSettings): RunKind {
  return RUN_KINDS[findRunTraits(scenario).name];
}

export async function planByKind(request: EntryRequest): Promise<PlannedEntry> {
  for (const { plan } of Object.values(RUN_KINDS)) {
    const planned = await plan.entry(request);
    if (planned !== undefined) return planned;
  }
  throw new TypeError(`no kind of run takes the entry ${request.entry.name}`);
}
