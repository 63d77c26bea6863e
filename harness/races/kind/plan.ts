/** Plans a search for races: one run of an application, without clients and faults. */
import { dirname, normalize, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import type { DatabaseAddress } from '../../cluster/application.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { findKind } from '../../databases/kinds.ts';
import { findBarrierObstacle } from '../../project/barrier/barrier.ts';
import { isMock, placeRoles } from '../../external/roles.ts';
import { runtimeOfSystem } from '../../external/runtimes.ts';
import type { System } from '../../external/system.ts';
import { RACES, type RaceSettings, hasCommand, readRaceSettings } from '../../history/external/races.ts';
import type { RunKindSettings } from '../../history/external/run-traits.ts';
import { targetInCommand } from '../../run/checkout.ts';
import { requireOperations } from '../../run/target/load-target.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { type Target, findSystem } from '../../run/target/target.ts';
import type { Testbed } from '../../run/testbed.ts';
import { parseSettings } from '../../simulator/options.ts';
import { assertHasProgram, resolveRuntime } from '../../stock/registry.ts';
import { findTestbed } from '../../stock/testbed.ts';
import { type RunOptions, formatCommand } from '../../plan/options.ts';
import { type Subject, createPlan } from '../../plan/plan.ts';
import type { PlannedTest } from '../../plan/test.ts';
import { parseAllowed } from '../sources/in-tests/allow.ts';
import { createRaceDriver } from './drive.ts';

type Flags = Pick<RunOptions, 'runtime' | 'variant'> & { readonly json?: boolean | undefined };
/** `simulatorFlag` is a given flag that works only in the simulator. */
export type ReplayFlags = Flags & { readonly simulatorFlag: string | undefined };

/** Like `loadSubject`. It refuses first, because the runtime of a refused system may be missing too. */
export async function loadRaceSubject(
  reference: string,
  options: RunOptions & Flags,
  races: RaceSettings,
): Promise<Subject> {
  // The barrier tests itself in another process, while the target loads.
  if (hasCommand(races)) void findBarrierObstacle();
  const testbed = await findTestbed(reference, options.param);
  assertCanRace(testbed.target, options, races);
  return { reference, testbed, runtime: await resolveRaceRuntime(testbed, { ...options, races }) };
}

/** Inside tests, the cluster has only the application's databases. */
export async function resolveRaceRuntime(
  { target, modules: { targetModule } }: Testbed,
  flags: Flags & RunKindSettings,
): Promise<Runtime> {
  const races = readRaceSettings(flags);
  const system = races.tests === undefined ? undefined : findSystem(target, flags.variant);
  if (system === undefined) return resolveRuntime(target, targetModule, flags);
  const { adaptToTests } = await import('../../project/tests-system.ts');
  const { chooseServers } = await import('../../project/servers.ts');
  const targetFile = fileURLToPath(targetModule);
  const adapted = await adaptToTests(await chooseServers(system, targetFile, races), targetFile, races);
  return runtimeOfSystem(adapted, targetModule, 'process', flags.variant ?? '');
}

/** Call before a run that may start a command of the project. Throws a UsageError if the user declines. */
export async function confirmCommands(
  { modules }: Testbed,
  run: RunKindSettings,
  mayAsk?: boolean,
): Promise<void> {
  if (!hasCommand(readRaceSettings(run))) return;
  const { confirmWithoutBarrier } = await import('../../project/barrier/consent.ts');
  await confirmWithoutBarrier(dirname(fileURLToPath(modules.targetModule)), mayAsk);
}

/**
 * The run is made like that of a test, by `runOnce`. Stored plans need a workload and a seed, which are both `races`.
 * Throws a UsageError that names the flag.
 *
 * @param begunMs as for `createRaceDriver`
 */
export function planRaces(
  subject: Subject,
  given: RunOptions,
  races: RaceSettings,
  begunMs?: number,
): PlannedTest {
  const { reference, runtime, testbed } = subject;
  const { variant, param, operationTimeout, seed = RACES } = given;
  assertCanRace(testbed.target, { runtime: runtime.name, variant }, races);
  const plan = createPlan(subject, { variant, param, operationTimeout, seed }, RACES, { hasClients: false });
  requireOperations(testbed.target, { name: RACES, operations: {} }, variant);
  const { tests, only, part, budgetMs } = races;
  const home = dirname(fileURLToPath(testbed.modules.targetModule));
  const recordedIn = hasCommand(races) ? normalize(relative(home, process.cwd())) : undefined;
  const createScenario = (runSeed: string): Scenario => ({
    ...plan.fixed,
    target: reference,
    workload: RACES,
    seed: runSeed,
    nodes: plan.nodes,
    concurrency: 2,
    timeLimitMs: budgetMs,
    settings: parseSettings({}),
    faults: [],
    races,
    ...defined({ recordedIn }),
  });
  const options = { variant, param, operationTimeout, runtime: runtime.name };
  const command = formatCommand(RACES, [targetInCommand(reference)], options, toRaceFlags(races));
  // A few chosen requests need not use every service, and tests may mock one. The shards must, but only together.
  const requirements =
    (only ?? tests) === undefined ? (runtime.services ?? []).map((name) => `service ${name}`) : [];
  const requested = {
    nemesis: 'none',
    intervalMs: 0,
    requires: (part?.count ?? 1) === 1 ? requirements : [],
  };
  const driver = createRaceDriver(begunMs);
  return { ...plan, driver, nemesis: [], requested, requirements, createScenario, command: () => command };
}

/** The options of `splitbrain races` that give these settings. */
export function toRaceFlags(races: RaceSettings): Record<string, string | string[] | boolean | undefined> {
  const { record, tests, migrate, database, allow, only, part, strict, budgetMs } = races;
  const budget = budgetMs % 1000 === 0 ? `${budgetMs / 1000}s` : `${Math.ceil(budgetMs)}ms`;
  const shard = part && `${part.index}/${part.count}`;
  return {
    budget,
    strict,
    only: only?.map((names) => names.join(',')),
    shard,
    record,
    migrate,
    database,
    allow: allow?.slice(),
    tests,
  };
}

export function assertReplayable({ target }: Testbed, scenario: Scenario, flags: ReplayFlags): void {
  if (flags.simulatorFlag !== undefined)
    throw new UsageError(
      `${flags.simulatorFlag} needs the simulator, in which races does not work; the run's report shows the statements`,
    );
  assertCanRace(target, { ...flags, variant: scenario.variant }, readRaceSettings(scenario));
}

/** Throws a UsageError that names what a search for races cannot work with. */
export function assertCanRace(
  target: Target,
  { runtime = 'process', variant, json }: Flags,
  { record, tests, migrate, database, allow }: RaceSettings,
): void {
  const obstacle = findObstacle(findSystem(target, variant));
  if (obstacle !== undefined) throw new UsageError(`${target.name}: ${obstacle}`);
  if (runtime === 'sim')
    throw new UsageError('--runtime: races does not work in the simulator; use --runtime process');
  if (target.workloads.some(({ name }) => name === RACES))
    throw new UsageError(`${target.name}: workloads: races needs the name "${RACES}"; rename that workload`);
  const hidesAddress = record === true && json === true;
  if (hidesAddress)
    throw new UsageError('--json: it would hide the address that you send your requests to; omit it');
  if (tests !== undefined) {
    if (record !== undefined)
      throw new UsageError(
        '--record: it is for tests of a separate server, and --tests for all others; give only one',
      );
    if (runtime !== 'process')
      throw new UsageError('--runtime: tests run as local processes; omit this option');
    for (const address of allow ?? []) parseAllowed(address);
    return;
  }
  if (migrate !== undefined)
    throw new UsageError("--migrate: it needs --tests; otherwise set migrate in the target's app(…)");
  if (database !== undefined)
    throw new UsageError("--database: it needs --tests; otherwise pass db.url in the target's env");
  if (allow !== undefined)
    throw new UsageError(
      '--allow: it needs --tests; only the requests inside tests are kept from other services',
    );
  assertHasProgram(target, variant);
  const hasRequests = (target.requests ?? record) !== undefined;
  if (!hasRequests)
    throw new UsageError(
      `${target.name} has no requests to race; add requests({ user }) { … } to the target, ` +
        "or record those of your tests with --record 'npm run test:e2e'",
    );
}

function findObstacle(system: System | undefined): string | undefined {
  const isStartedByOthers = system?.kind === 'running' || system?.kind === 'kubernetes';
  if (isStartedByOthers)
    return (
      `races changes the databases and takes their data back, so it refuses ${system.kind}(…), which splitbrain ` +
      'has not started; describe the application with app(…)'
    );
  const services = listServices(system);
  if (services.length === 0)
    return 'races needs an application, as in system: app({ uses: { db: postgres() }, … }); use splitbrain test';
  if (services.some((service) => findKind(service).openLog !== undefined)) return undefined;
  return 'races compares the data of postgres(), mysql(), redis() and httpMock(…); this application uses none of them';
}

function listServices(system: System | undefined): Omit<DatabaseAddress, 'address'>[] {
  if (system?.kind === 'compose')
    return Object.entries({ ...system.protocols }).map(([name, wire]) => ({ name, wire }));
  if (system?.kind !== 'roles') return [];
  return placeRoles(system).flatMap(({ name, spec }) =>
    spec.protocol === undefined ? [] : { name, wire: spec.protocol, isMock: isMock(spec) },
  );
}
