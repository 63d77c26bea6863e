/** Turns an entry into runs, with the planner of `test` and `explore`, so that these commands can repeat them. */
import { createHash } from 'node:crypto';
import { relative, resolve } from 'node:path';
import { sum } from '../base/collections.ts';
import { UsageError } from '../base/errors.ts';
import { defined } from '../base/json.ts';
import { listRequiredAssertions } from '../explore/coverage/required-assertions.ts';
import { scanTarget, listSourceAssertions } from '../explore/coverage/program.ts';
import type { EvaluateOptions } from '../explore/evaluate/evaluate.ts';
import { dropUnplannedAttack } from '../explore/strategies/requirements.ts';
import { hasFirstAttacks } from '../explore/strategies/attacks.ts';
import { listPlannedKinds } from '../findings/search/scenarios.ts';
import type { Scenario } from '../repro/run/scenario.ts';
import type { Testbed } from '../run/testbed.ts';
import { relativeTargetPath } from '../run/checkout.ts';
import { findKind } from '../run/kind.ts';
import { isPath } from '../run/target/reference.ts';
import { listClaimsMet } from '../run/checks/claims.ts';
import {
  ANY_FAULT,
  FAILOVER,
  type Requirement,
  isFaultRequirement,
  isNamedFault,
  listRequirementsMetByPlan,
  parseClaimRequirement,
} from '../run/checks/requirements.ts';
import type { SuiteTest } from './config.ts';
import type { Entry } from './entries.ts';
import type { JournalEntry } from './journal.ts';
import { OPTION_ROWS, type RunOptions, hasFlag, toArguments } from '../plan/options.ts';
import { type Runs, type Subject, loadSubject, requireSimulator } from '../plan/plan.ts';
import { planSearch } from '../plan/search.ts';
import { planTest } from '../plan/test.ts';
import { duration } from '../plan/values.ts';
import { seedAfter } from '../base/seeds.ts';

export interface EntryRequest {
  readonly entry: Entry;
  /** The entry as the user wrote it, without defaults. */
  readonly test: SuiteTest;
  /** The directory of the configuration. */
  readonly home: string;
  readonly suiteSeed: string;
  readonly shards: number;
}

export interface PlannedEntry {
  /** What the journal's header records about the entry. */
  readonly about: JournalEntry;
  readonly testbed: Testbed;
  /** The number of runs in all shards together. */
  readonly runs: number;
  readonly seedAt: (run: number) => string;
  readonly runMs: number;
  /** Present for simulated runs, regressions and races. Other runs are made by the command in `words`. */
  readonly createScenario?: ((seed: string) => Scenario) | undefined;
  /** The faults that a run is to inject, as `family:kind`. Absent for regressions and races. */
  readonly listFaults?: (seed: string) => string[];
  readonly extras?: EvaluateOptions;
  /** The arguments of the splitbrain command that makes a run. `leftMs` is what remains of the suite's budget. */
  readonly words: (seed: string, leftMs?: number) => string[];
  /** The names of the failures at which its runs do not stop. */
  readonly known?: readonly string[] | undefined;
  /** Whether its runs are picked at random, like those of `explore`. */
  readonly isSearched?: boolean;
  readonly failFast?: boolean;
  /** Whether it runs only the seeds that failed in the last suite. */
  readonly isRepeat?: boolean;
  /** Whether its failures are sorted into findings, whose faults later runs mostly avoid. */
  readonly isTriaged?: boolean;
  /** Whether its runs can go on after a crash or a violation. */
  readonly survives?: boolean | undefined;
  readonly invocation?: Runs['invocation'];
  readonly shrinkMs?: number | undefined;
}

const DEFAULT_SHRINK_TIME = '20s';
/** Rough estimates: simulated milliseconds per real one, and the time to start and check a real cluster. */
const SIM_SPEED = 40;
const CLUSTER_MS = 10_000;
const SEEDS_MAX = 1_000_000_000;
/** The limits of `chooseFirstSeed`. */
const SEED_CHOICE = { candidatesMax: 200, runsExaminedMax: 20, runsWantedPerFault: 2 };

/** Rewrites a target's path from the configuration's directory to the working directory. */
export function resolveTarget(home: string, target: string): string {
  return isPath(target) ? relativeTargetPath(process.cwd(), resolve(home, target)) : target;
}

