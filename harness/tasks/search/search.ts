/** The steps of `splitbrain explore`: search, judge all runs together, and follow up the failures. */
import { type ExplorationReport, explorationLine } from '../../../reports/index.ts';
import { messageOf } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { printable } from '../../base/words.ts';
import { listSourceAssertions } from '../../explore/coverage/program.ts';
import { CoverageTally, listUnmetAssertions } from '../../explore/coverage/tally.ts';
import { poolEvaluator } from '../../explore/evaluate/pool.ts';
import type { Exploration } from '../../explore/exploration.ts';
import { type ExploreRequest, Explorer } from '../../explore/explore.ts';
import { Triage } from '../../findings/search/triage.ts';
import { PairTally } from '../../explore/pairs.ts';
import { hasEnoughVerdicts } from '../../explore/unknown-runs.ts';
import type { Validity } from '../../history/checker.ts';
import { findAwaitedChecker, explainLeftOut, listLeftOut } from '../../plan/search.ts';
import { NoteTally } from '../../run/checks/note-tally.ts';
import { Checklist } from '../../run/checks/checklist.ts';
import { assertFaultsCanTakeEffect } from '../../run/checks/requirements.ts';
import { describeMissing } from '../../run/checks/missing-requirements.ts';
import type { Watch } from '../common/cluster-steps.ts';
import { writeCoverage } from '../common/coverage-files.ts';
import { withEvaluator } from '../common/runs.ts';
import { type SearchContext, addFindingsPage, followUpSearch, storeUnknownRun } from './failures.ts';
import { openSearchJournal } from './journal.ts';
import type { PreparedExploration } from './plan.ts';
import { RealRuns, describeReach } from './real.ts';
import { buildReport, summarizeProgress } from './report.ts';

/** A real cluster takes about a minute to fail to start, so a search gives up after few such failures. */
const REAL_HARNESS_FAILURES_MAX = 2;

interface SearchResult {
  readonly report: ExplorationReport;
  readonly harnessFailed: boolean;
}

export function runSearch(prepared: PreparedExploration, watch: Watch): Promise<SearchResult> {
  const { runtime, testbed, jobs, coverage } = prepared;
  const realRuns = runtime.simulates ? undefined : new RealRuns(prepared, watch);
  const evaluator = realRuns ?? poolEvaluator(testbed.modules, { jobs, coverage: coverage !== undefined });
  const context = { ...prepared, jobs: evaluator.width, evaluator, realRuns, watch };
  return withEvaluator(evaluator, watch.signal, () => searchAndJudge(context));
}

export function judgeSearch({ found, runs, unjudged, interrupted }: Exploration): Validity {
  if (found.length > 0) return false;
  return hasEnoughVerdicts(runs, unjudged) && !interrupted ? true : 'unknown';
}

export function didHarnessFail({ runs, unjudged, interrupted }: Exploration): boolean {
  const failedInMostRuns = unjudged.harnessFailures > runs / 2;
  return failedInMostRuns && !interrupted;
}

