/**
 * Common base of clusters whose nodes are operating system processes, in containers or not. Subclasses start, stop and
 * pause nodes, and provide their links and disks.
 */
import type { NodeId } from '../node/program.ts';
import { realTime, type ClusterTime } from '../base/time.ts';
import { createCallAgent } from './call.ts';
import type { Cluster, ClusterPlan, NodeState } from './cluster.ts';
import { NodeFaultInjector } from './node-faults.ts';

export abstract class RealCluster {
  readonly nodes: readonly NodeId[];
  readonly spares: readonly NodeId[];
  readonly versions: readonly string[];
  readonly time: ClusterTime = realTime();
  protected readonly plan: ClusterPlan;
  protected readonly agent = createCallAgent();
  /** Injects the faults that nodes cause in themselves. */
  protected readonly injector = new NodeFaultInjector({
    call: (...request) => this.call(...request),
    state: (node) => this.state(node),
    kill: (node) => this.kill(node),
    writeFaultFile: (node, text) => this.writeFaultFile(node, text),
    readLog: (node) => this.readLog(node),
  });
  readonly power = this.injector.power;
  readonly crashes = this.injector.crashes;

  constructor(plan: ClusterPlan) {
    this.plan = plan;
    this.nodes = plan.nodes;
    this.spares = plan.spares ?? [];
    this.versions = Object.keys(plan.versions ?? {});
  }

  abstract call(...request: Parameters<Cluster['call']>): ReturnType<Cluster['call']>;
  abstract state(node: NodeId): Promise<NodeState>;
  abstract kill(node: NodeId): Promise<void>;
  /** Writes the file from which the node reads its fault state (harness/node/fault-state.ts). */
  protected abstract writeFaultFile(node: NodeId, text: string): Promise<void>;
  protected abstract readLog(node: NodeId): Promise<string>;
}
