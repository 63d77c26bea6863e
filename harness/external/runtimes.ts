/**
 * The runtimes of an external system. The faults that can be injected depend on both the system and the place where
 * it runs, so each pair is a runtime of its own, with its own abilities. They keep the usual names, such as `docker`.
 */
import type { Runtime } from '../cluster/cluster.ts';
import { UsageError } from '../base/errors.ts';
import { type Machine, inspectMachine } from '../platform/docker/machine.ts';
import { type TargetSource, findBase, loadsTarget, withInstancePrograms } from './app/instance-program.ts';
import { type ServiceMaker, withMigration } from './app/migration.ts';
import { withOperator } from './operator.ts';
import { REPLACE_TESTCONTAINER, canRunAsProcesses, placeRoles, splitApplication } from './roles.ts';
import { startsNode } from './simulated/command.ts';
import type { Role, Roles, Service, System } from './system.ts';

type Maker = (target: TargetSource) => Promise<Runtime>;

function seemsSimulable(role: Role): boolean {
  const { runs, findServer, command = '' } = role;
  return runs === 'once' || findServer !== undefined || loadsTarget(role) || startsNode(command);
}

function isServer(system: Service | Roles): boolean {
  const roles = placeRoles(system);
  return splitApplication(roles) === undefined && roles.every(({ spec }) => spec.locate === undefined);
}

function assertNoTestcontainer(system: Service | Roles, asked: 'docker' | 'sim'): void {
  const name = placeRoles(system).find(({ spec }) => spec.container !== undefined)?.name;
  if (name === undefined) return;
  throw new UsageError(
    `--runtime ${asked}: uses.${name}: testcontainer(…) works only beside instances that are local processes; ` +
      `use --runtime process, or ${asked === 'sim' ? 'replace it by postgres() or redis()' : REPLACE_TESTCONTAINER}`,
  );
}

/** @param asked the runtime that the user has named, if any */
function listServiceMakers(
  system: Service | Roles,
  asked?: string,
  machine?: Machine,
): Partial<Record<string, Maker>> {
  const roles = placeRoles(system).map(({ spec }) => spec);
  if (asked === 'docker' || asked === 'sim') assertNoTestcontainer(system, asked);
  const makePods: ServiceMaker = async (given, target) => {
    const { serviceInPods } = await import('./pods/service.ts');
    return serviceInPods(withInstancePrograms(given, target, 'docker', machine?.platform), findBase(target));
  };
  const inPods: Maker = (target) => withMigration(system, target, 'docker', makePods);
  // A service that this machine lacks may run in a container beside local instances. But if every role has an image,
  // the instances' `command` may exist only in that image, so by default Docker runs all nodes.
  const mayUseContainers =
    asked !== undefined || roles.some(({ image, start }) => image === undefined || start !== undefined);
  const makeProcesses: ServiceMaker = async (given, target) => {
    const { serviceAsProcesses } = await import('./processes/runtime.ts');
    const programs = withInstancePrograms(given, target, 'process');
    try {
      return serviceAsProcesses(programs, findBase(target));
    } catch (error) {
      if (!mayUseContainers) throw error;
      // Only now does Docker matter. A connection to its socket can start its daemon.
      return serviceAsProcesses(programs, findBase(target), machine ?? (await inspectMachine()));
    }
  };
  const asProcesses: Maker = (target) => withMigration(system, target, 'process', makeProcesses);
  const docker = roles.every(({ image, start }) => (image ?? start) !== undefined) && { docker: inPods };
  const process = canRunAsProcesses(roles) && { process: asProcesses };
  const simulate: ServiceMaker = async (given, target) => {
    const { simulateSystem } = await import('./simulated/runtime.ts');
    return simulateSystem(given, target);
  };
  const simulated: Maker = (target) => withMigration(system, target, 'process', simulate, makeProcesses);
  // If the user asks for the simulator, its own check runs, whose error names the role that it cannot simulate.
  const sim = (asked === 'sim' || roles.every(seemsSimulable)) && { sim: simulated };
  const inVm: Maker = async (target) => (await import('./vm/runtime.ts')).createVmRuntime(system, target);
  const vm = isServer(system) && { vm: inVm };
  // Processes start faster, and are the default wherever splitbrain itself finds the programs.
  const prefersProcesses = roles.some(({ locate, start }) => (locate ?? start) !== undefined);
  return prefersProcesses
    ? { ...process, ...docker, ...sim, ...vm }
    : { ...docker, ...process, ...sim, ...vm };
}