async function searchAndJudge(context: SearchContext): Promise<SearchResult> {
  const { flags, testbed, coverage, required = [], shard, realRuns } = context;
  // Not awaited yet, so that the source is scanned while the search runs.
  const declared = coverage?.program.assertions ?? listSourceAssertions(testbed.target, flags.variant);
  const journal = flags.shard === undefined ? undefined : openSearchJournal(context, await declared);
  const tally = new CoverageTally();
  const pairs = new PairTally(context.space, context.strategy);
  const checklist = new Checklist(context.requirements);
  const notes = new NoteTally();
  const triage = flags.keepGoing === true ? createTriage(context) : undefined;
  const exploration = await search(context, triage, (scenario, outcome, ms) => {
    if (outcome.failure === undefined)
      assertFaultsCanTakeEffect(context.requirements, outcome.lacks, testbed.families, context.runtime);
    tally.add(outcome);
    pairs.add(scenario.workload, outcome);
    checklist.add(outcome.shown, scenario.seed);
    notes.add(outcome.notes);
    journal?.ended(scenario, outcome, ms);
  });
  // A kept cluster would take CPU time and fixed ports from shrinking.
  await realRuns?.close();
  const assertions = tally.countAssertions(await declared, required);
  // Shards meet the requirements together, so `merge` checks them.
  const missing = shard.count === 1 && exploration.found.length === 0 ? checklist.missing : [];
  const neverTrue = shard.count === 1 ? listUnmetAssertions(assertions, required) : [];
  const verdict = judgeSearch(exploration);
  const unknownReason = realRuns?.clusters.unknownReason;
  const lacksEvidence = neverTrue.length > 0 || missing.length > 0 || unknownReason !== undefined;
  const missingAdvice = 'raise --budget or --runs, or change --nemesis';
  const reportWithoutPage = {
    ...buildReport(exploration, verdict === true && lacksEvidence ? 'unknown' : verdict, context),
    ...defined({
      real: realRuns && describeReach(context, pairs, missing),
      doubt: unknownReason,
      missing: missing.length === 0 ? undefined : describeMissing(missing, missingAdvice),
      pairs: pairs.coverage,
      leftOut: realRuns ? undefined : unlessEmpty(explainLeftOut(context)),
      leftOutFaults: unlessEmpty(listLeftOut(context).map(([, name]) => name)),
      notes: unlessEmpty([...notes.notes, ...(realRuns?.clusters.notes ?? [])]),
      assertions,
      unmet: unlessEmpty(neverTrue),
      coverage: coverage && writeCoverage(tally.countCoverage(coverage.program.files), coverage.file),
    }),
    ...(await followUpSearch(exploration, triage, context)),
    ...(await storeUnknownRun(exploration, context)),
  };
  const report = addFindingsPage(reportWithoutPage, context);
  journal?.close(report);
  return { report, harnessFailed: didHarnessFail(exploration) };
}

/** The JSON report omits empty lists. */
function unlessEmpty<List extends readonly unknown[]>(list: List): List | undefined {
  return list.length === 0 ? undefined : list;
}

function createTriage({ testbed, budgetMs, jobs, watch, flags, realRuns }: SearchContext): Triage {
  // --json silences the observer, but a program that also asks for --verbose wants to follow the findings.
  const printsFindings = flags.json === true && flags.verbose === true;
  return new Triage({
    families: testbed.families,
    isReal: realRuns !== undefined,
    // The triage counts the time of all workers together.
    budgetMs: budgetMs && budgetMs * jobs,
    announce: (line) =>
      printsFindings ? void process.stderr.write(`· ${printable(line)}\n`) : watch.observer.phase(line),
  });
}

async function search(
  context: SearchContext,
  triage: Triage | undefined,
  ended: NonNullable<ExploreRequest['ended']>,
): Promise<Exploration> {
  const { runs, budgetMs, firstSeed, realRuns, jobs, evaluator, createScenario } = context;
  const { observer, signal } = context.watch;
  const avoidsKnownTriggers = triage !== undefined && context.strategy.needsWholeRuns !== true;
  const explorer = new Explorer({
    draw: avoidsKnownTriggers ? (seed) => triage.avoidKnownTriggers(createScenario(seed)) : createScenario,
    triage,
    evaluator,
    firstSeed,
    ...defined({ runs, budgetMs, harnessFailuresMax: realRuns && REAL_HARNESS_FAILURES_MAX }),
    hasSlowRuns: context.runtime.isOpaque === true,
    keepGoing: context.flags.keepGoing === true,
    fitsBudget: realRuns && ((scenario) => realRuns.budget?.fits(scenario) !== false),
    caughtBy: findAwaitedChecker(context),
    signal,
    counted: context.coverage?.program.counted,
    ended,
  });
  observer.phase(`exploring from seed ${firstSeed} on, ${jobs} at a time`, 'routine');
  observer.watch((columns) => {
    const state = summarizeProgress(explorer.state);
    const leftMs = budgetMs === undefined ? undefined : budgetMs - state.elapsedMs;
    const slow = evaluator.describeSlowRun?.();
    const line = explorationLine(state, leftMs, columns);
    return slow === undefined ? line : `${slow} · ${line}`.slice(0, columns);
  });
  try {
    await explorer.run();
  } catch (error) {
    // An error that ends the search must not hide earlier failures.
    if (explorer.state.found.length === 0) throw error;
    observer.phase(`the search ended early: ${messageOf(error)}`);
  }
  observer.end();
  for (const { failure, scenario, after } of explorer.state.found)
    observer.phase(
      `found by ${failure.kind} in run ${after}, seed ${scenario.seed}: ${printable(failure.summary)}`,
      'routine',
    );
  return explorer.state;
}
