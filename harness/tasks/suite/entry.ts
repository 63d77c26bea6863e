/**
 * Turns an entry into runs. An entry is checked by the code that checks `splitbrain test`, and its runs
 * are those that `test` or `explore` would make with the same options and seed.
 */
import { createHash } from 'node:crypto';
import { relative, resolve } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { programOf, requiredOf, scanProgram, writtenAssertions } from '../../explore/coverage/program.ts';
import type { Extras } from '../../explore/evaluate/evaluate.ts';
import { type Scenario, scenarioOf } from '../../run/repro/scenario.ts';
import { drawScenario } from '../../explore/swarm.ts';
import { findTestbed } from '../../stock/testbed.ts';
import type { Testbed } from '../../explore/testbed.ts';
import { targetFrom } from '../../run/checkout.ts';
import { isPath } from '../../run/load-target.ts';
import { ANY_FAULT, type Requirement, metByPlan, runRequirements } from '../../run/checks/requirements.ts';
import { scheduleFor } from '../../run/faults/schedule.ts';
import type { Entry } from '../../suite/entries.ts';
import type { JournalEntry } from '../../suite/journal.ts';
import { searchRequirements, spaceOf } from '../search/plan.ts';
import { commandOf as searchCommandOf } from '../search/report.ts';
import { duration, seedAfter } from '../../plan/values.ts';
import {
  type Prepared,
  type TestOptions,
  USUAL_SEARCH,
  commandOf,
  prepare,
  requireSimulator,
} from '../../plan/test.ts';
import { testCommand } from '../../cli/test.ts';

export interface PlannedEntry {
  readonly about: JournalEntry;
  readonly testbed: Testbed;
  /** The number of runs in all shards together. */
  readonly runs: number;
  readonly seedOf: (run: number) => string;
  /** Estimated real time of one run. */
  readonly runMs: number;
  /** Present for simulated runs and for regressions. Other runs start the command in `words`. */
  readonly scenarioOf?: (seed: string) => Scenario;
  readonly extras?: Extras;
  readonly words: (seed: string) => string[];
  /** As in the plan of a test. */
  readonly known?: readonly string[] | undefined;
  readonly isSearched?: boolean;
  readonly failFast?: boolean;
  readonly shrinkMs?: number | undefined;
}

/** Options that fix the faults. A search draws its own faults, so an entry with one of these runs like `test`. */
const FIXING = ['schedule', 'interval', 'spares'] as const;
/** Options that a suite's search supports, but that `splitbrain explore` has no flags for. */
const BEYOND_EXPLORE = ['progressLimit', 'recoveryLimit', 'finalTimeout', 'checkLimit', 'failFast'] as const;
const SHRINK = '20s';
/** Rough estimates: simulated milliseconds per real one, and the time to start and check a real cluster. */
const SIM_SPEED = 40;
const CLUSTER_MS = 10_000;
const SEEDS_MAX = 1_000_000_000;
/** How many first seeds are tried, how many runs from each are looked at, and how many should plan each fault. */
const SEED_CHOICE = { tried: 200, runs: 20, planning: 2 };

/** Rewrites a target's path from the configuration's directory to the working directory. */
export function targetHere(home: string, target: string): string {
  return isPath(target) ? targetFrom(process.cwd(), resolve(home, target)) : target;
}