/** Throws a UsageError that names the option by its command line flag. */
export async function planEntry({ entry, home, suiteSeed }: EntryRequest): Promise<PlannedEntry> {
  const target = resolveTarget(home, entry.target);
  const { seed, shrink = true, ...rest } = entry;
  const schedule = entry.schedule && relative('', resolve(home, entry.schedule));
  const fields: RunOptions = { ...rest, schedule };
  const options = Object.fromEntries(listGiven(fields).map(([name]) => [name, fields[name]]));
  const subject = await loadSubject(target, options);
  const { testbed, runtime } = subject;
  refuseConflicts(entry, subject);
  const hasFixedFaults = listGiven(entry).some(([, row]) => row.fixesFaults);
  const isSearched = runtime.simulates === true && (entry.search ?? !hasFixedFaults);
  const { command, requirements, values, runsMin = 1, ...plan } = planRuns(subject, options, isSearched);
  const runCount = Math.max(entry.runs, runsMin);
  const createScenario = runtime.simulates ? plan.createScenario : undefined;
  const { counted, ...coverageFields } = await planCoverage(entry, testbed);
  const listPlanned =
    createScenario && ((runSeed: string) => listPlannedRequirements(testbed, createScenario(runSeed)));
  const firstSeed = String(
    seed ?? chooseFirstSeed(suiteSeed, { ...entry, runs: runCount }, requirements, listPlanned),
  );
  const drawRun = (run: number): Scenario => plan.createScenario(seedAfter(firstSeed, run));
  return {
    about: {
      ...describeTarget(target, testbed, entry.variant),
      name: entry.name,
      kind: entry.expect === 'caught' ? 'caught' : 'test',
      runtime: runtime.name,
      requires: [...dropUnplannedAttack(requirements, drawRun, runCount)],
      minRuns: entry.minRuns,
      command,
      environment: plan.fixed.environment,
      ...coverageFields,
    },
    testbed,
    createScenario,
    listFaults: (runSeed) => listPlannedKinds(plan.createScenario(runSeed)),
    runs: runCount,
    seedAt: (run) => seedAfter(firstSeed, run),
    runMs: estimateRunMs(runtime.name, values.timeLimit),
    extras: defined({ verifyDeterminism: values.verifyDeterminism, counted, checkMs: values.checkLimit }),
    words: (runSeed) => ['test', target, ...toArguments({ ...options, seed: runSeed })],
    isSearched,
    survives: findKind(testbed.target, runtime).search?.continuesAfterFailure,
    invocation: plan.invocation,
    failFast: entry.failFast === true,
    shrinkMs: parseShrinkMs(shrink),
  };
}

function parseShrinkMs(shrink: string | boolean): number | undefined {
  if (shrink === false) return undefined;
  return duration('--shrink', shrink === true ? DEFAULT_SHRINK_TIME : shrink);
}

export function estimateRunMs(runtime: string, timeLimitMs: number): number {
  return runtime === 'sim' ? timeLimitMs / SIM_SPEED : timeLimitMs + CLUSTER_MS;
}

/** The code and assertions that the runs should reach. A variant stops when it is caught, so it gets no assertions. */
async function planCoverage(
  { variant, expect, coverage = false, requireSometimes = false }: Entry,
  testbed: Testbed,
): Promise<Pick<JournalEntry, 'assertions' | 'required' | 'points'> & Pick<EvaluateOptions, 'counted'>> {
  const requiresAssertions = requireSometimes !== false;
  const listsAssertions = expect !== 'caught';
  if (!coverage && !requiresAssertions) {
    const assertions = listsAssertions ? await listSourceAssertions(testbed.target, variant) : [];
    return assertions.length > 0 ? { assertions } : {};
  }
  const program = await scanTarget(testbed, variant, coverage);
  return {
    ...(listsAssertions && program.assertions.length > 0 && { assertions: program.assertions }),
    ...(requiresAssertions && { required: listRequiredAssertions(program, requireSometimes) }),
    ...(coverage && { points: program.files, counted: program.counted }),
  };
}

function listGiven(options: RunOptions): typeof OPTION_ROWS {
  return OPTION_ROWS.filter(([name]) => options[name] !== undefined);
}

