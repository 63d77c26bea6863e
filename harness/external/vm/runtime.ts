/** The runtime `vm`: a server's nodes in one emulated guest, whose runs repeat exactly. README.md has the design. */
import assert from 'node:assert';
import { HarnessError, UsageError } from '../../base/errors.ts';
import { LIMITS, withinLimit } from '../../base/limits.ts';
import { explainLack, getAbilities } from '../../cluster/abilities.ts';
import type { Preparation, Runtime } from '../../cluster/cluster.ts';
import { testSimulator } from '../../simulator/application/simulation.ts';
import { type TargetSource, findBase } from '../app/instance-program.ts';
import { placeRoles, withRoles } from '../roles.ts';
import { SimulatedSystem } from '../simulated/system.ts';
import { TargetCopy } from '../simulated/target-copy.ts';
import type { Roles, Service } from '../system.ts';
import { GuestDeployment } from './deployment.ts';
import { type Machine, provideMachine } from './images/machine.ts';
import { probeMachine } from './requirements.ts';
import { VM } from '../../cluster/simulators.ts';

const OTHER_RUNTIMES = 'use --runtime docker or process';

/** Rejects with a UsageError if this Node cannot run the clients in virtual time. */
export async function createVmRuntime(system: Service | Roles, target: TargetSource): Promise<Runtime> {
  const roles = placeRoles(system);
  const obstacle = await testSimulator();
  if (obstacle !== undefined) throw new UsageError(`--runtime ${VM}: ${obstacle}; or ${OTHER_RUNTIMES}`);
  let machine: Machine | undefined;
  const prepare = async ({ progress, signal = new AbortController().signal }: Preparation): Promise<void> => {
    if (machine !== undefined) return;
    const found = await probeMachine();
    if (!found.available) throw new HarnessError(`the ${VM} runtime cannot be used: ${found.detail}; ${found.remedy}`);
    machine = await provideMachine(roles, findBase(target), { progress, signal });
  };
  const ofOthers = (['externalDocker', 'externalSim'] as const).flatMap((other) => [...getAbilities(other).keys()]);
  const runtime: Runtime = {
    name: VM,
    summary: 'all nodes in one guest of QEMU, in virtual time; runs repeat exactly, and need no root',
    abilities: getAbilities('vm'),
    lacks: explainLack(ofOthers, `a guest does not have it; ${OTHER_RUNTIMES}`),
    simulates: true,
    isOpaque: true,
    probe: probeMachine,
    prepare,
    describeParts: () => machine?.parts,
    create(plan) {
      withinLimit(LIMITS.guestNodes, `--runtime ${VM}`, plan.nodes.length);
      const prepared = machine;
      assert(prepared !== undefined, 'the runtime was prepared');
      const placed = placeRoles(system, plan.nodes).map((role) => ({ ...role, server: undefined }));
      const copy = new TargetCopy(target, placed, true);
      return new SimulatedSystem(plan, copy, (options, site) => new GuestDeployment({ ...options, machine: prepared }, site));
    },
    // Linux ends QEMU with the process that has started it.
    reap: () => Promise.resolve([]),
  };
  return withRoles(runtime, roles);
}