/** Throws a UsageError that names the option by its command line flag. */
export async function planEntry(entry: Entry, home: string, suiteSeed: string): Promise<PlannedEntry> {
  const target = targetHere(home, entry.target);
  const given = optionsOf(entry, home);
  const options = { ...testCommand().opts<TestOptions>(), ...given };
  const prepared = await prepare(target, options);
  const testbed = await findTestbed(target);
  requireFitting(entry, prepared);
  const { plan } = prepared;
  const isSimulated = plan.runtime === 'sim';
  const isSearched = isSimulated && (entry.search ?? FIXING.every((field) => entry[field] === undefined));
  const { command, timeLimitMs, requirements, ...runs } = isSearched
    ? await searched(prepared, testbed, given)
    : tested(prepared, options);
  const { shrink = true } = entry;
  const { counted, ...reach } = await reachOf(entry, testbed);
  const first =
    entry.seed === undefined
      ? firstSeed(suiteSeed, entry, requirements, runs.scenarioOf)
      : String(entry.seed);
  return {
    about: {
      ...aboutOf(target, testbed, entry.variant),
      name: entry.name,
      kind: entry.expect === 'caught' ? 'caught' : 'test',
      runtime: plan.runtime,
      ...requiring(requirements),
      command,
      ...reach,
    },
    testbed,
    ...runs,
    runs: entry.runs,
    seedOf: (run) => seedAfter(first, run),
    runMs: estimateRunMs(plan.runtime, timeLimitMs),
    extras: {
      verifyDeterminism: entry.verifyDeterminism === true,
      ...(counted && { counted }),
      ...(plan.checkLimitMs === undefined ? {} : { checkMs: plan.checkLimitMs }),
    },
    words: (seed) => ['test', target, ...flagsOf({ ...given, seed })],
    isSearched,
    failFast: entry.failFast === true,
    shrinkMs: shrink === false ? undefined : duration('--shrink', shrink === true ? SHRINK : shrink),
  };
}

export function estimateRunMs(runtime: string, timeLimitMs: number): number {
  return runtime === 'sim' ? timeLimitMs / SIM_SPEED : timeLimitMs + CLUSTER_MS;
}

export function requiring(
  requirements: readonly Requirement[],
): Pick<JournalEntry, 'requires' | 'needsFault'> {
  return { requires: [...requirements], needsFault: requirements.some((one) => one.startsWith(ANY_FAULT)) };
}

/** What the entry's runs are to reach. A variant that must be caught stops early, so its assertions are not listed. */
async function reachOf(
  { variant, expect, coverage = false, requireSometimes = false }: Entry,
  { target }: Testbed,
): Promise<Pick<JournalEntry, 'assertions' | 'required' | 'points'> & Pick<Extras, 'counted'>> {
  const nodeModule = programOf(target, variant);
  const program =
    coverage || requireSometimes !== false ? await scanProgram(nodeModule, coverage) : undefined;
  const assertions =
    expect === 'caught' ? [] : (program?.assertions ?? (await writtenAssertions(nodeModule)));
  return {
    ...(assertions.length > 0 && { assertions }),
    ...(program && requireSometimes !== false && { required: requiredOf(program, requireSometimes) }),
    ...(program && coverage && { points: program.files, counted: program.counted }),
  };
}

/** The options that the entry gives to a run, as if they were typed. */
function optionsOf(entry: Entry, home: string): Partial<TestOptions> {
  const own = [
    'target',
    'name',
    'runs',
    'testCount',
    'expect',
    'search',
    'seed',
    'shrink',
    'coverage',
    'requireSometimes',
  ];
  const schedule =
    entry.schedule === undefined ? {} : { schedule: relative('', resolve(home, entry.schedule)) };
  const fields = Object.entries({ ...entry, ...schedule }).filter(([field]) => !own.includes(field));
  return Object.fromEntries(
    fields.map(([field, value]) => [field, typeof value === 'number' ? String(value) : value]),
  );
}

