/**
 * Writes the run directories of a search: one for each failure, with `repro.json` and its test. Both files are written
 * before shrinking and again after it, so they exist even if the user stops the command early. The reports are
 * written again as well.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import type { Evaluator } from '../../explore/evaluate/evaluate.ts';
import type { Exploration, Found } from '../../explore/explore.ts';
import { isFatal } from '../../explore/evaluate/pool.ts';
import { varietyOf } from '../../history/variety.ts';
import { asItRan, type Scenario } from '../../run/repro/scenario.ts';
import { loadRun } from '../../store/load.ts';
import type { Repro } from '../../run/repro/repro.ts';
import { drawScenario } from '../../explore/swarm.ts';
import type { Testbed } from '../../explore/testbed.ts';
import { writeRun, type WrittenRun } from '../../explore/evaluate/write-run.ts';
import { type NewRun, UnfinishedRun, createRun } from '../../run/run.ts';
import { fromHere, quoted } from '../../base/shell.ts';
import { noteFacts } from '../../store/running.ts';
import { saveRun, saveWarnings } from '../../store/save.ts';
import type { ExplorationReport } from '../../../reports/index.ts';
import { certainOf, storyOf } from '../../../reports/story.ts';
import { type ExploreOptions, type PreparedExploration, REAL_SEARCH } from './plan.ts';
import { RealRuns } from './real.ts';
import { commandOf } from './report.ts';
import { showing, type Watch } from '../common/cluster-steps.ts';
import {
  amendRun,
  keepRepro,
  leadsFor,
  shrinkInto,
  withDiagnosis,
  type WrittenShrunk,
} from '../failure/follow-up.ts';
import { followUpOnClusters } from '../failure/shrink.ts';
import { onRuntime } from '../failure/messages.ts';
import { finishRun } from '../common/recheck.ts';
import { reporters } from '../../stock/registry.ts';
import { version } from '../../base/version.ts';

type Kept = ExplorationReport['found'][number];

export interface SearchContext {
  readonly prepared: PreparedExploration;
  readonly options: ExploreOptions;
  readonly evaluator: Evaluator;
  readonly watch: Watch;
}

/** Everything needed to store one failure of a search or a suite. */
export interface Keeper {
  readonly testbed: Testbed;
  readonly evaluator: Evaluator;
  readonly store: string;
  /** The run's directory, if the caller has made it. */
  readonly run?: NewRun;
  /** A command that repeats the run without a file from the store. */
  readonly command?: string;
  readonly watch: Watch;
}

/** How many kinds of failures get a directory. Others are only counted. */
const KEPT_MAX = 3;
/** Time limit for checks in a pool process. A hanging checker must time out before the pool kills the process. */
const POOL_CHECK_MS = 30_000;
const WRITING = 'writing its run directory';
const PAGE = 'report.html';

/** Writes and shrinks the first failures, one after another. */
export async function keepFailures(
  { found, elapsedMs }: Exploration,
  context: SearchContext,
): Promise<Kept[]> {
  const { evaluator } = context;
  const { eachMs, allMs } = context.prepared.shrinking;
  const first = found.slice(
    0,
    found.at(0)?.isCaught === true && context.options.keepGoing !== true ? 1 : KEPT_MAX,
  );
  const kept: Kept[] = [];
  let leftMs = evaluator instanceof RealRuns ? Math.max(REAL_SEARCH.shrinkMsMin, allMs - elapsedMs) : allMs;
  for (const [index, one] of first.entries()) {
    // Later failures get the time that earlier ones did not need.
    const shrinkMs = context.options.shrink ? Math.min(eachMs, leftMs / (first.length - index)) : undefined;
    const failure = await (evaluator instanceof RealRuns
      ? keepReal(one, shrinkMs, evaluator, context)
      : keepFailure(one, shrinkMs, keeperOf(one.scenario, context)));
    leftMs -= failure.shrunk?.tookMs ?? 0;
    kept.push({ ...failure, after: one.after });
  }
  return kept;
}

