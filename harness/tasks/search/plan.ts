/** Turns the command line of `splitbrain explore` into a search. All options are checked before anything starts. */
import { randomInt } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { join, resolve } from 'node:path';
import type { Ability, Runtime } from '../../cluster/cluster.ts';
import { needsOf } from '../../cluster/fault.ts';
import { isPath } from '../../run/load-target.ts';
import { usualRecoveryMs } from '../../run/phases/recovery.ts';
import type { ScannedProgram } from '../../explore/coverage/program.ts';
import type { Testbed } from '../../explore/testbed.ts';
import type { SearchSpace } from '../../explore/swarm.ts';
import { UsageError } from '../../base/errors.ts';
import type { NemesisPart } from '../../run/faults/nemesis-spec.ts';
import { type Shard, parseShard } from '../../suite/shards.ts';
import { concurrencyOf, duration, outDirectory, wholeNumber } from '../../plan/values.ts';
import { nodesOf, requireVariant, progressLimitOf } from '../../plan/test.ts';
import { type Requirement, requiredFaults, underFault } from '../../run/checks/requirements.ts';

export interface ExploreOptions {
  /** Absent: the simulator. */
  readonly runtime?: string;
  readonly seeds?: string;
  readonly budget?: string;
  readonly keepGoing?: boolean;
  readonly variant?: string;
  readonly workload?: string;
  readonly nemesis?: string;
  /** `all`: judge every claim, even under faults for which the target does not make it. */
  readonly claims?: 'all';
  readonly nodes?: string;
  readonly concurrency?: string;
  readonly rate?: string;
  readonly timeLimit: string;
  readonly operationTimeout: string;
  readonly sim?: string;
  readonly jobs?: string;
  readonly shard?: string;
  /** The lcov file; `true`: the usual one in the store. */
  readonly coverage?: string | true;
  /** Names; `true`: all. */
  readonly requireSometimes?: readonly string[] | true;
  readonly shrink: boolean;
  readonly shrinkBudget?: string;
  readonly out: string;
  readonly json?: boolean;
}

export interface PreparedExploration {
  readonly testbed: Testbed;
  /** Absent: the simulator. */
  readonly runtime?: Runtime;
  readonly space: SearchSpace;
  readonly firstSeed: number;
  readonly runs?: number;
  readonly budgetMs?: number;
  readonly jobs: number;
  readonly shrinking: ShrinkTimes;
  readonly requirements: readonly Requirement[];
  /** The names of the `sometimes` that a pass needs. */
  readonly required?: string[];
  readonly coverage?: { readonly program: ScannedProgram; readonly file: string };
}

/** Limits for shrinking, in real time: for each failure, and for all together. */
export interface ShrinkTimes {
  readonly eachMs: number;
  readonly allMs: number;
}

export const BUDGET = '60s';
/** Default time for shrinking one failure, and the least time for all of them, however short the search is. */
const SHRINK_MS = { each: 60_000, least: 10_000 } as const;
/** Defaults on real clusters. Shrinking gets what the search has left of the budget, or the least time. */
export const REAL_SEARCH = { budget: '5m', timeLimit: '10s', shrinkMsMin: 30_000 } as const;
const SIMULATOR_ONLY = ['sim', 'coverage', 'shard'] as const;
/** A single node has no links. */
const OF_LINKS: readonly Ability[] = ['cut', 'reset', 'delay', 'rate', 'loss', 'duplicate', 'reorder'];
/** Nodes in a small cluster. It reaches more states in the same time: it loses quorum and splits votes sooner. */
const SMALL = 3;
const SEEDS_MAX = 1_000_000_000;

/** The options with the name of a real runtime, and with its default time limit unless one is typed. */
export async function withRuntime(
  reference: string,
  { runtime: asked, ...options }: ExploreOptions,
  hasTimeLimit: boolean,
): Promise<ExploreOptions> {
  const { findTestbed } = await import('../../stock/testbed.ts');
  const { target, modules } = await findTestbed(reference);
  if (target.system === undefined && (asked ?? 'sim') === 'sim') return options;
  const { runtimeFor } = await import('../../stock/registry.ts');
  const { name } = await runtimeFor(target, modules.targetModule, { ...options, runtime: asked });
  const remedy = target.system === undefined ? `leave it out, or --runtime ${name}` : 'leave it out';
  const refused = SIMULATOR_ONLY.find((option) => options[option] !== undefined);
  if (refused !== undefined) throw new UsageError(`--${refused} works only in the simulator; ${remedy}`);
  if ((options.jobs ?? '1') !== '1')
    throw new UsageError(
      `--jobs works only in the simulator, since real clusters run one at a time; ${remedy}`,
    );
  if (options.requireSometimes !== undefined && target.system !== undefined)
    throw new UsageError(`--require-sometimes: an outside system has no sometimes(…); ${remedy}`);
  return { ...options, runtime: name, ...(!hasTimeLimit && { timeLimit: REAL_SEARCH.timeLimit }) };
}

