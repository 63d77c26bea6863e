/** The flags that only `splitbrain explore` has: its seeds, budgets and coverage. plan/search.ts plans its runs. */
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { type ScannedProgram, scanTarget } from '../../explore/coverage/program.ts';
import { listRequiredAssertions } from '../../explore/coverage/required-assertions.ts';
import { dropUnplannedAttack } from '../../explore/strategies/requirements.ts';
import { withKeepGoing, withKnownFailures } from '../../findings/search/scenarios.ts';
import type { RunOptions } from '../../plan/options.ts';
import { type Subject, loadSubject, assertSeesNodes } from '../../plan/plan.ts';
import { type PlannedSearch, planSearch } from '../../plan/search.ts';
import { duration, prepareOutDirectory, parseJobs } from '../../plan/values.ts';
import { findKind } from '../../run/kind.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { canSimulate } from '../../stock/registry.ts';
import { findFaultTypo } from '../../findings/gate/fault-typos.ts';
import { type Shard, parseShard } from '../../suite/shards.ts';
import { LCOV, prepareLcovFile } from '../common/coverage-files.ts';
import { GUEST_SHRINK_MS } from '../failure/follow-up.ts';
import type { Destination } from '../failure/store.ts';
import type { ShrinkTimes } from '../../findings/tasks/follow-up.ts';

export interface ExploreOptions extends RunOptions {
  readonly seeds?: string;
  readonly budget?: string;
  readonly keepGoing?: boolean;
  /** Names as in the `knownFailures` of a suite. */
  readonly knownFailure?: readonly string[];
  readonly jobs?: string;
  readonly shard?: string;
  /** The path of the lcov file, or true for the default path in the store. */
  readonly coverage?: string | true;
  /** The names of `sometimes` assertions, or true for all of them. */
  readonly requireSometimes?: readonly string[] | true;
  readonly shrink: boolean;
  readonly shrinkBudget?: string;
  readonly out: string;
  readonly json?: boolean;
  readonly verbose?: boolean;
}

export interface PreparedExploration extends PlannedSearch {
  readonly flags: ExploreOptions;
  readonly shard: Shard;
  readonly firstSeed: number;
  readonly runs: number | undefined;
  readonly budgetMs: number | undefined;
  readonly jobs: number;
  readonly shrinking: ShrinkTimes;
  /** The names of the `sometimes` that a pass needs. */
  readonly required?: string[];
  readonly coverage?: { readonly program: ScannedProgram; readonly file: string };
}

export const DEFAULT_BUDGET = '60s';
/** Default time for shrinking one failure, and the least time for all of them, however short the search is. */
const SHRINK_MS = { each: 60_000, allMin: 10_000 } as const;
/** Defaults on real clusters. Shrinking gets what the search has left of the budget, or the least time. */
export const REAL_SEARCH = { budget: '5m', shrinkMsMin: 30_000 } as const;
const SIMULATOR_ONLY = ['sim', 'coverage', 'shard'] as const;
const SEEDS_MAX = 1_000_000_000;

/** Finds and checks everything that the command line names. Throws a UsageError that names the option at fault. */
export async function prepareExploration(
  target: string,
  flags: ExploreOptions,
): Promise<PreparedExploration> {
  const subject = await loadSubject(target, flags, 'sim');
  const isReal = subject.runtime.simulates !== true;
  if (isReal) refuseSimulatorFlags(subject, flags);
  if (flags.coverage !== undefined) assertSeesNodes('--coverage:', subject.runtime);
  const shard = parseShard(flags.shard);
  const search = applyKeepGoingAndKnownFailures(planSearch(subject, flags), flags);
  const { cycleLength } = search.strategy;
  const seeds = parseSeeds(flags.seeds, cycleLength);
  const { first: firstSeed, count: runs } = splitSeeds(seeds, shard);
  const drawRun = (run: number): Scenario => search.strategy.draw(String(seeds.first + run));
  // Emulated nodes can take more than a minute to start.
  const isSlow = isReal || subject.runtime.isOpaque === true;
  const budgetMs = duration('--budget', flags.budget ?? (isSlow ? REAL_SEARCH.budget : DEFAULT_BUDGET));
  // Checked now, so that a long search does not find out at its end that it cannot store a failure.
  prepareOutDirectory(flags.out);
  return {
    ...search,
    requirements: dropUnplannedAttack(search.requirements, drawRun, seeds.count ?? cycleLength),
    flags,
    shard,
    firstSeed,
    runs,
    // A fixed number of runs has no time limit, unless the user gives one.
    budgetMs: runs === undefined || flags.budget !== undefined ? budgetMs : undefined,
    jobs: isReal ? 1 : parseJobs(flags.jobs),
    shrinking: planShrinking(flags, budgetMs, subject),
    ...(await planCoverage(subject, flags)),
  };
}