/** Writes the report and the repro of a failure. Shrinks it if a time limit for that is given. */
export async function keepFailure(
  found: Pick<Found, 'scenario' | 'failure'>,
  shrinkMs: number | undefined,
  keeper: Keeper,
): Promise<Omit<Kept, 'after'>> {
  const { scenario, failure } = found;
  const { watch } = keeper;
  const write = isFatal(failure.kind) ? writeInPool : writeHere;
  const written = await showing(WRITING, watch, () => write(scenario, keeper));
  const { directory, record } = written;
  const base = withRepro(written, { scenario, failure });
  if (!isFatal(failure.kind) && record?.results.valid !== false) return { ...base, unrepeatable: true };
  const shrunk =
    shrinkMs === undefined || watch.signal.aborted
      ? undefined
      : await shrinkIt(written, found, shrinkMs, keeper);
  // The search has already seen this scenario fail once. Report that as a repetition of the stored run.
  const run =
    record && (await amendRun(withDiagnosis({ directory, record }, shrunk?.diagnosis), [[failure.kind]]));
  return { ...base, ...toldOf(run?.record), ...(shrunk && sizeOf(shrunk)) };
}

/** What the first screen of the failure's report says. */
function toldOf(record: WrittenRun['record'] | undefined): Pick<Kept, 'sentence' | 'place' | 'certain'> {
  const story = record?.results.valid === false ? storyOf(record) : undefined;
  return defined({
    sentence: story?.problem.sentence,
    place: story?.problem.place,
    certain: certainOf(story).at(0),
  });
}

/** Like `keepFailure`, for a run on real clusters. It has its directory already. */
async function keepReal(
  { scenario, failure }: Found,
  budgetMs: number | undefined,
  { runtime, directories }: RealRuns,
  { prepared: { testbed }, watch }: SearchContext,
): Promise<Omit<Kept, 'after'>> {
  const directory = directories.get(scenario.seed) ?? '';
  const run = { directory, record: await loadRun(directory) };
  const base = withRepro(run, {
    scenario: asItRan(scenario, run.record.history),
    failure,
    runtime: runtime.name,
  });
  if (budgetMs === undefined) return base;
  const { shrunk } = await followUpOnClusters(run, { testbed, runtime, budgetMs, watch });
  return { ...base, ...(shrunk && sizeOf(shrunk, runtime.name)) };
}

/** Writes the repro before shrinking, and describes the failure. */
function withRepro({ directory, record }: Written, repro: Omit<Repro, 'versions'>): Omit<Kept, 'after'> {
  const { scenario, failure, runtime } = repro;
  const file = keepRepro(directory, repro);
  return {
    kind: failure.kind,
    summary: failure.summary,
    ...toldOf(record),
    seed: scenario.seed,
    drawn: drawnIn(scenario),
    directory: fromHere(directory),
    ...(record === undefined ? {} : { report: fromHere(join(directory, PAGE)) }),
    command: `npx splitbrain replay ${quoted(fromHere(file))}${onRuntime(runtime)}`,
    ...(runtime === undefined && { repro: fromHere(file) }),
  };
}

/**
 * Writes the report of a run without a verdict if it is the only run: a user who asks for a single seed wants to know
 * more about it. For a run that could not finish, the summary names the directory with the nodes' logs.
 */
export async function keepUnjudged(
  { runs, unjudged }: Exploration,
  context: SearchContext,
): Promise<Pick<ExplorationReport, 'kept' | 'goOn'>> {
  const seed = unjudged.reasons.at(0)?.seeds.at(0);
  if (seed !== undefined && context.evaluator instanceof RealRuns) {
    const directory = context.evaluator.directories.get(seed) ?? '';
    return { kept: fromHere(existsSync(join(directory, PAGE)) ? join(directory, PAGE) : directory) };
  }
  if (seed === undefined || runs > 1 || context.watch.signal.aborted) return {};
  try {
    const scenario = drawScenario(context.prepared.space, seed);
    const { directory, record } = await showing(WRITING, context.watch, () =>
      writeHere(scenario, keeperOf(scenario, context)),
    );
    const path = fromHere(directory);
    if (record === undefined) return { kept: path };
    return { kept: join(path, PAGE), goOn: `npx splitbrain replay ${quoted(path)} --trace` };
  } catch (error) {
    context.watch.observer.phase(`not written: ${messageOf(error)}`);
    return {};
  }
}

