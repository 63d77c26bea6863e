/**
 * Checks, before anything is started, that `splitbrain races` can work with the target and the options. The search
 * needs requests, and an application whose databases splitbrain starts itself, because it changes their data.
 */
import { UsageError } from '../../base/errors.ts';
import type { DatabaseAddress } from '../../cluster/application.ts';
import { findKind } from '../../external/service-kinds.ts';
import { isMock, placeRoles } from '../../external/roles.ts';
import type { System } from '../../external/system.ts';
import { RACES, type RaceSettings } from '../../history/external/races.ts';
import type { RunOptions } from '../../plan/options.ts';
import { type Target, findSystem } from '../../run/target/target.ts';
import { assertHasProgram } from '../../stock/registry.ts';
import { parseAllowed } from '../sources/in-tests/allow.ts';

export type CommonFlags = Pick<RunOptions, 'runtime' | 'variant'> & { readonly json?: boolean | undefined };

/** Throws a UsageError that names the option, or the part of the target, that a search for races cannot work with. */
export function assertCanRace(
  target: Target,
  { runtime = 'process', variant, json }: CommonFlags,
  settings: RaceSettings,
): void {
  const obstacle = findObstacle(findSystem(target, variant));
  if (obstacle !== undefined) throw new UsageError(`${target.name}: ${obstacle}`);
  if (runtime === 'sim')
    throw new UsageError('--runtime: races does not work in the simulator; use --runtime process');
  if (target.workloads.some(({ name }) => name === RACES))
    throw new UsageError(`${target.name}: workloads: races needs the name "${RACES}"; rename that workload`);
  const isRecordedByHand = settings.record === true;
  if (isRecordedByHand && json === true)
    throw new UsageError('--json: it would hide the address that you send your requests to; omit it');

  if (settings.tests !== undefined) {
    assertOptionsSuitTests(settings, runtime);
    return;
  }
  assertNoOptionsOfTests(settings);
  assertHasProgram(target, variant);
  if (target.requests === undefined && settings.record === undefined)
    throw new UsageError(
      `${target.name} has no requests to race; add requests({ user }) { … } to the target, ` +
        "or record those of your tests with --record 'npm run test:e2e'",
    );
}

function assertOptionsSuitTests({ record, allow = [] }: RaceSettings, runtime: string): void {
  if (record !== undefined)
    throw new UsageError(
      '--record: it is for tests of a separate server, and --tests for all others; give only one',
    );
  if (runtime !== 'process')
    throw new UsageError('--runtime: tests run as local processes; omit this option');
  // The parser throws a UsageError for an invalid address.
  for (const address of allow) parseAllowed(address);
}

function assertNoOptionsOfTests({ migrate, database, allow = [], record }: RaceSettings): void {
  if (migrate !== undefined)
    throw new UsageError("--migrate: it needs --tests; otherwise set migrate in the target's app(…)");
  if (database !== undefined)
    throw new UsageError("--database: it needs --tests; otherwise pass db.url in the target's env");
  // With `--record`, `--allow` takes only the paths of files that copies may change.
  const isPath = (address: string): boolean => parseAllowed(address).host === '';
  if (allow.some((address) => record === undefined || !isPath(address)))
    throw new UsageError(
      '--allow: it needs --tests, or --record and a path; only the requests inside tests are kept from other services',
    );
}

/** Returns why the system cannot be searched for races, or undefined if it can. A node program has no `system`. */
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
  const canLogChanges = services.some((service) => findKind(service).openLog !== undefined);
  if (canLogChanges) return undefined;
  return 'races compares the data of postgres(), mysql(), redis() and httpMock(…); this application uses none of them';
}

/** Returns the databases and mocks that the application uses. Empty if the system is not an application. */
function listServices(system: System | undefined): Omit<DatabaseAddress, 'address'>[] {
  if (system?.kind === 'compose')
    return Object.entries(system.protocols ?? {}).map(([name, wire]) => ({ name, wire }));
  if (system?.kind !== 'roles') return [];
  return placeRoles(system).flatMap(({ name, spec }) =>
    spec.protocol === undefined ? [] : { name, wire: spec.protocol, isMock: isMock(spec) },
  );
}
