/** Plans one shard of a suite: its entries, their runs and their seeds. Invalid options fail here, before any run. */
import { createHash, randomInt } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { UsageError, didYouMean } from '../../base/errors.ts';
import { LIMITS } from '../../base/limits.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import { isPath } from '../../run/target/reference.ts';
import { fromHere } from '../../base/shell.ts';
import { readDirectoryEntries } from '../../store/list.ts';
import { DEFAULT_PROFILE, type Place, requireProfile } from '../../suite/config-shape.ts';
import type { Profile, SuiteConfig } from '../../suite/config.ts';
import { expandEntries } from '../../suite/entries.ts';
import { type Revision, readRevision } from '../../suite/git.ts';
import type { JournalEntry, ShardPlan } from '../../suite/journal.ts';
import type { Queued } from '../../suite/queue.ts';
import { type Shard, type Work, readDurations, assignShares } from '../../suite/shards.ts';
import { version } from '../../base/version.ts';
import { rewriteForFields } from '../../plan/options.ts';
import { duration } from '../../plan/values.ts';
import { type PlannedEntry, plannedFaults, resolveTarget } from '../../suite/plan-entry.ts';
import { planByKind } from '../common/run-kinds.ts';
import {
  checkKnownFaults,
  goPastFailures,
  matchKnownFailures,
  withExpectedFailure,
  withKnown,
} from '../../findings/tasks/past-failures.ts';
import { findRegressions, planRegression } from '../../repro/tasks/suite-entry.ts';

export interface SuiteSource {
  readonly config: SuiteConfig;
  /** The directory that the configuration's paths are relative to. */
  readonly home: string;
  /** Absent if the configuration was made by a program. It then has neither regressions nor durations. */
  readonly file?: string;
  readonly place: Place;
}

export interface Selection {
  readonly shard: Shard;
  readonly profile?: string | undefined;
  readonly grep?: RegExp | undefined;
  readonly runtime?: string | undefined;
  /** The names of the entries to run, each with the seeds to repeat. Without seeds, the whole entry runs. */
  readonly only?: ReadonlyMap<string, readonly string[]> | undefined;
  readonly seed?: string | undefined;
  readonly budget?: string | undefined;
  readonly durations?: string | undefined;
  /** Whether failures will be tried on a base commit. */
  readonly hasBase?: boolean;
}

export interface SuitePlan {
  readonly header: ShardPlan;
  readonly entries: readonly (PlannedEntry & Queued)[];
}

/** An entry that is not planned yet. Planning loads the target, so entries are filtered first. */
interface Candidate {
  readonly name: string;
  /** The inputs that decide what this entry tests, except the modules that its target imports. */
  readonly content: unknown;
  readonly plan: (seed: string, shard: Shard) => Promise<PlannedEntry>;
}

const DURATIONS_FILE = 'splitbrain.durations.json';
/** Estimated number of runs until a variant is caught. */
const RUNS_TO_CATCH = 5;
/** `keep` ends the name of a regression with a short hash. */
const KEPT_FILE = /-[\da-f]{6}\.json$/;

export function regressionsDirectory({ config, home }: Pick<SuiteSource, 'config' | 'home'>): string {
  return resolve(home, config.regressions ?? 'regressions');
}

export function digest(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 16);
}

/** What shards must agree on for their coverage to add up. It omits paths, which may differ between machines. */
export function coverageIdentity({ required, points }: JournalEntry): unknown[] {
  return [required, points?.map((file) => file.points)].filter((part) => part !== undefined);
}

/** The text of a target's own file, with normalised line endings. */
export function readSource(path: string): string | undefined {
  return isPath(path) && existsSync(path) ? readFileSync(path, 'utf8').replaceAll('\r\n', '\n') : undefined;
}

