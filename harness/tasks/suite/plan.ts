/**
 * From a configuration to the plan of one shard: which entries, which of their runs, and with which seeds. Everything
 * is checked here, before anything starts.
 */
import { createHash, randomInt } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { UsageError, didYouMean } from '../../base/errors.ts';
import { LIMITS } from '../../base/limits.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import { isPath } from '../../run/target/reference.ts';
import { fromHere } from '../../base/shell.ts';
import { entriesOf as filesIn } from '../../store/list.ts';
import { DEFAULT_PROFILE, type Place, requireProfile } from '../../suite/config-shape.ts';
import type { Profile, SuiteConfig } from '../../suite/config.ts';
import { entriesOf } from '../../suite/entries.ts';
import { type Revision, revisionAt } from '../../suite/git.ts';
import type { JournalEntry, ShardPlan } from '../../suite/journal.ts';
import type { Queued } from '../../suite/queue.ts';
import { type Shard, type Work, readDurations, sharesOf } from '../../suite/shards.ts';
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
  /** Selects entries by name. If an entry's list has seeds, only those seeds are run. */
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

const DURATIONS = 'splitbrain.durations.json';
/** Estimated number of runs until a variant is caught. */
const RUNS_TO_CATCH = 5;

export function regressionsDirectory({ config, home }: Pick<SuiteSource, 'config' | 'home'>): string {
  return resolve(home, config.regressions ?? 'regressions');
}

export function digest(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 16);
}

/** What shards must agree on for their coverage and assertions to add up. Paths may differ between machines. */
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
  const revision = revisionAt(home);
  const seeds = chooseSeed(selection.seed ?? findSharedSeed(source), settings, revision, candidates);
  const { keepGoing = false } = settings;
  // In a search that keeps going, a run depends on the findings before it, so its seed alone does not repeat it.
  const only = keepGoing && selection.only ? withAllSeeds(selection.only) : selection.only;
  const chosen = await selectEntries(candidates, { ...selection, only }, seeds.seed);
  if (chosen.length === 0) throw new UsageError(explainEmptySelection(candidates, profile));
  const work = chosen.map(({ entry }) => estimateWork(entry, durations));
  const shares = sharesOf(work, shard);
  const entries = chosen.map(({ entry }, index) => ({
    ...(keepGoing ? goPastFailures(entry) : entry),
    name: entry.about.name,
    kind: entry.about.kind,
    share: shares[index],
    // For runs that must stay together, the cost is their total, and not the time of one run.
    runMs: work[index].together === undefined ? work[index].costMs : entry.runMs,
    isExclusive: isExclusive(entry),
  }));
  const rules = { oldFailures: settings.oldFailures ?? 'block', known: matchKnownFailures(source, entries) };
  const warnings = checkKnownFaults(source, entries[0]);
  const mayBeOld = selection.hasBase === true && rules.oldFailures === 'report';
  return {
    entries: entries.map((entry, index) => withKnown(entry, index, rules.known, mayBeOld)),
    header: {
      shard,
      // `merge` combines only shards whose digests are equal.
      plan: digest([
        version(),
        rules,
        work,
        chosen.map(({ content }) => content),
        ...entries.flatMap(({ about }) => coverageIdentity(about)),
        ...(keepGoing ? ['keepGoing'] : []),
      ]),
      config: file && fromHere(resolve(file)),
      profile: profile === DEFAULT_PROFILE ? undefined : profile,
      checkout: revision.checkout,
      ...seeds,
      budgetMs,
      leftOut: candidates.length - chosen.length,
      ...rules,
      warnings: warnings.length === 0 ? undefined : warnings,
      entries: entries.map(({ about, share }) => ({ ...about, share: share.count })),
    },
  };
}

function withAllSeeds(only: NonNullable<Selection['only']>): Selection['only'] {
  return new Map([...only.keys()].map((name) => [name, []]));
}

function listRegressions(source: SuiteSource): Candidate[] {
  const directory = regressionsDirectory(source);
  return (source.file === undefined ? [] : findRegressions(directory)).map((path) => {
    const file = join(directory, path);
    const name = `regression ${path}`;
    return { name, content: [name, readSource(file)], plan: () => planRegression(file, name) };
  });
}