/** Finds and checks everything that the command line names. Throws a UsageError that names the option at fault. */
export async function prepareExploration(
  target: string,
  options: ExploreOptions,
): Promise<PreparedExploration> {
  const { findTestbed } = await import('../../stock/testbed.ts');
  const { requireFamilies } = await import('../../run/load-target.ts');
  const testbed = await findTestbed(target);
  requireFamilies(testbed.target, testbed.families);
  requireVariant(testbed.target, options.variant);
  const { first, count } = shareOf(seedsOf(options.seeds), parseShard(options.shard));
  const { runtimeFor } = await import('../../stock/registry.ts');
  const runtime =
    options.runtime === undefined
      ? undefined
      : await runtimeFor(testbed.target, testbed.modules.targetModule, options);
  const usual = runtime === undefined ? BUDGET : REAL_SEARCH.budget;
  const budget = options.budget ?? (count === undefined ? usual : undefined);
  const budgetMs = budget === undefined ? undefined : duration('--budget', budget);
  // Fails early: a search of a whole night must not discover at its end that it cannot write the failure.
  outDirectory(options.out);
  const jobs = options.jobs === undefined ? availableParallelism() : wholeNumber('--jobs', options.jobs, 1);
  const space = await spaceOf(target, testbed, options, runtime);
  return {
    testbed,
    ...(runtime && { runtime }),
    space,
    requirements: searchRequirements(space, options.nemesis),
    firstSeed: first,
    ...(count === undefined ? {} : { runs: count }),
    ...(budgetMs === undefined ? {} : { budgetMs }),
    jobs: runtime === undefined ? jobs : 1,
    shrinking:
      runtime === undefined || options.shrinkBudget !== undefined
        ? shrinkTimes(options, budgetMs)
        : { eachMs: Infinity, allMs: budgetMs ?? duration('--budget', usual) },
    ...(await reachOf(testbed, options)),
  };
}

/** A search on real clusters has so few runs that it must also show each workload. */
export function searchRequirements(
  { parts, rareParts = [], workloads, real }: SearchSpace,
  nemesis: string | undefined,
): Requirement[] {
  const faults = parts.length + rareParts.length === 0 ? [] : requiredFaults(nemesis);
  const each = real === undefined ? [] : workloads.map((name) => `workload ${name}`);
  return [...faults, ...(faults.length === 0 ? each : each.map(underFault))];
}

async function reachOf(
  { target }: Testbed,
  { coverage, requireSometimes, variant, out }: ExploreOptions,
): Promise<Pick<PreparedExploration, 'required' | 'coverage'>> {
  if (coverage === undefined && requireSometimes === undefined) return {};
  const { programOf, requiredOf, scanProgram } = await import('../../explore/coverage/program.ts');
  const { LCOV, requireLcovPlace } = await import('../common/coverage-files.ts');
  const program = await scanProgram(programOf(target, variant), coverage !== undefined);
  const required = requireSometimes === undefined ? {} : { required: requiredOf(program, requireSometimes) };
  if (coverage === undefined) return required;
  const file = coverage === true ? join(out, LCOV) : coverage;
  requireLcovPlace(file);
  return { ...required, coverage: { program, file } };
}

/** By default, shrinking may take as long as the search's budget, so that a short search also ends soon. */
function shrinkTimes(
  { shrinkBudget }: Pick<ExploreOptions, 'shrinkBudget'>,
  budgetMs: number = SHRINK_MS.each,
): ShrinkTimes {
  if (shrinkBudget !== undefined)
    return { eachMs: duration('--shrink-budget', shrinkBudget), allMs: Infinity };
  return { eachMs: SHRINK_MS.each, allMs: Math.max(SHRINK_MS.least, budgetMs) };
}

interface Seeds {
  readonly first: number;
  readonly count?: number;
}

/** Shards split a range of seeds evenly. Without a range, each shard has drawn its own first seed. */
function shareOf(seeds: Seeds, { index, count: shards }: Shard): Seeds {
  const { first, count } = seeds;
  if (count === undefined) return seeds;
  if (count < shards)
    throw new UsageError(`--shard: ${shards} shards need ${shards} seeds at least; raise --seeds`);
  const [from, to] = [index - 1, index].map((border) => Math.floor((count * border) / shards));
  return { first: first + from, count: to - from };
}

/** `2000`: the seeds 1 to 2000; `100..199`: these seeds; undefined: endless seeds from a random one on. */
function seedsOf(text: string | undefined): Seeds {
  if (text === undefined) return { first: randomInt(SEEDS_MAX) };
  const range = /^(?:(\d{1,15})\.\.)?(\d{1,15})$/.exec(text);
  const first = Number(range?.at(1) ?? 1);
  const count = Number(range?.at(2)) - first + 1;
  if (count >= 1) return { first, count };
  throw new UsageError(
    `--seeds: expected how many, such as 2000, or the first and the last, such as 100..199, got "${text}"`,
  );
}