/** Throws a UsageError that names the file and the field, or the option. */
export async function planSuite(source: SuiteSource, selection: Selection): Promise<SuitePlan> {
  const { config, home, file } = source;
  const { profile = DEFAULT_PROFILE, shard } = selection;
  requireProfile(config, profile, '--profile');
  const settings: Profile = { ...config, ...config.profiles?.[profile] };
  const budget = selection.budget ?? settings.budget;
  const budgetMs = budget === undefined ? undefined : duration('--budget', budget);
  const durations = loadDurations(source, selection);
  requireRegressionsFolder(source);
  const candidates = [...listRegressions(source), ...listTests(source, profile, settings)];
  const revision = readRevision(home);
  const givenSeed = selection.seed ?? findSharedSeed(source);
  const { seed, seedFrom } = chooseSeed(givenSeed, settings, revision, candidates);
  const { keepGoing = false, oldFailures = 'block' } = settings;
  const chosen = await selectEntries(candidates, selection, { seed, keepGoing });
  if (chosen.length === 0) throw new UsageError(explainEmptySelection(candidates, profile));
  const work = chosen.map(({ entry }) => estimateWork(entry, durations));
  const shares = assignShares(work, shard);
  const entries = chosen.map(({ entry }, index) => ({
    ...(keepGoing ? goPastFailures(entry) : entry),
    name: entry.about.name,
    kind: entry.about.kind,
    share: shares[index],
    // The queue needs the time of one run. `costMs` may have been measured, but is a total if the runs stay together.
    runMs: work[index].together === undefined ? work[index].costMs : entry.runMs,
    isExclusive: isExclusive(entry),
  }));
  const known = matchKnownFailures(source, entries);
  const warnings = checkKnownFaults(source, entries[0]);
  const excusesOldFailures = selection.hasBase === true && oldFailures === 'report';
  // `merge` combines only shards whose digests are equal, so this lists everything that they must agree on.
  const planDigest = digest([
    version(),
    { oldFailures, known },
    work,
    chosen.map(({ content }) => content),
    ...entries.flatMap(({ about }) => coverageIdentity(about)),
    ...(keepGoing ? ['keepGoing'] : []),
  ]);
  return {
    entries: entries.map((entry, index) => withKnown(entry, index, known, excusesOldFailures)),
    header: {
      shard,
      plan: planDigest,
      config: file && fromHere(resolve(file)),
      profile: profile === DEFAULT_PROFILE ? undefined : profile,
      checkout: revision.checkout,
      seed,
      seedFrom,
      budgetMs,
      leftOut: candidates.length - chosen.length,
      oldFailures,
      known,
      warnings: warnings.length === 0 ? undefined : warnings,
      entries: entries.map(({ about, share }) => ({ ...about, share: share.count })),
    },
  };
}

function listRegressions(source: SuiteSource): Candidate[] {
  if (source.file === undefined) return [];
  const directory = regressionsDirectory(source);
  return findRegressions(directory).map((path) => {
    const file = join(directory, path);
    const name = `regression ${path}`;
    return { name, content: [name, readSource(file)], plan: () => planRegression(file, name) };
  });
}

/**
 * A misspelt folder would silently skip all regressions. But the default folder does not exist until the first `keep`,
 * so it may be missing unless a folder with a similar name holds regressions.
 */
function requireRegressionsFolder(source: SuiteSource): void {
  const directory = regressionsDirectory(source);
  if (source.file === undefined || existsSync(directory)) return;
  let firstMissing = directory;
  while (!existsSync(dirname(firstMissing))) firstMissing = dirname(firstMissing);
  const parent = dirname(firstMissing);
  const name = basename(firstMissing);
  const similar = readDirectoryEntries(parent)
    .filter((entry) => entry.isDirectory() && didYouMean(name, [entry.name]) !== '')
    .map((entry) => entry.name);
  const holdsRegressions = (folder: string): boolean =>
    readDirectoryEntries(join(parent, folder)).some((file) => KEPT_FILE.test(file.name));
  if (source.config.regressions === undefined && !similar.some(holdsRegressions)) return;
  throw new UsageError(
    `${source.place(['regressions'])}: the folder ${fromHere(directory)} does not exist${didYouMean(name, similar)}, ` +
      'so no regression would run; correct the name, or create the folder with a file .gitkeep',
  );
}

function listTests({ config, home, place }: SuiteSource, profile: string, { scale }: Profile): Candidate[] {
  const indexByName = new Map<string, number>();
  return config.tests.flatMap((test, index) => {
    if (test.profiles?.includes(profile) === false) return [];
    const placeInTest: Place = (path) => place(['tests', index, ...path]);
    return expandEntries(test, scale).map((entry) => {
      const { name, target, schedule = '', runs } = entry;
      if (indexByName.has(name))
        throw new UsageError(
          `${placeInTest([])}: "${name}" is in tests[${indexByName.get(name)}] already; remove one, or give it a name`,
        );
      if (runs > LIMITS.runs.most)
        throw new UsageError(
          `${placeInTest(['runs'])}: runs multiplied by scale exceeds ${LIMITS.runs.most}; lower the scale`,
        );
      indexByName.set(name, index);
      const files = [resolveTarget(home, target), schedule && resolve(home, schedule)].map(readSource);
      const plan: Candidate['plan'] = (suiteSeed, { count }) =>
        planByKind({ entry, test, home, suiteSeed, shards: count }).then(
          (planned) => withExpectedFailure(planned, entry.caughtBy),
          (error: unknown) => {
            throw rewriteForFields(error, (field) => placeInTest([field]));
          },
        );
      return { name, content: [entry, files], plan };
    });
  });
}