/** The default folder is missing until the first `keep`. That is a mistake only if a similar folder has kept files. */
function requireRegressionsFolder(source: SuiteSource): void {
  const directory = regressionsDirectory(source);
  if (source.file === undefined || existsSync(directory)) return;
  let missing = directory;
  while (!existsSync(dirname(missing))) missing = dirname(missing);
  const parent = dirname(missing);
  const name = basename(missing);
  const similar = filesIn(parent).flatMap((entry) =>
    entry.isDirectory() && didYouMean(name, [entry.name]) !== '' ? entry.name : [],
  );
  const hasKeptFiles = (folder: string): boolean =>
    filesIn(join(parent, folder)).some((file) => /-[\da-f]{6}\.json$/.test(file.name));
  if (source.config.regressions === undefined && !similar.some(hasKeptFiles)) return;
  throw new UsageError(
    `${source.place(['regressions'])}: the folder ${fromHere(directory)} does not exist${didYouMean(name, similar)}, ` +
      'so no regression would run; correct the name, or create the folder with a file .gitkeep',
  );
}

function listTests({ config, home, place }: SuiteSource, profile: string, { scale }: Profile): Candidate[] {
  const indexByName = new Map<string, number>();
  return config.tests.flatMap((test, index) => {
    if (test.profiles?.includes(profile) === false) return [];
    const at: Place = (path) => place(['tests', index, ...path]);
    return entriesOf(test, scale).map((entry) => {
      const { name, target, schedule = '', runs } = entry;
      if (indexByName.has(name))
        throw new UsageError(
          `${at([])}: "${name}" is in tests[${String(indexByName.get(name))}] already; remove one, or give it a name`,
        );
      if (runs > LIMITS.runs.most)
        throw new UsageError(
          `${at(['runs'])}: runs multiplied by scale exceeds ${LIMITS.runs.most}; lower the scale`,
        );
      indexByName.set(name, index);
      const files = [resolveTarget(home, target), schedule && resolve(home, schedule)].map(readSource);
      const plan: Candidate['plan'] = (suiteSeed, { count }) =>
        planByKind({ entry, test, home, suiteSeed, shards: count }).then(
          (planned) => withExpectedFailure(planned, entry.caughtBy),
          (error: unknown) => {
            throw rewriteForFields(error, (field) => at([field]));
          },
        );
      return { name, content: [entry, files], plan };
    });
  });
}

async function selectEntries(
  candidates: readonly Candidate[],
  { grep, runtime, only, shard }: Selection,
  seed: string,
): Promise<{ readonly entry: PlannedEntry; readonly content: unknown }[]> {
  const chosen = [];
  for (const { name, content, plan } of candidates) {
    if (grep?.test(name) === false || only?.has(name) === false) continue;
    const entry = await plan(seed, shard);
    if (runtime !== undefined && entry.about.runtime !== runtime) continue;
    // All parts of an exhaustive search are repeated, because a change may move a pair into another part.
    const repeatsSeeds = entry.about.kind === 'test' && !findRunTraits(entry.about).isExhaustive;
    const seeds = repeatsSeeds ? (only?.get(name) ?? []) : [];
    chosen.push({ entry: seeds.length === 0 ? entry : restrictToSeeds(entry, seeds), content });
  }
  return chosen;
}

/** A few seeds cannot meet the requirements of the whole entry, so only the faults that they plan stay required. */
function restrictToSeeds(entry: PlannedEntry, seeds: readonly string[]): PlannedEntry {
  const faultsBySeed = seeds.map((seed) => entry.createScenario && plannedFaults(entry.createScenario(seed)));
  const mayBeMet = (requirement: string): boolean =>
    faultsBySeed.some((faults) => faults === undefined || faults.has(requirement));
  return {
    ...entry,
    runs: seeds.length,
    isRepeat: true,
    seedAt: (run) => seeds[run],
    about: {
      ...entry.about,
      requires: entry.about.requires.filter(mayBeMet),
      required: undefined,
      minRuns: undefined,
    },
  };
}

function explainEmptySelection(candidates: readonly Candidate[], profile: string): string {
  if (candidates.length === 0)
    return `--profile: no test belongs to the profile ${profile}; name another one`;
  return 'no test matches the filters, so nothing would be tested; --list without filters shows all tests';
}

/** If all tests set the same seed, as in a call of `verify`, no run would use a seed that the suite has chosen. */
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
  const path = fromHere(resolve(home, config.durations ?? DURATIONS));
  const hasDefaultFile = file !== undefined && existsSync(path);
  return config.durations !== undefined || hasDefaultFile ? readDurations(path) : new Map();
}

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
  // The cost is that of one run, unless the runs must stay together.
  return { runs, costMs: (measured ?? runMs) * (together === undefined ? 1 : runs), together };
}