/** By name, the default first. Each is imported only when it is used. */
function listMakers(
  system: System,
  asked?: string,
  machine?: Machine,
): Readonly<Partial<Record<string, Maker>>> {
  switch (system.kind) {
    case 'service':
    case 'roles':
      return listServiceMakers(system, asked, machine);
    case 'compose':
      return {
        docker: async (target) =>
          (await import('./compose/runtime.ts')).composeRuntime(system, findBase(target)),
      };
    case 'running':
      return { running: async () => (await import('./running.ts')).runningRuntime(system) };
    case 'kubernetes':
      return { running: async () => (await import('./kubernetes/runtime.ts')).kubernetesRuntime(system) };
    case 'maelstrom':
      return {
        process: async (target) =>
          (await import('./maelstrom/runtime.ts')).maelstromRuntime(system, findBase(target)),
      };
  }
}

export function runtimeNames(system: System): string[] {
  return Object.keys(listMakers(system));
}

/** Docker in place of processes. If it is missing too, the user learns of both remedies. */
function asFallback(docker: Runtime, whyNoProcesses: string): Runtime {
  return {
    ...docker,
    async probe() {
      const found = await docker.probe();
      return found.available
        ? found
        : { ...found, remedy: `${found.remedy}. Processes cannot be used either: ${whyNoProcesses}` };
    },
  };
}

const REQUIRED_OPTION: Readonly<Partial<Record<string, string>>> = {
  docker: 'an `image`',
  process: 'a `command`',
};

const RESTRICTION: Readonly<Partial<Record<string, string>>> = {
  sim: 'only node programs (`nodeModule`) and an app(…) or service(…) that runs on Node can be simulated',
  vm: 'only a server that is a service(…) runs in a guest, without an application or its databases',
};

/** The runtime of this name, or the system's default. Throws a UsageError if the system cannot run there. */
export function runtimeOfSystem(
  system: System,
  targetModule: string,
  name: string | undefined,
  variant = '',
  machine?: Machine,
): Promise<Runtime> {
  const makers = new Map(Object.entries(listMakers(system, name, machine)));
  const names = [...makers.keys()];
  const chosen = name ?? names[0];
  const make = makers.get(chosen);
  if (make === undefined) throw explainUnsupported(system, chosen, names);
  const target = { targetModule, variant };
  // Only the default may fall back to Docker, and never a runtime that the user has named.
  const makeFallback = name === undefined && chosen === 'process' ? makers.get('docker') : undefined;
  const runtime = make(target).catch(async (error: unknown) => {
    if (makeFallback === undefined || !(error instanceof UsageError)) throw error;
    const docker = await makeFallback(target).catch((dockerError: unknown) => {
      if (!(dockerError instanceof UsageError)) throw dockerError;
      throw new UsageError(`${error.message}\nDocker cannot be used either: ${dockerError.message}`);
    });
    return asFallback(docker, error.message);
  });
  return runtime.then((made) => withOperator(made, system));
}

function explainUnsupported(system: System, chosen: string, names: readonly string[]): UsageError {
  const need = system.kind === 'service' || system.kind === 'roles' ? REQUIRED_OPTION[chosen] : undefined;
  const what = system.kind === 'roles' ? 'a role of this system' : `this ${system.kind}(…)`;
  const why =
    RESTRICTION[chosen] ??
    `${what} cannot run on that runtime${need === undefined ? '' : ` without ${need}`}`;
  return new UsageError(`--runtime ${chosen}: ${why}; use --runtime ${names.join(' or ')}`);
}
