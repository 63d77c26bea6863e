/**
 * Plans a search for races, for the command, for entries of a suite and for replays. To the rest of splitbrain, a
 * search is one run. So this is an ordinary plan, with a driver (drive.ts) in place of clients and faults.
 */
import { dirname, normalize, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { listInheritedVariables } from '../../plan/variables.ts';
import { withVariables } from '../../base/environment.ts';
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { findBarrierObstacle } from '../../project/barrier/barrier.ts';
import { withBarrier } from '../../project/barrier/target.ts';
import { runtimeOfSystem } from '../../external/runtimes.ts';
import { RACES, type RaceSettings, hasCommand, readRaceSettings } from '../../history/external/races.ts';
import type { RunKindSettings } from '../../history/external/run-traits.ts';
import { formatTargetForCommand } from '../../run/checkout.ts';
import { assertClientHasOperations } from '../../run/target/assert-names.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { findSystem } from '../../run/target/target.ts';
import type { Testbed } from '../../run/testbed.ts';
import { parseSettings } from '../../simulator/options.ts';
import { resolveRuntime } from '../../stock/registry.ts';
import { findTestbed } from '../../stock/testbed.ts';
import { type RunOptions, formatCommand } from '../../plan/options.ts';
import { type Subject, createPlan } from '../../plan/plan.ts';
import type { PlannedTest } from '../../plan/test.ts';
import { createRaceDriver } from './drive.ts';
import { type CommonFlags, assertCanRace } from './preconditions.ts';

/** The search has at most the two requests of a pair under way. */
const CONCURRENCY = 2;

export type ReplayFlags = CommonFlags & {
  /** A flag that the user has given, and that works only in the simulator. Undefined if there is none. */
  readonly simulatorFlag: string | undefined;
};

/**
 * Loads the target and chooses its runtime. Throws a UsageError if the target cannot be searched for races.
 *
 * @param reference the target's name or file, as the user has given it
 */
export async function loadRaceSubject(
  reference: string,
  options: RunOptions & CommonFlags,
  races: RaceSettings,
): Promise<Subject> {
  // The barrier's self-test needs another process, so it begins here, and runs while the target loads.
  void findBarrierObstacle();
  const testbed = await findTestbed(reference, options.param);
  // This check comes first, because an unsuitable system may also lack the runtime, and that error would mislead.
  assertCanRace(testbed.target, options, races);
  return { reference, testbed, runtime: await resolveRaceRuntime(testbed, { ...options, races }) };
}

/** Returns the target's usual runtime, or, for a search inside tests, a runtime that starts only the databases. */
export async function resolveRaceRuntime(
  { target, modules: { targetModule } }: Testbed,
  flags: CommonFlags & RunKindSettings,
): Promise<Runtime> {
  const races = readRaceSettings(flags);
  const system = races.tests === undefined ? undefined : findSystem(target, flags.variant);
  if (system === undefined) return resolveRuntime(target, targetModule, flags);
  // Only a search inside tests needs these modules, so other commands do not load them.
  const { adaptToTests } = await import('../../project/tests-system.ts');
  const { chooseServers } = await import('../../project/servers.ts');
  const targetFile = fileURLToPath(targetModule);
  const systemWithServers = await chooseServers(system, targetFile, races);
  const systemForTests = await adaptToTests(systemWithServers, targetFile, races);
  const guardedSystem = withBarrier(systemForTests, targetModule);
  return runtimeOfSystem(guardedSystem, targetModule, 'process', flags.variant ?? '');
}

/**
 * Returns the plan of the search, which `runOnce` runs like that of a test. Throws a UsageError for a wrong flag.
 *
 * @param begunMs when the search's time budget began, by `performance.now()`; default: now
 */
export function planRaces(
  subject: Subject,
  options: RunOptions,
  races: RaceSettings,
  begunMs?: number,
): PlannedTest {
  const { reference, runtime, testbed } = subject;
  // Every stored plan needs a seed and a workload. A search has neither, so it uses the word `races` for both.
  const { variant, param, operationTimeout, seed = RACES } = options;
  assertCanRace(testbed.target, { runtime: runtime.name, variant }, races);
  const commands = [races.tests, races.migrate, races.record].filter(
    (command) => typeof command === 'string',
  );
  const variables = commands.length === 0 ? [] : listInheritedVariables(process.cwd(), commands);
  const plan = createPlan(subject, { variant, param, operationTimeout, seed }, RACES, {
    hasClients: false,
    variables,
  });
  assertClientHasOperations(testbed.target, { name: RACES, operations: {} }, variant);

  // The plan stores where the user's command has run, so that a replay from another directory runs it there too.
  const targetDirectory = dirname(fileURLToPath(testbed.modules.targetModule));
  const recordedIn = hasCommand(races) ? normalize(relative(targetDirectory, process.cwd())) : undefined;
  const createScenario = (runSeed: string): Scenario => ({
    ...plan.fixed,
    target: reference,
    workload: RACES,
    seed: runSeed,
    nodes: plan.nodes,
    concurrency: CONCURRENCY,
    timeLimitMs: races.budgetMs,
    settings: parseSettings({}),
    faults: [],
    races,
    ...defined({ recordedIn }),
  });
  const targetArgument = formatTargetForCommand(reference);
  const commandOptions = { variant, param, operationTimeout, runtime: runtime.name };
  const command = formatCommand(RACES, [targetArgument], commandOptions, toRaceFlags(races));

  const requirements = listRequirements(runtime, races);
  // The shards of a search must meet the requirements together, so a single shard requires nothing.
  const isShard = races.part !== undefined && races.part.count !== 1;
  // A search has no nemesis, the part of a test that injects faults at intervals.
  const noFaults = { nemesis: 'none', intervalMs: 0, requires: isShard ? [] : requirements };
  return {
    ...plan,
    driver: createRaceDriver(begunMs),
    requestFaults: () => noFaults,
    requirements,
    createScenario,
    command: () => withVariables(plan.fixed, command),
  };
}

/**
 * Returns what a pass needs, in the stored notation of run/checks/requirements.ts: the application must have used each
 * of its services. That is not required with `--only`, which selects few requests, or in tests, which may use mocks.
 */
function listRequirements({ services = [] }: Runtime, { only, tests }: RaceSettings): string[] {
  if (only !== undefined || tests !== undefined) return [];
  return services.map((name) => `service ${name}`);
}

/** Returns the options of `splitbrain races` that give these settings, by the name of the flag. */
export function toRaceFlags(races: RaceSettings): Record<string, string | string[] | boolean | undefined> {
  const { record, tests, migrate, database, allow, only, part, strict, budgetMs } = races;
  return {
    budget: budgetMs % 1000 === 0 ? `${budgetMs / 1000}s` : `${Math.ceil(budgetMs)}ms`,
    strict,
    only: only?.map((names) => names.join(',')),
    shard: part && `${part.index}/${part.count}`,
    record,
    migrate,
    database,
    allow: allow?.slice(),
    tests,
  };
}

/** Throws a UsageError if `splitbrain replay` cannot repeat this stored search with these flags. */
export function assertReplayable({ target }: Testbed, scenario: Scenario, flags: ReplayFlags): void {
  if (flags.simulatorFlag !== undefined)
    throw new UsageError(
      `${flags.simulatorFlag} needs the simulator, in which races does not work; the run's report shows the statements`,
    );
  assertCanRace(target, { ...flags, variant: scenario.variant }, readRaceSettings(scenario));
}
