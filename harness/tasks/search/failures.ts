/** Chooses the runs of a search that are stored, and shares the time for shrinking among its failures. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type ExplorationReport, type SearchFinding, writeFindingsPage } from '../../../reports/index.ts';
import { messageOf } from '../../base/errors.ts';
import { fromHere, quoted } from '../../base/shell.ts';
import { hideInTexts } from '../../base/secrets/hide.ts';
import type { Evaluator } from '../../explore/evaluate/evaluate.ts';
import type { Exploration } from '../../explore/exploration.ts';
import type { Triage } from '../../findings/search/triage.ts';
import type { Watch } from '../common/cluster-steps.ts';
import { followUp } from '../failure/follow-up.ts';
import { storeFailure, storeSimulated } from '../failure/store.ts';
import { summarizeFailure } from '../failure/summary.ts';
import { followUpFindings } from '../../findings/tasks/follow-up.ts';
import { type PreparedExploration, REAL_SEARCH, seedDestination } from './plan.ts';
import type { RealRuns } from './real.ts';

export interface SearchContext extends PreparedExploration {
  readonly evaluator: Evaluator;
  readonly realRuns: RealRuns | undefined;
  readonly watch: Watch;
}

/** The most kinds of failures that are stored and shrunk. Without `--keep-going`, further kinds are only counted. */
const STORED_MAX = 3;

/** With `--keep-going` there is a triage, and `found` then has the example of the first finding of each kind. */
export async function followUpSearch(
  { found, elapsedMs }: Exploration,
  triage: Triage | undefined,
  context: SearchContext,
): Promise<Pick<ExplorationReport, 'found' | 'findings'>> {
  const { flags, realRuns, shrinking } = context;
  const allMs = realRuns ? Math.max(REAL_SEARCH.shrinkMsMin, shrinking.allMs - elapsedMs) : shrinking.allMs;
  if (triage === undefined) return { found: await followUpFailures(found, allMs, context) };
  const findings = await followUpFindings(triage, {
    ...context,
    store: flags.out,
    directories: realRuns?.directories,
    shrinking: flags.shrink ? { ...shrinking, allMs } : undefined,
  });
  const findExample = (kind: string): SearchFinding['example'] =>
    [...findings, ...findings.flatMap(({ symptoms }) => symptoms)].find(
      ({ example }) => example?.kind === kind,
    )?.example;
  return {
    found: found.flatMap(({ failure }) => findExample(failure.kind) ?? []).slice(0, STORED_MAX),
    // Only `merge` needs the seeds, and a long search has very many.
    findings: flags.shard === undefined ? findings.map(withoutSeeds) : findings,
  };
}

function withoutSeeds({ seeds: _seeds, symptoms, ...finding }: SearchFinding): SearchFinding {
  return { ...finding, symptoms: symptoms.map(({ seeds: _symptomSeeds, ...symptom }) => symptom) };
}

/** The findings stand even if their page cannot be written. */
export function addFindingsPage(
  report: ExplorationReport,
  { flags, watch }: SearchContext,
): ExplorationReport {
  if (report.findings === undefined || report.findings.length === 0) return report;
  try {
    return { ...report, findingsPage: writeFindingsPage(hideInTexts(report), flags.out) };
  } catch (error) {
    watch.observer.phase(`the page of the findings could not be written: ${messageOf(error)}`);
    return report;
  }
}

async function followUpFailures(
  found: Exploration['found'],
  allMs: number,
  context: SearchContext,
): Promise<ExplorationReport['found']> {
  const { flags, realRuns, shrinking, runtime } = context;
  const chosen = found.slice(0, found.at(0)?.isCaught ? 1 : STORED_MAX);
  const summaries = [];
  const extendsUnderLoad = runtime.simulates === true && flags.shrinkBudget === undefined;
  let leftMs = allMs;
  for (const [index, group] of chosen.entries()) {
    const { seed } = group.scenario;
    const directory = realRuns?.directories.get(seed);
    const stored = await storeFailure({ ...group, directory }, seedDestination(context, seed), context);
    // Later failures get the time that earlier ones did not need.
    const budgetMs = flags.shrink ? Math.min(shrinking.eachMs, leftMs / (chosen.length - index)) : undefined;
    const failure = await followUp(stored, { ...context, budgetMs, extendsUnderLoad });
    // If a busy machine has extended the budget, the later failures are charged only for the original budget.
    const tookMs = failure.shrunk?.tookMs ?? 0;
    leftMs -= extendsUnderLoad ? Math.min(tookMs, budgetMs ?? 0) : tookMs;
    summaries.push({ ...summarizeFailure(failure, runtime), after: group.after, names: group.names });
  }
  return summaries;
}

/**
 * Stores a run with an unknown verdict if it is the only run: a user who asks for a single seed wants to know more
 * about it. For a run that could not finish, the summary names the directory with the nodes' logs.
 */
export async function storeUnknownRun(
  { runs, unjudged, hasCutRuns }: Exploration,
  context: SearchContext,
): Promise<Pick<ExplorationReport, 'kept' | 'goOn'>> {
  const { realRuns, watch, createScenario } = context;
  const seed = unjudged.reasons.at(0)?.seeds.at(0);
  if (seed !== undefined && realRuns) return { kept: findReport(realRuns.directories.get(seed) ?? '') };
  // A run that was stopped for taking too long would take too long again.
  if (seed === undefined || runs > 1 || hasCutRuns === true || watch.signal.aborted) return {};
  try {
    const { directory, record } = await storeSimulated(
      createScenario(seed),
      seedDestination(context, seed),
      context,
    );
    if (record === undefined) return { kept: fromHere(directory) };
    const goOn = `npx splitbrain replay ${quoted(fromHere(directory))} --trace`;
    return { kept: findReport(directory), ...(context.runtime.isOpaque !== true && { goOn }) };
  } catch (error) {
    watch.observer.phase(`the failing run could not be saved: ${messageOf(error)}`);
    return {};
  }
}

function findReport(directory: string): string {
  const page = join(directory, 'report.html');
  return fromHere(existsSync(page) ? page : directory);
}
