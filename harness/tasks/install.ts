/**
 * `splitbrain doctor --install`: installs the databases that a suite's targets use, and the compiler that their
 * simulation needs. Pipelines call it in every job, so they stay right when a target gets another database. It loads
 * the targets but does not plan them, because planning fails on a machine that lacks their programs.
 */
import { join } from 'node:path';
import { UsageError, messageOf } from '../base/errors.ts';
import { hidePasswords } from '../base/passwords.ts';
import { readStoredRun } from '../explore/replay.ts';
import { placeRoles } from '../external/roles.ts';
import { findTurnsObstacle } from '../external/simulated/servers/library.ts';
import { installPackages } from '../platform/apt.ts';
import type { Finding } from '../programs/docker/diagnose.ts';
import { findSystem } from '../run/target.ts';
import { findTestbed } from '../stock/testbed.ts';
import { entriesOf } from '../suite/entries.ts';
import { resolveTarget } from './suite/entry.ts';
import { type SuiteSource, regressionsDirectory } from './suite/plan.ts';
import { findRegressions } from './suite/regressions.ts';
import { loadSource } from './suite/suite.ts';

/** Something that a test needs on this machine. */
interface Need {
  readonly name: string;
  /** The packages of Debian and Ubuntu that provide it. */
  readonly packages: readonly string[];
  readonly findObstacle: () => string | undefined;
}

/** What decides the needs of an entry or a regression. */
interface Use {
  readonly target: string;
  readonly param?: string | undefined;
  readonly variant?: string | undefined;
  readonly runtime?: string | undefined;
}

/** By protocol. */
const DATABASES: Readonly<Partial<Record<string, Omit<Need, 'findObstacle'>>>> = {
  postgres: { name: 'PostgreSQL', packages: ['postgresql'] },
  redis: { name: 'Redis', packages: ['redis-server'] },
  mysql: { name: 'MySQL', packages: ['mariadb-server'] },
};
const COMPILER: Need = {
  name: 'C compiler',
  packages: ['gcc', 'libc6-dev'],
  findObstacle: findTurnsObstacle,
};

/**
 * Returns the state of each need afterwards. What no package provides, such as another version, is only reported:
 * a container may serve, or the test may belong to another profile. Rejects if packages cannot be installed.
 */
export async function installForSuite(
  config: string | undefined,
  progress: (line: string) => void,
): Promise<Finding[]> {
  const needs: Need[] = [];
  for (const use of await listUses(await loadSource(config))) needs.push(...(await listNeeds(use)));
  const packages = needs.flatMap((need) => (need.findObstacle() === undefined ? [] : need.packages));
  await installPackages([...new Set(packages)], progress);
  const findings = needs.map(({ name, findObstacle }): Finding => {
    const obstacle = findObstacle();
    return { name, status: obstacle === undefined ? 'ok' : 'limited', detail: obstacle ?? 'installed' };
  });
  return [...new Map(findings.map((finding) => [JSON.stringify(finding), finding])).values()];
}

/** The entries of all profiles, since one image serves them all, and the regressions. */
async function listUses(source: SuiteSource): Promise<Use[]> {
  const uses: Use[] = source.config.tests
    .flatMap((test) => entriesOf(test))
    .map((entry) => ({ ...entry, target: resolveTarget(source.home, entry.target) }));
  const directory = regressionsDirectory(source);
  for (const path of findRegressions(directory)) {
    const { scenario, runtime = 'sim' } = await readStoredRun(join(directory, path));
    uses.push({ ...scenario, runtime });
  }
  return uses;
}

async function listNeeds({ target, param, variant, runtime }: Use): Promise<Need[]> {
  if (runtime === 'docker') return [];
  let system;
  try {
    system = findSystem((await findTestbed(target, param)).target, variant);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    // A target may need a secret that only the tests get. If it is really broken, the suite says so.
    return [{ name: target, packages: [], findObstacle: () => hidePasswords(error.message) }];
  }
  if (system?.kind !== 'service' && system?.kind !== 'roles') return [];
  const databases = placeRoles(system).flatMap(({ spec: { protocol = '', locate } }) => {
    const database = DATABASES[protocol];
    return database && locate ? { ...database, findObstacle: () => catchMessage(locate) } : [];
  });
  return runtime === 'sim' ? [...databases, COMPILER] : databases;
}

function catchMessage(action: () => unknown): string | undefined {
  try {
    action();
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}
