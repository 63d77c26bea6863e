/** Writes reports for the simulated failures of a shard, and shrinks the first few, as `explore` does. */
import { resolve } from 'node:path';
import { describeExample } from '../../../reports/findings/finding.ts';
import type { SearchFinding } from '../../../reports/index.ts';
import { messageOf } from '../../base/errors.ts';
import type { Evaluator } from '../../explore/evaluate/evaluate.ts';
import type { FailureGroup } from '../../explore/exploration.ts';
import type { Triage } from '../../findings/search/triage.ts';
import { type Testbed, findSimRuntime } from '../../run/testbed.ts';
import type { NewRun } from '../../run/new-run.ts';
import { formatRunCommand } from '../../findings/gate/findings.ts';
import type { GateFinding } from '../../suite/gate.ts';
import type { FindingLine, JournalEntry, JournalWriter, KeptLine } from '../../suite/journal.ts';
import type { Watch } from '../common/cluster-steps.ts';
import { followUp } from '../failure/follow-up.ts';
import { keepRepro, storeFailure } from '../failure/store.ts';
import { type FailureSummary, summarizeFailure } from '../failure/summary.ts';
import { followUpFindings } from '../../findings/tasks/follow-up.ts';
import type { PlannedEntry } from '../../suite/plan-entry.ts';
import { inStore } from './lines.ts';
import { createRunDirectory, linkLatest } from '../../store/directory.ts';

/** An entry's first run with a given kind of failure. Its directory has only the repro so far. */
export interface FirstFailure extends Pick<FailureGroup, 'scenario' | 'failure'> {
  readonly entryIndex: number;
  readonly entry: PlannedEntry;
  readonly run: NewRun;
  readonly lead: Pick<GateFinding, 'failure' | 'status'>;
}

/** The most failures to report and to shrink. Both steps take time beyond the suite's budget. */
const REPORTS_MAX = 10;
const SHRUNK_MAX = 3;

export async function followUpFirstFailures(
  firstFailures: readonly FirstFailure[],
  journal: JournalWriter,
  getEvaluator: (testbed: Testbed) => Evaluator,
  watch: Watch,
): Promise<void> {
  const { store } = journal;
  const isKnown = ({ lead }: FirstFailure): boolean => lead.status === 'known';
  const newFirst = firstFailures.toSorted((left, right) => Number(isKnown(left)) - Number(isKnown(right)));
  // `keep store/latest` must get a new failure, even if a known one came after it.
  const newest = firstFailures.findLast((first) => !isKnown(first));
  if (newest !== undefined) linkLatest(store, newest.run.directory);
  const shrunkBugs = new Set<string>();
  for (const first of newFirst.slice(0, REPORTS_MAX)) {
    if (watch.signal.aborted) return;
    const { entryIndex, entry, scenario, run, lead } = first;
    const { about, testbed, shrinkMs } = entry;
    const bug = JSON.stringify([about.target, about.variant, lead.failure]);
    const shouldShrink =
      shrinkMs !== undefined && !isKnown(first) && !shrunkBugs.has(bug) && shrunkBugs.size < SHRUNK_MAX;
    if (shouldShrink) shrunkBugs.add(bug);
    // The entry's command does not tolerate known failures, so it would stop before this failure.
    const command = scenario.known === undefined ? formatRunCommand(about, scenario.seed) : undefined;
    const runtime = await findSimRuntime(testbed, about.variant);
    const context = { testbed, runtime, evaluator: getEvaluator(testbed), watch };
    watch.observer.phase(`analysing the failure of ${about.name}, seed ${scenario.seed}`);
    const destination = { store, run, command, invocation: entry.invocation };
    const stored = await storeFailure(first, destination, context).catch((error: unknown) => {
      watch.observer.phase(`could not write the report: ${messageOf(error)}`);
    });
    if (stored === undefined) continue;
    const failure = await followUp(stored, { ...context, budgetMs: shouldShrink ? shrinkMs : undefined });
    if (failure.unrepeatable)
      watch.observer.phase(
        'the run did not fail when it was repeated; set verifyDeterminism to find out why',
      );
    journal.add(keptLine(entryIndex, summarizeFailure(failure, runtime), store));
  }
}

/** Stores and shrinks the findings of an entry. Together they get as much time as the first failures of a shard. */
export async function journalFindings(
  triage: Triage,
  entryIndex: number,
  { testbed, shrinkMs, about }: PlannedEntry,
  journal: JournalWriter,
  context: { readonly evaluator: Evaluator; readonly watch: Watch },
): Promise<void> {
  const { store } = journal;
  const shrinking = shrinkMs === undefined ? undefined : { eachMs: shrinkMs, allMs: SHRUNK_MAX * shrinkMs };
  const listed = await followUpFindings(triage, {
    ...context,
    testbed,
    runtime: await findSimRuntime(testbed, about.variant),
    store,
    shrinking,
  });
  for (const line of listFindingLines(entryIndex, listed, store)) journal.add(line);
}

/** Stores only the repro of a failed run, and returns the directory for its line in the journal. */
export function storeRepro(
  store: string,
  { targetName, runtime }: JournalEntry,
  { scenario, failure }: Pick<FailureGroup, 'scenario' | 'failure'>,
  directory = createRunDirectory(store, targetName, new Date(), scenario.seed),
): string {
  keepRepro(directory, { scenario, failure, runtime });
  return inStore(store, directory);
}

/** One line for each symptom. The gate groups them anew, together with those of other entries and shards. */
export function listFindingLines(
  entry: number,
  findings: readonly SearchFinding[],
  store: string,
): FindingLine[] {
  return findings
    .flatMap(({ symptoms }) => symptoms)
    .map((symptom) => {
      const { example, evidence: _evidence, ...fields } = symptom;
      const kept = example && { ...keptLine(entry, example, store), sentence: describeExample(symptom) };
      return { ...fields, seeds: fields.seeds ?? [], ...kept, line: 'finding', entry };
    });
}

export function keptLine(entry: number, kept: FailureSummary, store: string): KeptLine {
  const { seed, directory, report, shrunk } = kept;
  return {
    line: 'kept',
    entry,
    seed,
    directory: inStore(store, resolve(directory)),
    hasReport: report !== undefined,
    shrunk:
      shrunk === undefined || shrunk.unchanged
        ? undefined
        : { operations: shrunk.operations, faults: shrunk.faults, nodes: shrunk.nodes },
  };
}
