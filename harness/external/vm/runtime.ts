/** The runtime `vm`: a server's nodes in one emulated guest, whose runs repeat exactly. README.md has the design. */
import assert from 'node:assert';
import { scryptSync } from 'node:crypto';
import { findPackageJSON } from 'node:module';
import { dirname, join } from 'node:path';
import { HarnessError, UsageError } from '../../base/errors.ts';
import { LIMITS, withinLimit } from '../../base/limits.ts';
import { explainLack, getAbilities } from '../../cluster/abilities.ts';
import type { Preparation, Runtime } from '../../cluster/cluster.ts';
import { testSimulator } from '../../simulator/application/simulation.ts';
import { type TargetSource, findBase } from '../app/instance-program.ts';
import { placeRoles, withRoles, type PlacedRole } from '../roles.ts';
import { SimulatedSystem } from '../simulated/system.ts';
import { TargetCopy } from '../simulated/target-copy.ts';
import type { Roles, Service, Role } from '../system.ts';
import { GuestDeployment } from './deployment.ts';
import { type Machine, provideMachine } from './images/machine.ts';
import { probeMachine } from './requirements.ts';
import { VM } from '../../base/simulators.ts';
import { version } from '../../base/version.ts';
import { tryReadFile } from '../../base/attempt.ts';
import { readModules } from '../../base/loading/sources.ts';
import { pathOf } from '../../base/stack.ts';
import { importUserModule } from '../../base/loading/loader.ts';
import { FIRST_STAGE } from '../launch.ts';
import { listLaunches } from './launch.ts';

const HASH_BYTES = 6;
const LOCK_FILES = ['package-lock.json', 'pnpm-lock.yaml', 'yarn.lock'];
const OTHER_RUNTIMES = 'use --runtime docker or process';

/** Rejects with a UsageError if this Node cannot run the clients in virtual time. */
export async function createVmRuntime(system: Service | Roles, target: TargetSource): Promise<Runtime> {
  const { nodes } = (await importUserModule(target.targetModule))['default'] as { nodes: number };
  const roles = placeRoles(
    system,
    Array.from({ length: nodes }, (_, at) => `n${at + 1}`),
  );
  const obstacle = await testSimulator();
  if (obstacle !== undefined) throw new UsageError(`--runtime ${VM}: ${obstacle}; or ${OTHER_RUNTIMES}`);
  let machine: Machine | undefined;
  let providing: Promise<Machine> | undefined;
  const provide = async (watch?: Preparation): Promise<Machine> => {
    const found = await probeMachine();
    if (!found.available)
      throw new HarnessError(`the ${VM} runtime cannot be used: ${found.detail}; ${found.remedy}`);
    const { progress = () => undefined, signal = new AbortController().signal } = watch ?? {};
    return (machine = await provideMachine(roles, findBase(target), { progress, signal }));
  };
  const prepare = (watch?: Preparation): Promise<Machine> => (providing ??= provide(watch));
  let targetHash: string | undefined;
  const otherAbilities = (['externalDocker', 'externalSim'] as const).flatMap((other) => [
    ...getAbilities(other).keys(),
  ]);
  const runtime: Runtime = {
    name: VM,
    summary: 'all nodes in one guest of QEMU, in virtual time; runs repeat exactly, and need no root',
    abilities: getAbilities('vm'),
    lacks: explainLack(otherAbilities, `a guest does not have it; ${OTHER_RUNTIMES}`),
    simulates: true,
    isOpaque: true,
    probe: probeMachine,
    async prepare(watch) {
      await prepare(watch);
    },
    identify: async (watch) => ({
      ...(await prepare(watch)).setup,
      target: (targetHash ??= hashTarget(target, roles)),
      splitbrain: version(),
    }),
    create(plan) {
      withinLimit(LIMITS.guestNodes, `--runtime ${VM}`, plan.nodes.length);
      const prepared = machine;
      assert(prepared !== undefined, 'the runtime was prepared');
      const placed = placeRoles(system, plan.nodes).map((role) => ({ ...role, server: undefined }));
      const copy = new TargetCopy(target, placed, true);
      return new SimulatedSystem(
        plan,
        copy,
        (options, site) => new GuestDeployment({ ...options, machine: prepared }, site),
      );
    },
    // Linux ends QEMU with the process that has started it.
    reap: () => Promise.resolve([]),
  };
  return withRoles(runtime, roles);
}

/**
 * Hashes what a run depends on besides the machine: the target's modules, its project's lock files, and the nodes'
 * arguments, variables and files. Those may contain a password, so the hash is scrypt, which resists guessing.
 */
function hashTarget({ targetModule }: TargetSource, roles: readonly PlacedRole<Role>[]): string {
  const manifest = findPackageJSON(targetModule);
  const locks =
    manifest === undefined ? [] : LOCK_FILES.map((name) => tryReadFile(join(dirname(manifest), name)));
  const launches = roles.map((role) => listLaunches(roles, role, FIRST_STAGE));
  const inputs = JSON.stringify([readModules([pathOf(targetModule)]), locks, launches]);
  return scryptSync(inputs, VM, HASH_BYTES).toString('hex');
}