/** Where the run with this seed is stored. Its command repeats the search with that seed, so it needs no file. */
export function seedDestination(search: PreparedExploration, seed: string): Destination {
  const { flags, command, invocation } = search;
  return {
    store: flags.out,
    command: command({ seeds: `${seed}..${seed}`, keepGoing: flags.keepGoing }),
    invocation,
  };
}

function applyKeepGoingAndKnownFailures(search: PlannedSearch, flags: ExploreOptions): PlannedSearch {
  const { knownFailure, shard } = flags;
  if (knownFailure === undefined && flags.keepGoing !== true) return search;
  if (knownFailure !== undefined && shard !== undefined)
    throw new UsageError('--known-failure cannot be combined with --shard; use a suite with knownFailures');
  const typos = knownFailure?.map((name) => findFaultTypo(name, search.testbed.families));
  const typo = typos?.find((found) => found?.isCertain);
  if (typo !== undefined) throw new UsageError(`--known-failure: ${typo.message}`);
  const runsToEnd = flags.keepGoing === true && search.strategy.needsWholeRuns === true;
  return {
    ...search,
    createScenario(seed) {
      const drawn = { ...search.createScenario(seed), ...(runsToEnd && { failFast: false }) };
      const scenario = search.kind.search?.continuesAfterFailure === true ? withKeepGoing(drawn) : drawn;
      return knownFailure === undefined ? scenario : withKnownFailures(scenario, knownFailure);
    },
    command: (more) => search.command({ knownFailure, ...more }),
  };
}

function refuseSimulatorFlags({ testbed: { target }, runtime }: Subject, flags: ExploreOptions): void {
  const change = findKind(target).prefersSimulator ? `omit --runtime ${runtime.name}` : 'use --runtime sim';
  const remedy = canSimulate(target) ? `omit it, or ${change}` : 'omit it';
  const refused = SIMULATOR_ONLY.find((name) => flags[name] !== undefined);
  if (refused !== undefined) throw new UsageError(`--${refused} works only in the simulator; ${remedy}`);
  if ((flags.jobs ?? '1') !== '1')
    throw new UsageError(
      `--jobs works only in the simulator, since real clusters run one at a time; ${remedy}`,
    );
}

async function planCoverage(
  { testbed }: Subject,
  { coverage, requireSometimes, variant, out }: ExploreOptions,
): Promise<Pick<PreparedExploration, 'required' | 'coverage'>> {
  if (coverage === undefined && requireSometimes === undefined) return {};
  const program = await scanTarget(testbed, variant, coverage !== undefined);
  const required =
    requireSometimes === undefined ? {} : { required: listRequiredAssertions(program, requireSometimes) };
  if (coverage === undefined) return required;
  const file = coverage === true ? join(out, LCOV) : coverage;
  prepareLcovFile(file);
  return { ...required, coverage: { program, file } };
}

/** By default, shrinking may take as long as the search's budget, so that a short search also ends soon. */
function planShrinking(
  { shrinkBudget }: ExploreOptions,
  budgetMs: number,
  { runtime }: Subject,
): ShrinkTimes {
  if (shrinkBudget !== undefined)
    return { eachMs: duration('--shrink-budget', shrinkBudget), allMs: Infinity };
  if (!runtime.simulates) return { eachMs: Infinity, allMs: budgetMs };
  if (runtime.isOpaque) return { eachMs: Infinity, allMs: GUEST_SHRINK_MS };
  return { eachMs: SHRINK_MS.each, allMs: Math.max(SHRINK_MS.allMin, budgetMs) };
}

interface Seeds {
  readonly first: number;
  readonly count?: number;
}

/** Shards split a range of seeds evenly. Without a range, each shard has drawn its own first seed. */
function splitSeeds(seeds: Seeds, { index, count: shards }: Shard): Seeds {
  const { first, count } = seeds;
  if (count === undefined) return seeds;
  if (count < shards)
    throw new UsageError(
      `--shard: ${shards} shards need at least ${shards} runs, but the search has ${count}`,
    );
  const from = Math.floor((count * (index - 1)) / shards);
  const to = Math.floor((count * index) / shards);
  return { first: first + from, count: to - from };
}

/** `2000`: the seeds 1 to 2000; `100..199`: these seeds; undefined: endless seeds from a random one on. */
function parseSeeds(text: string | undefined, cycleLength: number): Seeds {
  // Consecutive seeds cycle through the fault types, and a cycle begins at 1. A random first seed begins a cycle too,
  // because a short search on real clusters must not miss its first runs.
  if (text === undefined) return { first: 1 + cycleLength * randomInt(Math.floor(SEEDS_MAX / cycleLength)) };
  const range = /^(?:(\d{1,15})\.\.)?(\d{1,15})$/.exec(text);
  const first = Number(range?.at(1) ?? 1);
  const count = range === null ? 0 : Number(range[2]) - first + 1;
  if (count >= 1) return { first, count };
  throw new UsageError(
    `--seeds: expected a number of runs, such as 2000, or a range of seeds, such as 100..199, got "${text}"`,
  );
}
