/** Suites do not store simulated runs. The suite page counts them from the journals, similar ones in one row. */
import { NO_FAULTS } from '../../../reports/suite/runs.ts';
import { type ListedRun, commitLabel, targetLabel } from '../../../reports/suite/suite.ts';
import { plural } from '../../base/words.ts';
import { type JournalRun, identityOf } from '../../suite/attempts.ts';
import { leadOf } from '../../findings/gate/findings.ts';
import type { Journal } from '../../suite/journal.ts';
import { createSplitter, describeFailure } from '../../findings/gate/split-runs.ts';

export interface PlacedRun extends JournalRun {
  /** Relative to the store of the run's journal. */
  readonly directory: string | undefined;
  readonly failure: string | undefined;
}

/** Finds each run's directory. A search stores a failure after writing its line, and names it in a `kept` line. */
export function placeRuns(runs: readonly JournalRun[], journals: readonly Journal[]): PlacedRun[] {
  const kept = new Map<string, string>();
  for (const { header, lines } of journals)
    for (const line of lines)
      if (line.line === 'kept') kept.set(`${header.id} ${line.entry} ${line.seed}`, line.directory);
  // A store can have the journals of several suites, whose findings must not be joined.
  const suites = Map.groupBy(journals, ({ header }) => identityOf(header));
  return [...Map.groupBy(runs, ({ header }) => identityOf(header))].flatMap(([identity, own]) => {
    const split = createSplitter(suites.get(identity)?.flatMap(({ lines }) => lines));
    return own.flatMap(({ header, run: whole }) =>
      split(whole).map((run): PlacedRun => {
        if (run.valid !== false) return { header, run, directory: run.directory, failure: undefined };
        if (run.finding) return { header, run, directory: run.directory, failure: run.finding.name };
        const directory = run.directory ?? kept.get(`${header.id} ${run.entry} ${run.seed}`);
        return { header, run, directory, failure: leadOf(header, run).failure };
      }),
    );
  });
}

export function unstoredRows(runs: readonly PlacedRun[]): ListedRun[] {
  const alike = Map.groupBy(
    runs.filter(({ directory }) => directory === undefined),
    ({ header, run, failure }) =>
      `${header.entries[run.entry].name}\n${commitLabel(header.checkout) ?? ''}\n${run.valid}\n${failure ?? ''}`,
  );
  return [...alike.values()].map((same) => {
    const [{ header, run, failure }] = same;
    const { name, targetName, variant, mistake, runtime } = header.entries[run.entry];
    const sentence = failure === undefined ? run.sentence : describeFailure(run, failure);
    const byFamily: Record<string, number> = {};
    for (const { families, planned = families, trouble } of same.map((one) => one.run))
      for (const family of planned.length === 0 && trouble === undefined ? [NO_FAULTS] : families)
        byFamily[family] = (byFamily[family] ?? 0) + 1;
    return {
      path: '',
      target: targetLabel(targetName, variant),
      variant,
      mistake,
      state: run.valid === 'unknown' ? 'unknown' : run.valid ? 'pass' : 'fail',
      sentence: sentence ?? `${plural(same.length, 'run')} of ${name} passed.`,
      started: header.started,
      families: Object.keys(byFamily),
      seed: run.seed,
      runtime,
      commit: commitLabel(header.checkout),
      failure,
      count: same.length,
      byFamily,
    };
  });
}
