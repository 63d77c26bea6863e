/**
 * Runs an application's `migrate` once for all runs of a command. A cluster of its own starts the databases and the
 * migration, shuts the databases down, and keeps their files. Later clusters begin with copies of those files, and
 * have neither the migration nor the databases' `setup`. So the simulator never meets the migration tool.
 *
 * The files are deleted when this process exits, because a cache could not know when to run the migration again. A
 * service that is not built in may keep state elsewhere, so with such a service every cluster runs the migration.
 */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { settleAll } from '../../base/settle.ts';
import type { Preparation, Runtime } from '../../cluster/cluster.ts';
import { startUnlessAborted } from '../../cluster/not-started.ts';
import { RunMarks } from '../../platform/process/marks.ts';
import { isMock } from '../roles.ts';
import type { Role, Roles, Service } from '../system.ts';
import type { TargetSource } from './instance-program.ts';

const SHUTDOWN_MS = 120_000;

export type ServiceMaker = (system: Service | Roles, target: TargetSource) => Promise<Runtime>;
/** Resolves to the directory with the result. */
type Migration = (watch: Preparation) => Promise<string>;

const migrations = new Map<string, Migration>();
let marks: RunMarks | undefined;

/** Runtimes that migrate in the same place share the result. The simulator's place is `process`. */
export function nameMigration(where: 'process' | 'docker', targetModule: string, variant = ''): string {
  return JSON.stringify([where, targetModule, variant]);
}

/** Returns the directory with the result of a planned migration, and runs the migration first if necessary. */
export function findMigrated(name: string): Promise<string> | undefined {
  return migrations.get(name)?.({ progress: () => undefined });
}

/** Lets a worker process use the result of a migration that its parent has run. */
export function adoptMigrated(name: string, directory: string): void {
  migrations.set(name, () => Promise.resolve(directory));
}

/**
 * @param where the runtime on which the migration runs
 * @param makeReal makes that runtime, if `make` does not
 */
export async function withMigration(
  system: Service | Roles,
  target: TargetSource,
  where: 'process' | 'docker',
  make: ServiceMaker,
  makeReal?: ServiceMaker,
): Promise<Runtime> {
  const roles = 'roles' in system ? system.roles : {};
  const job = Object.keys(roles).find((role) => roles[role].runs === 'once');
  const isBuiltIn = (role: Role): boolean => role.locate !== undefined || isMock(role);
  const services = Object.values(roles).filter(({ protocol }) => protocol !== undefined);
  const unmigrated = await make(system, target);
  if (job === undefined || !services.every(isBuiltIn)) return unmigrated;
  const databases = Object.keys(roles).filter((role) => roles[role].locate !== undefined);
  let result: Promise<string> | undefined;
  const run: Migration = async (watch) =>
    migrate((await makeReal?.(system, target)) ?? unmigrated, job, databases, watch);
  const migrateOnce: Migration = (watch) => (result ??= run(watch));
  const name = nameMigration(where, target.targetModule, target.variant);
  const migration = migrations.getOrInsertComputed(name, () => migrateOnce);
  let migrated: Runtime | undefined;
  return {
    ...unmigrated,
    async prepare(watch) {
      migrated ??= await make(startFrom(await migration(watch), roles, job, databases), target);
    },
    create: (plan) => (migrated ?? unmigrated).create(plan),
  };
}

async function migrate(
  runtime: Runtime,
  job: string,
  databases: readonly string[],
  { progress, signal }: Preparation,
): Promise<string> {
  const runId = `migration-${randomUUID().slice(0, 8)}`;
  const directory = makeDirectory(runId);
  const cluster = runtime.create({
    runId,
    nodes: runtime.nodes ?? [],
    abilities: new Set(),
    options: {},
    seed: job,
    directory,
    progress,
    startAttempt: { alone: job },
  });
  try {
    progress(`running ${job}, whose result all runs begin with`);
    await startUnlessAborted(cluster, signal);
    await settleAll(databases.map(async (node) => cluster.shutdowns?.terminate(node, SHUTDOWN_MS)));
    await cluster.collect({ disks: true });
    return directory;
  } catch (error) {
    // The migration has failed without faults or concurrency, so report a usage error, and not a finding.
    if (!(error instanceof UsageError)) throw error;
    throw new UsageError([error.message, ...(cluster.notes ?? [])].join('\n'), { cause: error });
  } finally {
    await cluster.stop();
  }
}

/** It is removed when this process exits, or else by the next one. */
function makeDirectory(name: string): string {
  if (marks === undefined) process.once('exit', () => marks?.remove());
  marks ??= new RunMarks(`migrations-${randomUUID()}`);
  return marks.privateDirectory(name);
}

function startFrom(
  directory: string,
  roles: Roles['roles'],
  job: string,
  databases: readonly string[],
): Roles {
  const others = Object.entries(roles).filter(([name]) => name !== job);
  const changed = others.map(([name, role]): [string, Role] => {
    if (!databases.includes(name))
      return [name, { ...role, after: (role.after ?? []).filter((earlier) => earlier !== job) }];
    return [name, { ...role, initialData: join(directory, 'nodes', name, 'data') }];
  });
  return { roles: Object.fromEntries(changed) };
}