function refuseConflicts(entry: Entry, subject: Subject): void {
  for (const field of ['search', 'verifyDeterminism', 'shrink', 'coverage'] as const)
    if (entry[field] !== undefined && entry[field] !== false) requireSimulator(`--${field}:`, subject);
  if (entry.expect === 'caught' && (entry.requireSometimes ?? false) !== false)
    throw new UsageError(
      "--require-sometimes: cannot be combined with expect: 'caught', which stops at the first failure; remove one",
    );
  for (const [name, { fixesFaults, conflicts = [] }] of listGiven(entry)) {
    if (entry.search === true && fixesFaults)
      throw new UsageError(
        `--${name}: cannot be combined with search: true, which picks faults at random; remove one of the two`,
      );
    if (conflicts.some((other) => other in entry))
      throw new UsageError(`--${name}: replaces ${conflicts.join(' and ')}; remove those options`);
  }
}

/** The journal's command lacks only the seed. A search has none if `explore` lacks a flag for one of its options. */
function planRuns(
  subject: Subject,
  options: RunOptions,
  isSearched: boolean,
): Runs & Pick<JournalEntry, 'command'> {
  if (!isSearched) {
    const test = planTest(subject, options);
    return { ...test, command: `${test.command()} --seed` };
  }
  const search = planSearch(subject, options);
  const hasFlags = listGiven(options).every(([, row]) => row.isPassive ?? hasFlag(row, 'explore'));
  return { ...search, command: hasFlags ? `${search.command()} --seeds` : undefined };
}

/** Picks a first seed whose runs plan every required fault. An entry with few runs could miss one by chance. */
function chooseFirstSeed(
  suiteSeed: string,
  { name, runs }: Entry,
  requirements: readonly Requirement[],
  listPlanned: ((seed: string) => Set<Requirement>) | undefined,
): string {
  const first = createHash('sha256').update(`${suiteSeed}\n${name}`).digest().readUIntBE(0, 6) % SEEDS_MAX;
  if (listPlanned === undefined || !requirements.some(isFaultRequirement)) return String(first);
  const runCount = Math.min(runs, SEED_CHOICE.runsExaminedMax);
  // The candidates are `first + offset`. Runs have consecutive seeds, so neighbouring candidates share most of them.
  const cache: Set<Requirement>[] = [];
  const plannedAt = (offset: number): Set<Requirement> =>
    (cache[offset] ??= listPlanned(String(first + offset)));
  const namedFaults = requirements.filter(
    (requirement) => isNamedFault(requirement) || parseClaimRequirement(requirement) !== undefined,
  );
  const scoreShortfall = (offset: number, fault: Requirement): number => {
    let missingRuns = Math.min(runCount, SEED_CHOICE.runsWantedPerFault);
    for (let run = 0; run < runCount && missingRuns > 0; run++)
      if (plannedAt(offset + run).has(fault)) missingRuns--;
    // A fault that no run plans outweighs all faults that are planned only once.
    return missingRuns > 1 ? namedFaults.length + 1 : missingRuns;
  };
  let best = { offset: 0, shortfall: Infinity };
  for (let offset = 0; offset < SEED_CHOICE.candidatesMax && best.shortfall > 0; offset++) {
    // The budget may allow only the first run, so that run must have a fault, and an attack if one is required.
    if (!plannedAt(offset).has(ANY_FAULT)) continue;
    if (requirements.includes(FAILOVER) && !plannedAt(offset).has(FAILOVER)) continue;
    const shortfall = sum(namedFaults.map((fault) => scoreShortfall(offset, fault)));
    if (shortfall < best.shortfall) best = { offset, shortfall };
  }
  return String(first + best.offset);
}

function listPlannedRequirements({ target }: Testbed, scenario: Scenario): Set<Requirement> {
  const families = scenario.faults.map(({ plan }) => plan.family);
  return new Set([...plannedFaults(scenario), ...listClaimsMet(target, scenario, families)]);
}

/** The requirements for faults that a run meets if all of its faults occur. */
export function plannedFaults({ faults }: Scenario): Set<Requirement> {
  return new Set([
    ...faults.flatMap(({ plan }) => listRequirementsMetByPlan(plan)),
    ...(hasFirstAttacks(faults) ? [FAILOVER] : []),
  ]);
}

export function describeTarget(
  reference: string,
  { target }: Testbed,
  variant: string | undefined,
): Pick<JournalEntry, 'target' | 'targetName' | 'variant' | 'mistake' | 'caughtBy' | 'claims'> {
  const declared = variant === undefined ? undefined : target.variants?.[variant];
  return {
    target: relativeTargetPath(process.cwd(), reference),
    targetName: target.name,
    variant,
    mistake: declared?.mistake,
    caughtBy: declared?.caughtBy,
    claims: target.claims.map(({ property }) => property),
  };
}
