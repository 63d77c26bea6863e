/** The cluster of an external system whose harness runs in a simulation: of Node programs, or of a guest (../vm). */
import type { ClusterPlan, LostBytes } from '../../cluster/cluster.ts';
import { Simulation } from '../../simulator/application/simulation.ts';
import { BAD_LOSS, type SimulatedCluster } from '../../simulator/cluster.ts';
import type { World } from '../../simulator/world.ts';
import { OutsideCluster } from '../cluster/cluster.ts';
import type { Deployment, Site } from '../deployment.ts';
import { isBystander, listNodes } from '../roles.ts';
import type { TargetCopy } from './target-copy.ts';

export interface SimulatedOptions {
  readonly simulation: Simulation;
  readonly copy: TargetCopy;
  readonly plan: ClusterPlan;
}

export class SimulatedSystem extends OutsideCluster implements SimulatedCluster {
  readonly world: World;
  readonly deployment: Deployment | undefined;
  readonly #simulation: Simulation;
  readonly #copy: TargetCopy;

  constructor(
    plan: ClusterPlan,
    copy: TargetCopy,
    deploy: (options: SimulatedOptions, site: Site) => Deployment,
  ) {
    const simulation = new Simulation({
      ...plan,
      nodes: [...plan.nodes, ...listNodes(copy.roles, isBystander)],
    });
    let deployment: Deployment | undefined;
    super(plan, copy, (site) => (deployment = deploy({ simulation, copy, plan }, site)));
    this.deployment = deployment;
    this.world = simulation.world;
    this.#simulation = simulation;
    this.#copy = copy;
  }

  takeLostBytes(): LostBytes[] {
    return this.world.lostBytes.splice(0);
  }

  get target(): unknown {
    return this.#copy.target;
  }

  get hasBadNetwork(): boolean {
    return this.#simulation.settings.loss >= BAD_LOSS;
  }

  override get followsCallers(): boolean {
    return super.followsCallers || this.#simulation.tcp.tap !== undefined;
  }
}