function flagsOf(options: Partial<TestOptions>): string[] {
  return Object.entries(options).flatMap(([field, value]) => {
    const flag = `--${field.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
    return typeof value === 'string' ? `${flag}=${value}` : value ? flag : [];
  });
}

function requireFitting(entry: Entry, prepared: Prepared): void {
  for (const field of ['search', 'verifyDeterminism', 'shrink', 'coverage'] as const)
    if (entry[field] !== undefined && entry[field] !== false) requireSimulator(`--${field}:`, prepared);
  if (entry.expect === 'caught' && (entry.requireSometimes ?? false) !== false)
    throw new UsageError(
      '--require-sometimes: an entry that must be caught stops early; leave one of them out',
    );
  const fixing = FIXING.find((field) => entry[field] !== undefined);
  if (entry.search === true && fixing !== undefined)
    throw new UsageError(`--${fixing}: a search draws this itself; leave it out, or search`);
  if (entry.schedule !== undefined && (entry.nemesis ?? entry.interval) !== undefined)
    throw new UsageError('--schedule: has all faults; leave out nemesis and interval');
}

type Runs = Pick<PlannedEntry, 'scenarioOf'> &
  Pick<JournalEntry, 'command'> &
  Pick<Scenario, 'timeLimitMs'> & { readonly requirements: readonly Requirement[] };

function tested(prepared: Prepared, options: TestOptions): Runs {
  const { plan } = prepared;
  const runs = {
    command: commandOf(plan, options, '0').replace(/ 0$/, ''),
    timeLimitMs: plan.timeLimitMs,
    requirements: runRequirements(plan),
  };
  if (plan.runtime !== 'sim') return runs;
  const scenarioWith = (seed: string): Scenario =>
    scenarioOf(
      { ...plan, seed, schedule: scheduleFor({ ...prepared, plan: { ...plan, seed } }) },
      'the plan',
    );
  return { ...runs, scenarioOf: scenarioWith };
}

async function searched({ plan }: Prepared, testbed: Testbed, given: Partial<TestOptions>): Promise<Runs> {
  const options = { ...USUAL_SEARCH, ...given, shrink: false, out: '' };
  const { recoveryLimitMs: usual, progressLimitMs, ...rest } = await spaceOf(plan.target, testbed, options);
  const recoveryLimitMs = (given.recoveryLimit === undefined ? usual : plan.recoveryLimitMs) ?? 0;
  const space = {
    ...rest,
    progressLimitMs: given.progressLimit === undefined ? progressLimitMs : (plan.progressLimitMs ?? 0),
    ...(recoveryLimitMs === 0 ? {} : { recoveryLimitMs }),
  };
  const isPlain = BEYOND_EXPLORE.every((field) => given[field] === undefined);
  return {
    scenarioOf: (seed) => ({
      ...drawScenario(space, seed),
      ...(plan.finalTimeoutMs === undefined ? {} : { finalTimeoutMs: plan.finalTimeoutMs }),
      ...(plan.failFast === true ? { failFast: true } : {}),
    }),
    command: isPlain ? `${searchCommandOf(space.target, options, {})} --seeds` : undefined,
    timeLimitMs: space.timeLimitMs,
    requirements: searchRequirements(space, given.nemesis),
  };
}

/**
 * Picks a first seed from which on the runs plan every required fault. A run of a search leaves out many faults, so an
 * entry with few runs would otherwise lack one by chance.
 */
function firstSeed(
  suiteSeed: string,
  { name, runs }: Entry,
  requirements: readonly Requirement[],
  draw: PlannedEntry['scenarioOf'],
): string {
  const first = createHash('sha256').update(`${suiteSeed}\n${name}`).digest().readUIntBE(0, 6) % SEEDS_MAX;
  if (draw === undefined || requirements.length === 0) return String(first);
  const width = Math.min(runs, SEED_CHOICE.runs);
  const planned: Set<Requirement>[] = [];
  const plannedAt = (offset: number): Set<Requirement> =>
    (planned[offset] ??= plannedFaults(draw(String(first + offset))));
  const named = requirements.filter((one) => one !== ANY_FAULT);
  let best = { offset: 0, shortfall: Infinity };
  for (let offset = 0; offset < SEED_CHOICE.tried && best.shortfall > 0; offset++) {
    // The budget may allow only the first run.
    if (plannedAt(offset).size === 0) continue;
    let shortfall = 0;
    for (const fault of named) {
      let wanted = Math.min(width, SEED_CHOICE.planning);
      for (let run = 0; run < width && wanted > 0; run++) if (plannedAt(offset + run).has(fault)) wanted--;
      // A fault that no run plans outweighs all that are planned only once.
      shortfall += wanted > 1 ? named.length + 1 : wanted;
    }
    if (shortfall < best.shortfall) best = { offset, shortfall };
  }
  return String(first + best.offset);
}

/** The requirements that a run meets if all of its faults occur. */
export function plannedFaults({ faults }: Scenario): Set<Requirement> {
  return new Set(faults.flatMap(({ plan }) => metByPlan(plan)));
}

export function aboutOf(
  reference: string,
  { target }: Testbed,
  variant: string | undefined,
): Pick<JournalEntry, 'target' | 'targetName' | 'variant' | 'caughtBy' | 'claims'> {
  return {
    target: targetFrom(process.cwd(), reference),
    targetName: target.name,
    variant,
    caughtBy: target.variants?.[variant ?? '']?.caughtBy,
    claims: target.claims.map(({ property }) => property),
  };
}