async function selectEntries(
  candidates: readonly Candidate[],
  { grep, runtime, only, shard }: Selection,
  { seed, keepGoing }: { readonly seed: string; readonly keepGoing: boolean },
): Promise<{ readonly entry: PlannedEntry; readonly content: unknown }[]> {
  const chosen = [];
  for (const { name, content, plan } of candidates) {
    if (grep?.test(name) === false || only?.has(name) === false) continue;
    const entry = await plan(seed, shard);
    if (runtime !== undefined && entry.about.runtime !== runtime) continue;
    // Some entries can only be repeated whole. With `keepGoing`, a run depends on the findings before it. In an
    // exhaustive search, a change of the code may move a pair of requests into another run.
    const canRepeatSeeds =
      !keepGoing && entry.about.kind === 'test' && !findRunTraits(entry.about).isExhaustive;
    const seeds = canRepeatSeeds ? (only?.get(name) ?? []) : [];
    chosen.push({ entry: seeds.length === 0 ? entry : restrictToSeeds(entry, seeds), content });
  }
  return chosen;
}

/** A few seeds cannot meet the requirements of the whole entry, so only the faults that they plan stay required. */
function restrictToSeeds(entry: PlannedEntry, seeds: readonly string[]): PlannedEntry {
  const { about, createScenario } = entry;
  // Without a scenario, the faults of a seed are not known in advance.
  const faultsBySeed = createScenario && seeds.map((seed) => plannedFaults(createScenario(seed)));
  const requires = about.requires.filter(
    (fault) => faultsBySeed?.some((faults) => faults.has(fault)) ?? true,
  );
  return {
    ...entry,
    runs: seeds.length,
    isRepeat: true,
    seedAt: (run) => seeds[run],
    about: { ...about, requires, required: undefined, minRuns: undefined },
  };
}

function explainEmptySelection(candidates: readonly Candidate[], profile: string): string {
  if (candidates.length === 0)
    return `--profile: no test belongs to the profile ${profile}; name another one`;
  return 'no test matches the filters, so nothing would be tested; --list without filters shows all tests';
}

/** If all tests set the same seed, as in a call of `verify`, the suite reports that seed instead of an unused one. */
function findSharedSeed({ config: { tests } }: SuiteSource): string | undefined {
  const seeds = new Set(tests.map(({ seed }) => seed?.toString()));
  return seeds.size === 1 ? [...seeds][0] : undefined;
}

function chooseSeed(
  seed: string | undefined,
  { seeds }: Profile,
  { tree, checkout }: Revision,
  candidates: readonly Candidate[],
): Pick<ShardPlan, 'seed' | 'seedFrom'> {
  if (seed?.trim() === '') throw new UsageError('--seed: expected a number or a word');
  if (seed !== undefined) return { seed, seedFrom: 'given' };
  if (seeds === 'fresh') return { seed: String(randomInt(2 ** 40)), seedFrom: 'fresh' };
  if (tree !== undefined) return { seed: tree.slice(0, 12), seedFrom: 'tree' };
  if (checkout !== undefined) return { seed: checkout.commit.slice(0, 12), seedFrom: 'commit' };
  return { seed: digest(candidates.map(({ content }) => content)).slice(0, 12), seedFrom: 'plan' };
}

function loadDurations(
  { config, home, file }: SuiteSource,
  { durations }: Selection,
): ReadonlyMap<string, number> {
  if (durations !== undefined) return readDurations(durations);
  const path = fromHere(resolve(home, config.durations ?? DURATIONS_FILE));
  const hasDefaultFile = file !== undefined && existsSync(path);
  return config.durations !== undefined || hasDefaultFile ? readDurations(path) : new Map();
}

/** Tests on an already running cluster would disturb each other, so only one runs at a time. */
function isExclusive({ about }: PlannedEntry): boolean {
  return about.runtime === 'running';
}

/**
 * The entry's cost, and which of its runs must share a shard. The runs of a broken variant must, so that they can stop
 * once it is caught. So must all runs on an already running cluster.
 */
function estimateWork(entry: PlannedEntry, durations: ReadonlyMap<string, number>): Work {
  const { runs, runMs, about } = entry;
  const measured = durations.get(about.name);
  const together = isExclusive(entry) ? 'running' : undefined;
  if (about.kind === 'caught') {
    const costMs = measured ?? runMs * Math.min(runs, RUNS_TO_CATCH);
    return { runs, costMs, together: together ?? `caught ${about.name}` };
  }
  const oneRunMs = measured ?? runMs;
  return { runs, costMs: together === undefined ? oneRunMs : oneRunMs * runs, together };
}
