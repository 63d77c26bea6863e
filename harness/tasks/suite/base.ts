/**
 * `--base`: repeats failed runs on the commit before the change, and records in the journal whether they fail there
 * too. For a known failure, it repeats the entry's first runs, to compare how often the failure occurs. An error here
 * leaves the verdict as it would be without `--base`.
 */
import { existsSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { EXIT, HarnessError, messageOf } from '../../base/errors.ts';
import { RUN_AWAY } from '../../explore/evaluate/death.ts';
import { listPlannedKinds } from '../../findings/search/scenarios.ts';
import { fatalName } from '../../history/failure-name.ts';
import { type Finding, isKnownFailure, isSameFinding } from '../../findings/finding.ts';
import { parseName } from '../../findings/key.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import { readRepro } from '../../repro/run/repro.ts';
import { findKind } from '../../run/kind.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { isPath } from '../../run/target/reference.ts';
import { type RunResults, confirmedKinds, findSymptoms } from '../../store/results.ts';
import { RUN_FILES } from '../../store/directory.ts';
import { type FailedRuns, groupFailures, isRegressionFailure } from '../../findings/gate/findings.ts';
import { isUnchanged } from '../../suite/git.ts';
import type { BaseLine, JournalEntry, JournalWriter, RunLine, ShardPlan } from '../../suite/journal.ts';
import {
  type KnownShare,
  type Tally,
  hasFailure,
  hasRisen,
  measureShares,
} from '../../findings/gate/known-shares.ts';
import { type RunPart, readFinding } from '../../findings/gate/split-runs.ts';
import { withProgress, type Watch } from '../common/cluster-steps.ts';
import { findRunKind } from '../common/run-kinds.ts';
import { type BaseSettings, type InBase, launchOnBase, prepareBase } from './base-checkout.ts';
import type { PlannedEntry } from '../../suite/plan-entry.ts';
import { LAUNCHER } from './launch.ts';
import type { SuitePlan } from './plan.ts';
import { writeReplay } from '../../repro/tasks/suite-entry.ts';
import { isSimulator, SIM } from '../../base/simulators.ts';

/** The most failed runs of one kind that are repeated on the base. */
const RUNS_PER_FAILURE_MAX = { sim: 6, real: 2 };
/** Attempts for each real run, because a real run does not fail every time. */
const ATTEMPTS_PER_REAL_RUN = 3;
/** The most runs of an entry, in all shards together, that measure the shares of its known failures on the base. */
const SAMPLE_MAX = { sim: 50, real: 10 };

function pickLimit(limits: { sim: number; real: number }, runtime: string): number {
  return runtime === SIM ? limits.sim : limits.real;
}

interface BaseRequest {
  readonly base: BaseSettings;
  readonly inBase: InBase;
  readonly scratch: string;
  readonly store: string;
  readonly jobs: number;
  readonly signal: AbortSignal;
}

/** How many runs were tried, how many had the same failure, all failures seen, and why this may be unreliable. */
type BaseOutcome = Pick<BaseLine, 'tried' | 'same' | 'seen' | 'doubt'>;

interface BaseRun {
  /** Undefined if the run crashed or hung its process. */
  readonly results: RunResults | undefined;
  readonly failures: string[];
}

export async function tryOnBase(
  base: BaseSettings,
  { entries, header }: SuitePlan,
  journal: JournalWriter,
  { jobs, watch }: { readonly jobs: number; readonly watch: Watch },
): Promise<void> {
  const runs = journal.lines.filter((line) => line.line === 'run');
  const groups = groupFailures(header, runs, journal.lines).filter((group) =>
    mayBeOld(group, entries[group.entry]),
  );
  const { signal } = watch;
  const scratch = realpathSync(mkdtempSync(join(tmpdir(), 'splitbrain-base-')));
  // The base is checked out at its first use. If that fails, each attempt records the error in the journal.
  let prepared: Promise<InBase> | undefined;
  const prepare = async (): Promise<BaseRequest> => {
    const inBase = await (prepared ??= prepareBase(base, scratch, signal));
    return { base, inBase, scratch, store: journal.store, jobs, signal };
  };
  const onBase = `on the base commit ${base.commit.slice(0, 10)}`;
  try {
    for (const group of groups) {
      if (signal.aborted) return;
      const entry = entries[group.entry];
      const phase = `trying to reproduce the failure of ${entry.name} ${onBase}`;
      const found = await withProgress(phase, watch, async () =>
        reproduceFailure(entry, group, await prepare()),
      ).catch(toErrorOutcome);
      const seed = group.finding && group.runs[0].seed;
      journal.add({ line: 'base', entry: group.entry, failure: group.failure, seed, ...found });
    }
    for (const sample of planSamples(header, runs)) {
      if (signal.aborted || isUnchanged(base)) return;
      const { entry: entryIndex, seeds, shares } = sample;
      const entry = entries[entryIndex];
      const phase = `counting the known failures of ${entry.name} ${onBase}`;
      const found = await withProgress(phase, watch, async () =>
        countKnownFailures(entry, sample, header, await prepare()),
      ).catch((error: unknown) => shares.map(() => toErrorOutcome(error)));
      for (const [at, { known }] of shares.entries()) {
        const [failure] = header.known[known].failures;
        journal.add({ line: 'base', entry: entryIndex, failure, seed: seeds[0], known, ...found[at] });
      }
    }
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/** The failure that a regression guards against always blocks. But its similar runs may find another, older failure. */
function mayBeOld({ blocks, failure, runs: [run] }: FailedRuns, { about }: PlannedEntry): boolean {
  if (!blocks) return false;
  if (about.kind === 'test') return true;
  const mayFindOthers = isSimulator(about.runtime) || findRunTraits(about).isExhaustive;
  return mayFindOthers && !isRegressionFailure(about, readFinding(run, failure));
}

function toErrorOutcome(error: unknown): BaseOutcome {
  return { tried: 0, same: 0, seen: [], doubt: messageOf(error) };
}

/** The runs that measure the shares of an entry's known failures. */
interface Sample {
  readonly entry: number;
  readonly seeds: readonly string[];
  readonly shares: readonly KnownShare[];
}

/**
 * Whether the base's runs can still show that the change has made a known failure more frequent. One shard of several
 * does not know the totals, so it cannot rule that out.
 */
function mayShowRise({ shard }: ShardPlan, share: Tally, base: Tally): boolean {
  return shard.count > 1 || hasRisen(share, base);
}

function planSamples(header: ShardPlan, runs: readonly RunLine[]): Sample[] {
  // A known failure that may occur in every run has no limit to compare.
  const limitedShares = measureShares(header, runs).filter(({ known }) => header.known[known].maxShare !== 1);
  return [...Map.groupBy(limitedShares, ({ entry }) => entry)].flatMap(([entry, entryShares]) => {
    const { kind, runtime } = header.entries[entry];
    const seeds = runs
      .filter((run) => run.entry === entry)
      .sort((left, right) => left.run - right.run)
      .slice(0, Math.ceil(pickLimit(SAMPLE_MAX, runtime) / header.shard.count))
      .map(({ seed }) => seed);
    // A share needs no sample if it would not count as risen even against a base without any failure.
    const shares = entryShares.filter((share) =>
      mayShowRise(header, share, { failed: 0, runs: seeds.length }),
    );
    return kind === 'test' && shares.length > 0 ? { entry, seeds, shares } : [];
  });
}

async function countKnownFailures(
  entry: PlannedEntry,
  { seeds, shares }: Sample,
  header: ShardPlan,
  request: BaseRequest,
): Promise<BaseOutcome[]> {
  const counted: SampledRun[] = [];
  const countFailed = ({ known }: KnownShare): number =>
    counted.filter((run) => header.known[known].failures.some((name) => hasFailure(run, name))).length;
  const isUndecided = (share: KnownShare): boolean =>
    mayShowRise(header, share, { failed: countFailed(share), runs: seeds.length });
  const parallelRuns = countParallelRuns(entry, request);
  for (let at = 0; at < seeds.length && shares.some(isUndecided); at += parallelRuns) {
    const batch = seeds.slice(at, at + parallelRuns);
    const runs = await Promise.all(batch.map((seed) => sampleRun(entry, seed, request)));
    counted.push(...runs.filter((run) => run !== undefined));
  }
  if (counted.length === 0) throw new HarnessError('all its runs were unknown, or failed in another way');
  const doubt = explainUnreliableBase(entry, request.base);
  return shares.map((share) => ({ tried: counted.length, same: countFailed(share), seen: [], doubt }));
}

type SampledRun = Pick<RunLine, 'failures' | 'faultKinds'>;

/** Undefined if the run does not count: it was unknown, or another bug may have ended it before the known failure. */
async function sampleRun(
  entry: PlannedEntry,
  seed: string,
  request: BaseRequest,
): Promise<SampledRun | undefined> {
  const scenario = entry.createScenario?.(seed);
  const words = scenario ? writeBaseReplay(scenario, inSimulator(entry.about), request) : entry.words(seed);
  const { results, failures } = await runOnBase(entry, words, request);
  // A run that ended its process has confirmed no fault, so its planned faults are used.
  const faultKinds = results ? confirmedKinds(results.faults) : scenario && listPlannedKinds(scenario);
  const isKnown = failures.some((name) => isKnownFailure(entry.known ?? [], name, faultKinds));
  return isKnown || results?.valid === true ? { failures, faultKinds: faultKinds?.slice() } : undefined;
}

function countParallelRuns({ about }: PlannedEntry, { jobs }: BaseRequest): number {
  return about.runtime === 'running' ? 1 : jobs;
}

async function reproduceFailure(
  entry: PlannedEntry,
  { runs: failedRuns, failure, finding }: FailedRuns,
  request: BaseRequest,
): Promise<BaseOutcome> {
  const { runtime } = entry.about;
  // The other runs of a finding had more faults, under which the base may fail in the same way for another reason.
  const runs = failedRuns.filter(({ seed }) => finding === undefined || seed === finding.seed);
  // Try one run of each symptom first. The failure counts as old only if the base shows every symptom.
  const onePerSymptom = [...Map.groupBy(runs, ({ failures }) => String(failures)).values()].map(
    ([first]) => first,
  );
  const chosen = [...new Set([...onePerSymptom, ...runs])].slice(0, pickLimit(RUNS_PER_FAILURE_MAX, runtime));
  const wanted = readFinding(failedRuns[0], failure);
  const parallelRuns = countParallelRuns(entry, request);
  const failuresByRun: string[][] = [];
  for (let at = 0; at < chosen.length; at += parallelRuns) {
    const repeats = chosen.slice(at, at + parallelRuns).map((run) => repeatRun(entry, run, wanted, request));
    failuresByRun.push(...(await Promise.all(repeats)));
  }
  const same = failuresByRun.filter((kinds) => includesFinding(kinds, wanted)).length;
  const seen = [...new Set(failuresByRun.flat())];
  return { tried: chosen.length, same, seen, doubt: explainUnreliableBase(entry, request.base) };
}

function includesFinding(names: readonly string[], finding: Finding): boolean {
  return names.some((name) => isSameFinding(finding, parseName(name)));
}

function explainUnreliableBase({ testbed }: PlannedEntry, base: BaseSettings): string | undefined {
  if (isUnchanged(base)) return 'the base commit is identical to the code under test';
  return base.setup === undefined ? findKind(testbed.target).baseCommitCaveat : undefined;
}

/** The kinds of failures that the run shows on the base. Rejects if it cannot be run there. */
async function repeatRun(
  entry: PlannedEntry,
  run: RunPart,
  wanted: Finding,
  request: BaseRequest,
): Promise<string[]> {
  const seen: string[] = [];
  for (const words of listRepeatCommands(entry, run, request)) {
    const { results, failures } = await runOnBase(entry, words, request);
    seen.push(...failures);
    if (includesFinding(seen, wanted)) break;
    // A search that could not try its pairs does not show that the failure is new.
    if (findRunTraits(entry.about).isExhaustive && results?.valid === 'unknown')
      throw new HarnessError(results.summary.replace(/\.$/, ''));
  }
  return seen;
}

/** Rejects if the command cannot be run on the base. */
async function runOnBase(entry: PlannedEntry, words: string[], request: BaseRequest): Promise<BaseRun> {
  const { inBase, scratch, signal } = request;
  const { target } = entry.about;
  if (isPath(target) && inBase(target) === undefined)
    throw new HarnessError(`the base commit does not contain ${target}`);
  // If splitbrain is among the project's own files, the base must run its own copy.
  const launcher = inBase(LAUNCHER) ?? LAUNCHER;
  const launchOptions = { store: join(scratch, 'store'), known: entry.known, signal, launcher };
  const cwd = inBase('.');
  if (cwd === undefined) throw new HarnessError('the base commit does not contain the working directory');
  signal.throwIfAborted();
  const { run, code, error } = await launchOnBase(words, { ...launchOptions, cwd }, request);
  if (run === undefined && code !== EXIT.invalid) throw new HarnessError(error);
  const results = run?.results;
  const failures =
    results === undefined ? [fatalName(RUN_AWAY, error)] : (findSymptoms(results)?.names ?? []);
  return { results, failures: [...failures] };
}

/** The commands that repeat a run. A shrunk run is tried too, because a short run survives more changes to the code. */
function listRepeatCommands(
  entry: PlannedEntry,
  { seed, directory, failures = [], findings, finding }: RunPart,
  request: BaseRequest,
): string[][] {
  if (entry.createScenario === undefined)
    return Array.from({ length: ATTEMPTS_PER_REAL_RUN }, () => entry.words(seed));
  const planned = entry.createScenario(seed);
  // A search for races is narrowed to the pairs of requests that failed.
  const narrowed = findRunKind(planned).narrowForBase?.(planned, findings?.[failures[0]].pairs ?? []);
  if (narrowed !== undefined) return [writeBaseReplay(narrowed, entry.about, request)];
  const file = directory === undefined ? undefined : join(request.store, directory, RUN_FILES.repro);
  const repro = file !== undefined && existsSync(file) ? readRepro(file) : undefined;
  const shrunk = repro?.shrunk === undefined ? [] : [repro.scenario];
  const isExampleOfFinding = finding?.seed === seed && repro !== undefined;
  const scenarios = isExampleOfFinding ? [repro.scenario] : [planned, ...shrunk];
  return scenarios.map((scenario) => writeBaseReplay(scenario, inSimulator(entry.about), request));
}

function inSimulator(entry: JournalEntry): JournalEntry {
  return isSimulator(entry.runtime) ? entry : { ...entry, runtime: SIM };
}

/** Writes a repro whose target is the base's, and returns the command that replays it. */
function writeBaseReplay(
  scenario: Scenario,
  entry: JournalEntry,
  { inBase, scratch }: BaseRequest,
): string[] {
  const target = isPath(scenario.target) ? (inBase(scenario.target) ?? '') : scenario.target;
  return writeReplay({ ...scenario, target }, entry, mkdtempSync(join(scratch, 'repro-')));
}
