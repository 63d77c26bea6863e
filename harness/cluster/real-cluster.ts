/**
 * Common base of clusters whose nodes are operating system processes, in containers or not. Subclasses make and
 * start the nodes, and provide their links and disks.
 */
import { UsageError } from '../base/errors.ts';
import type { JsonObject } from '../base/json.ts';
import type { NodeId } from '../node/program.ts';
import { realTime, type ClusterTime } from '../base/time.ts';
import { callNode } from './call.ts';
import { HttpPool } from './http-pool.ts';
import type { ClusterPlan, Reply } from './cluster.ts';
import { NodeFaultInjector } from './node-faults.ts';
import { type GroupMember, NodeGroup, unreachable } from './node-group.ts';

interface RealNode extends GroupMember {
  readonly endpoint: string;
  readonly unreachableReason: string | undefined;
  throttle(share: number): Promise<void>;
  /** Writes the file from which the node reads its fault state (harness/node/fault-state.ts). */
  writeFaultFile(text: string): void | Promise<void>;
  log(): string | Promise<string>;
}

export abstract class RealCluster<Member extends RealNode> extends NodeGroup<Member> {
  readonly nodes: readonly NodeId[];
  readonly spares: readonly NodeId[];
  readonly versions: readonly string[];
  readonly time: ClusterTime = realTime();
  protected readonly plan: ClusterPlan;
  protected readonly pool = new HttpPool();
  protected readonly injector = new NodeFaultInjector({
    call: (...request) => this.call(...request),
    state: (node) => this.state(node),
    kill: (node) => this.kill(node),
    writeFaultFile: async (node, text) => this.member(node).writeFaultFile(text),
    readLog: async (node) => this.member(node).log(),
  });
  readonly power = this.injector.power;
  readonly crashes = this.injector.crashes;
  readonly processors = {
    ...this.injector.processors,
    throttle: async (node: NodeId, share: number) => this.member(node).throttle(share),
  };

  constructor(plan: ClusterPlan) {
    super();
    this.plan = plan;
    this.nodes = plan.nodes;
    this.spares = plan.spares ?? [];
    this.versions = Object.keys(plan.versions ?? {});
  }

  endpoint(node: NodeId): string {
    return this.member(node).endpoint;
  }

  async call(node: NodeId, path: string, body: JsonObject, timeoutMs: number): Promise<Reply> {
    const reason = this.members.has(node) ? this.member(node).unreachableReason : `${node} is down`;
    if (reason !== undefined) return unreachable(reason);
    return callNode(this.endpoint(node), path, body, timeoutMs, this.pool);
  }

  override async resume(node: NodeId): Promise<void> {
    await super.resume(node);
    // While it was paused, the node missed changes of its fault state.
    await this.injector.tell(node);
  }

  protected requireVersion(version: string): string {
    const module = this.plan.versions?.[version];
    if (module !== undefined) return module;
    const known = this.versions.join(', ') || 'none';
    throw new UsageError(`No version ${version} of the program in this cluster; the versions are ${known}`);
  }
}
