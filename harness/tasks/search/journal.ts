/** The journal of a shard of `splitbrain explore`. To `splitbrain merge`, a search is a suite of one entry. */
import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { ExplorationReport } from '../../../reports/index.ts';
import type { Assertion } from '../../explore/coverage/tally.ts';
import type { ExploreRequest } from '../../explore/explore.ts';
import { readRevision } from '../../suite/git.ts';
import { JournalWriter } from '../../suite/journal.ts';
import { version } from '../../base/version.ts';
import type { PreparedExploration } from './plan.ts';
import { describeTarget } from '../../suite/plan-entry.ts';
import { keptLine, listFindingLines, storeRepro } from '../suite/failures.ts';
import { simulatedFacts } from '../suite/lines.ts';
import { readSource, digest, coverageIdentity } from '../suite/plan.ts';

export interface SearchJournal {
  readonly ended: NonNullable<ExploreRequest['ended']>;
  close(report: ExplorationReport): void;
}

export function openSearchJournal(prepared: PreparedExploration, assertions: Assertion[]): SearchJournal {
  const { fixed, flags, shard, testbed, firstSeed, runs, budgetMs, required, coverage } = prepared;
  const command = prepared.command();
  const entry = {
    ...describeTarget(fixed.target, testbed, fixed.variant),
    name: command.replace(/^.*?npx splitbrain /s, ''),
    kind: 'test' as const,
    runtime: prepared.runtime.name,
    requires: [...prepared.requirements],
    share: runs,
    command: `${command} --seeds`,
    environment: fixed.environment,
    assertions: assertions.length === 0 ? undefined : assertions,
    required,
    points: coverage?.program.files,
  };
  const journal = new JournalWriter(resolve(flags.out), {
    shard,
    plan: digest([version(), command, flags.seeds, readSource(fixed.target), ...coverageIdentity(entry)]),
    checkout: readRevision('.').checkout,
    seed: String(firstSeed),
    seedFrom: runs === undefined ? 'fresh' : 'given',
    budgetMs,
    leftOut: 0,
    oldFailures: 'block',
    known: [],
    entries: [entry],
  });
  return {
    ended(scenario, outcome, ms) {
      const { seed } = scenario;
      const facts = simulatedFacts(entry, scenario, outcome);
      const { failure } = outcome;
      // `--keep-going` may have removed faults from this run. The seed alone would not repeat it then.
      const needsRepro = failure && !isDeepStrictEqual(scenario.faults, prepared.createScenario(seed).faults);
      journal.add({
        line: 'run',
        entry: 0,
        run: Number(seed) - firstSeed,
        seed,
        ms: Math.round(ms),
        ...facts,
        ...(needsRepro && { directory: storeRepro(journal.store, entry, { scenario, failure }) }),
      });
    },
    close({ found, findings, interrupted, runs: finishedRuns, valid }) {
      const lines = findings
        ? listFindingLines(0, findings, journal.store)
        : found.map((kept) => keptLine(0, kept, journal.store));
      for (const line of lines) journal.add(line);
      // A search stops at a failure on purpose, so its remaining seeds do not count as left out.
      const runsLeft = valid === false || runs === undefined ? 0 : runs - finishedRuns;
      if (!interrupted) journal.close([runsLeft]);
    },
  };
}