export async function spaceOf(
  target: string,
  testbed: Testbed,
  options: ExploreOptions,
  real?: Runtime,
): Promise<SearchSpace> {
  const { findWorkload, requireOperations } = await import('../../run/load-target.ts');
  const { rangesByWorkload } = await import('../../run/search-options.ts');
  const { simRuntime } = await import('../../runtimes/sim/runtime.ts');
  const { changesFromText } = await import('../../runtimes/sim/settings-text.ts');
  const { nodes, concurrency, rate, workload, operationTimeout, sim } = options;
  const { nodesMin = 1, needsTimelyMessages = false, hasNoElections = false } = testbed.target;
  const runtime = real ?? simRuntime;
  const names = nodesOf(nodes, testbed.target, runtime);
  const usual = names.length;
  const small = nodes === undefined && SMALL < usual && SMALL >= nodesMin ? [SMALL] : [];
  const workloads =
    workload === undefined ? testbed.target.workloads : [findWorkload(testbed.target, workload)];
  for (const one of workloads) requireOperations(testbed.target, one, options.variant);
  const drawn = await partsOf(testbed, runtime, names, options);
  const isOutside = testbed.target.system !== undefined;
  const limits = workloads.map((one) =>
    progressLimitOf({ operationTimeout }, { target: testbed.target, workload: one, runtime }),
  );
  return {
    // An absolute path, so that a failure can be repeated from any directory.
    target: isPath(target) ? resolve(target) : target,
    ...(options.variant === undefined ? {} : { variant: options.variant }),
    workloads: workloads.map(({ name }) => name),
    nodeCounts: [usual, ...small],
    ...drawn,
    ...(real && { real: { nodes: names, inTurn: inTurn(drawn, options), isOutside } }),
    ...(concurrency === undefined ? {} : { concurrency: concurrencyOf(concurrency, usual) }),
    ...(rate === undefined ? {} : { rate: wholeNumber('--rate', rate, 1) }),
    ...(sim === undefined ? {} : { settings: changesFromText('--sim', sim) }),
    ...(needsTimelyMessages ? { isTimely: true } : {}),
    ...(hasNoElections && { hasNoElections }),
    options: rangesByWorkload(testbed.target),
    timeLimitMs: duration('--time-limit', options.timeLimit),
    operationTimeoutMs: duration('--operation-timeout', operationTimeout),
    progressLimitMs: Math.max(...limits),
    recoveryLimitMs: usualRecoveryMs(duration('--operation-timeout', operationTimeout)),
    ...(options.claims === undefined ? {} : { claims: options.claims }),
  };
}

/** All families that the user names, or else the simple ones that many known bugs need. */
function inTurn(
  { parts, rareParts = [] }: Pick<SearchSpace, 'parts' | 'rareParts'>,
  { nemesis }: ExploreOptions,
): readonly NemesisPart[] {
  const main = parts.filter(({ family }) => family.searchShare !== undefined && family.takesMs === undefined);
  return [nemesis === undefined ? main : [], parts].find(({ length }) => length > 0) ?? rareParts;
}

/**
 * The fault families to draw from: the ones that the user names, or else all that the runtime supports and under
 * which the target makes all of its claims. Families under which it makes only some claims are drawn rarely.
 */
async function partsOf(
  { target, families }: Testbed,
  runtime: Runtime,
  nodes: readonly string[],
  { nemesis: text, claims: asked }: ExploreOptions,
): Promise<Pick<SearchSpace, 'parts' | 'rareParts'>> {
  const { ableKinds } = await import('../../cluster/fault.ts');
  const { ableFamilies, parseNemesis } = await import('../../run/faults/nemesis-spec.ts');
  const { DAMAGING } = await import('../../explore/evaluate/kept-cluster.ts');
  const { isClaimed } = await import('../../run/checks/claims.ts');
  const { claims } = target;
  if (text !== undefined) return { parts: parseNemesis(text, { families, runtime, nodes, target }) };
  const leftOut: readonly Ability[] = [
    // Few systems survive damaged data. An outside system meets it only if its claims or the user ask for that.
    ...(target.system !== undefined && claims.length === 0 && asked === undefined ? DAMAGING : []),
    ...(runtime.simulates !== true && nodes.length === 1 ? OF_LINKS : []),
  ];
  const able = ableFamilies(families, runtime, target).flatMap((family) => {
    const kinds = ableKinds(family, runtime.abilities).filter(
      (kind) => !needsOf(family, kind).some((ability) => leftOut.includes(ability)),
    );
    return kinds.length === 0 ? [] : [{ family, kinds }];
  });
  const claimed = ({ family }: NemesisPart): number =>
    claims.filter((claim) => isClaimed(claim, [family.name], asked)).length;
  return {
    parts: able.filter((part) => claimed(part) === claims.length),
    rareParts: able.filter((part) => claimed(part) > 0 && claimed(part) < claims.length),
  };
}
