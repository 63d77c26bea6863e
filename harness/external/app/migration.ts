/**
 * Runs an application's `migrate` once for all runs of a command. A cluster of its own starts the databases and the
 * migration, shuts the databases down, and keeps their files. Later clusters begin with copies of those files, and
 * have neither the migration nor the databases' `setup`. So the simulator never meets the migration tool.
 *
 * The files go with the process, because nothing tells on which other files a migration depends. A service that is not
 * one of ours may keep its state elsewhere, or store its addresses. With such a service, every cluster migrates itself.
 */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { getOrInsert } from '../../base/collections.ts';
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

/** For a pool: the result of a migration that this process has planned, which runs now if it has not yet. */
export function findMigrated(name: string): Promise<string> | undefined {
  return migrations.get(name)?.({ progress: () => undefined });
}

/** For the processes of a pool. */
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
  const isOurs = (role: Role): boolean => role.locate !== undefined || isMock(role);
  const services = Object.values(roles).filter(({ protocol }) => protocol !== undefined);
  const plain = await make(system, target);
  if (job === undefined || !services.every(isOurs)) return plain;
  const databases = Object.keys(roles).filter((role) => roles[role].locate !== undefined);
  let result: Promise<string> | undefined;
  const migrateOnce: Migration = (watch) =>
    (result ??= (async () => migrate((await makeReal?.(system, target)) ?? plain, job, databases, watch))());
  const name = nameMigration(where, target.targetModule, target.variant);
  const migration = getOrInsert(migrations, name, () => migrateOnce);
  let prepared: Runtime | undefined;
  return {
    ...plain,
    async prepare(watch) {
      prepared ??= await make(startFrom(await migration(watch), roles, job, databases), target);
    },
    create: (plan) => (prepared ?? plain).create(plan),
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
    // No further start attempt can make a finding of it: it has happened without faults and without concurrency.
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
      return [name, { ...role, after: (role.after ?? []).filter((one) => one !== job) }];
    return [name, { ...role, initialData: join(directory, 'nodes', name, 'data') }];
  });
  return { roles: Object.fromEntries(changed) };
}
