/**
 * `splitbrain doctor --install`: installs the databases that a suite's targets use, and the compiler that their
 * simulation needs. With `--docker`, it also prepares containers if a test uses them. Every CI job calls it, so
 * pipelines stay right when the suite changes. It loads the targets but does not plan them, because planning fails on a
 * machine that lacks their programs.
 */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { UsageError, messageOf } from '../base/errors.ts';
import { defined } from '../base/json.ts';
import { readRepro } from '../repro/run/repro.ts';
import { PROTOCOLS } from '../databases/wire.ts';
import { placeRoles } from '../external/roles.ts';
import { findPlatformObstacle, findTurnsObstacle } from '../external/simulated/servers/library.ts';
import { MissingPackage, type Package, installPackages } from '../platform/apt.ts';
import type { Finding } from '../programs/docker/diagnose.ts';
import { loadSubject } from '../plan/plan.ts';
import { findSystem } from '../run/target/target.ts';
import { findTestbed } from '../stock/testbed.ts';
import { expandEntries } from '../suite/entries.ts';
import { resolveTarget } from '../suite/plan-entry.ts';
import { fix, diagnoseVm } from './doctor.ts';
import { type SuiteSource, regressionsDirectory } from './suite/plan.ts';
import { findRegressions } from '../repro/tasks/suite-entry.ts';
import { loadSource } from './suite/suite.ts';
import { VM, isSimulator } from '../base/simulators.ts';
import { findVmObstacle, listMissingPackages } from '../external/vm/requirements.ts';
import { providePackages } from '../external/vm/images/system.ts';

interface Need {
  readonly name: string;
  readonly findObstacle: () => Obstacle | undefined;
  /** What the user can do if no package helps. */
  readonly remedy?: string;
}

interface Obstacle {
  readonly message: string;
  /** The packages of Debian and Ubuntu that may remove it. */
  readonly packages: readonly Package[];
}

/** A target as a suite entry or a regression runs it. */
interface TargetUse {
  readonly target: string;
  readonly param?: string | undefined;
  readonly variant?: string | undefined;
  readonly runtime?: string | undefined;
}

const DATABASE_REMEDY =
  "install that server from its makers, change `version` in the target, or use runtime: 'docker'";
const COMPILER: Need = {
  name: 'C compiler',
  findObstacle() {
    const message = findTurnsObstacle();
    const packages = findPlatformObstacle() === undefined ? [{ name: 'gcc' }, { name: 'libc6-dev' }] : [];
    return message === undefined ? undefined : { message, packages };
  },
};

/**
 * Returns a finding for each need. If apt offers only another version, or would have to remove a package, the need is
 * reported and not installed: a container may satisfy it, or the test may belong to another profile.
 */
export async function installForSuite(
  { config, docker }: { config: string | undefined; docker: boolean },
  progress: (line: string) => void,
): Promise<Finding[]> {
  const needs: Need[] = [];
  const uses = listUses(await loadSource(config));
  for (const use of uses) needs.push(...(await listNeeds(use)));
  const packages = needs.flatMap((need) => need.findObstacle()?.packages ?? []);
  const refusals = await installPackages(removeDuplicates(packages), progress);
  const findings = needs.map(({ name, findObstacle, remedy }): Finding => {
    const obstacle = findObstacle();
    if (obstacle === undefined) return { name, status: 'ok', detail: 'installed' };
    const refusal = refusals.find(({ wanted }) =>
      obstacle.packages.some((needed) => isDeepStrictEqual(needed, wanted)),
    );
    return { name, status: 'limited', detail: refusal?.reason ?? obstacle.message, ...defined({ remedy }) };
  });
  if (docker && (await usesContainers(uses))) findings.push(await provideContainers(progress));
  if (uses.some(({ runtime }) => runtime === VM)) findings.push(await installForVm(progress));
  return removeDuplicates(findings);
}

/** Installs QEMU and the tools for images, and downloads the guest's kernel. Rejects if apt fails. */
export async function installForVm(progress: (line: string) => void): Promise<Finding> {
  if (findVmObstacle() === undefined) await installPackages(listMissingPackages(), progress);
  const finding = await diagnoseVm();
  if (finding.status === 'ok') await providePackages({ progress, signal: new AbortController().signal });
  return finding;
}

async function usesContainers(uses: readonly TargetUse[]): Promise<boolean> {
  for (const use of uses.filter(({ runtime }) => !isSimulator(runtime ?? ''))) {
    // A database that could not be installed runs in a container, also for races inside tests.
    const lacksDatabase = (await listNeeds(use)).some((need) => need.findObstacle() !== undefined);
    if (use.runtime === 'docker' || lacksDatabase) return true;
    // If the target has no runtime here, the suite says so.
    const subject = await loadSubject(use.target, use).catch(() => undefined);
    if (subject?.runtime.name === 'docker' || subject?.runtime.needsDocker === true) return true;
  }
  return false;
}

/** Builds the base image now, so that the first run does not spend the budget of the suite on it. */
async function provideContainers(progress: (line: string) => void): Promise<Finding> {
  const name = 'Containers';
  const problems = await fix(progress);
  if (problems.length > 0) return { name, status: 'limited', detail: problems.join('; ') };
  return { name, status: 'ok', detail: 'Docker is running, and has the base image' };
}

function removeDuplicates<T>(values: readonly T[]): T[] {
  return [...new Map(values.map((value) => [JSON.stringify(value), value])).values()];
}

/** The entries of all profiles, since one image serves them all, and the regressions. */
function listUses(source: SuiteSource): TargetUse[] {
  const uses: TargetUse[] = source.config.tests
    .flatMap((test) => expandEntries(test))
    .map((entry) => ({ ...entry, target: resolveTarget(source.home, entry.target) }));
  const directory = regressionsDirectory(source);
  for (const path of findRegressions(directory)) {
    const { scenario, runtime = 'sim' } = readRepro(join(directory, path));
    uses.push({ ...scenario, runtime });
  }
  return uses;
}

async function listNeeds({ target, param, variant, runtime }: TargetUse): Promise<Need[]> {
  if (runtime === 'docker' || runtime === VM) return [];
  let system;
  try {
    system = findSystem((await findTestbed(target, param)).target, variant);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    // A target may need a secret that only the tests get. If it is really broken, the suite says so.
    return [{ name: target, findObstacle: () => ({ message: error.message, packages: [] }) }];
  }
  if (system?.kind !== 'service' && system?.kind !== 'roles') return [];
  const databases = placeRoles(system).flatMap(({ spec: { protocol = 'bytes', locate, findServer } }) => {
    const name = PROTOCOLS[protocol].redirection?.title;
    if (name === undefined || locate === undefined) return [];
    const find = runtime === 'sim' ? (findServer ?? locate) : locate;
    return { name, findObstacle: () => catchObstacle(find), remedy: DATABASE_REMEDY };
  });
  return runtime === 'sim' ? [...databases, COMPILER] : databases;
}

function catchObstacle(action: () => unknown): Obstacle | undefined {
  try {
    action();
    return undefined;
  } catch (error) {
    return { message: messageOf(error), packages: error instanceof MissingPackage ? [error.wanted] : [] };
  }
}