/** `record` is absent if the harness could not perform the run. */
type Written = Pick<WrittenRun, 'directory'> & Partial<WrittenRun>;

/** Prepares to store a failure. Its command repeats the search with this one seed, so it needs no stored file. */
function keeperOf(
  { target, seed }: Scenario,
  { prepared, options, evaluator, watch }: SearchContext,
): Keeper {
  const command = commandOf(target, options, { seeds: `${seed}..${seed}` });
  return { testbed: prepared.testbed, evaluator, store: options.out, command, watch };
}

/** Does the run again, and writes it with its report. */
async function writeHere(scenario: Scenario, keeper: Keeper): Promise<Written> {
  const { testbed, evaluator: _evaluator, watch: _watch, ...choices } = keeper;
  try {
    return await writeRun(scenario, testbed, { ...choices, version: version(), reporters });
  } catch (error) {
    if (!(error instanceof UnfinishedRun)) throw error;
    return { directory: error.directory };
  }
}

/** Like `writeHere`, for a run that would crash or block this process. Another process records it until it dies. */
async function writeInPool(scenario: Scenario, keeper: Keeper): Promise<Written> {
  const { testbed, evaluator, watch, ...choices } = keeper;
  const run = keeper.run ?? createRun(keeper.store, testbed.target.name, scenario.seed);
  const { directory } = run;
  try {
    const written = { ...choices, version: version(), run, checkLimitMs: POOL_CHECK_MS };
    const { failure } = await evaluator.evaluate(scenario, { written });
    if (failure !== undefined && isFatal(failure.kind)) noteFacts(directory, { fatal: failure });
    const record = await finishRun(directory);
    for (const line of saveWarnings(await saveRun(directory, record, reporters))) watch.observer.phase(line);
    return { directory, record };
  } catch (error) {
    watch.observer.phase(`no report: ${messageOf(error)}`);
    return { directory };
  }
}

/** Rare paths and options come first, because the summary may have no room for the rest. */
function drawnIn(scenario: Scenario): string[] {
  const leads = { 'rare paths': '', options: 'options ', 'late messages': '', habit: 'clients ' };
  const variety = varietyOf(scenario);
  return Object.entries(leads).flatMap(([subject, lead]) =>
    variety.filter((one) => one.subject === subject).map(({ words }) => lead + words),
  );
}

/** Shrinks the failure. Undefined if the user stopped it too early, or if the run did not fail again. */
async function shrinkIt(
  { directory, record }: Written,
  found: Pick<Found, 'scenario' | 'failure'>,
  budgetMs: number,
  { testbed, evaluator, watch }: Keeper,
): Promise<WrittenShrunk | undefined> {
  try {
    const leads = record && !isFatal(found.failure.kind) ? leadsFor(record, found.scenario) : undefined;
    return await shrinkInto(directory, found, { testbed, evaluator, budgetMs, leads, watch });
  } catch (error) {
    if (!watch.signal.aborted) watch.observer.phase(`not shrunk: ${messageOf(error)}`);
    return undefined;
  }
}

function sizeOf(shrunk: WrittenShrunk, runtime?: string): Pick<Kept, 'shrunk' | 'drawn' | 'further'> {
  const { outcome, tried, finished, fails, tookMs, file } = shrunk;
  const { faults, nodes } = shrunk.scenario;
  const size = { operations: outcome.operations, faults: faults.length, nodes: nodes.length };
  return {
    shrunk: { ...size, broken: outcome.faults, tried, tookMs, finished, ...(fails && { fails }) },
    drawn: drawnIn(shrunk.scenario),
    ...(finished ? {} : { further: `npx splitbrain shrink ${quoted(fromHere(file))}${onRuntime(runtime)}` }),
  };
}
