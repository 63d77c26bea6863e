/** The cluster of the `sim` runtime. It runs node programs in this thread and in virtual time. */
import { attempt } from '../base/attempt.ts';
import assert from 'node:assert';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { HarnessError } from '../base/errors.ts';
import { asPromise } from '../base/settle.ts';
import { plural } from '../base/words.ts';
import { received, type JsonObject } from '../base/json.ts';
import type { AllParts } from '../cluster/full-cluster.ts';
import { requireNode, unreachable } from '../cluster/node-group.ts';
import type { LogEntry } from '../history/checker.ts';
import type { NodeId, NodeStatus } from '../node/program.ts';
import { formatDuration, NANOS_PER_MS, type ClusterTime } from '../base/time.ts';
import {
  type Cluster,
  type ClusterPlan,
  type Inspection,
  type LostBytes,
  type NodeState,
  type Reply,
  requireProgram,
} from '../cluster/cluster.ts';
import type { SimDisk } from './disk.ts';
import { loadProgram, type Instantiate } from './instances.ts';
import { SimNetwork } from './network.ts';
import { SimNode } from './node.ts';
import { drawMs, parseSettings, type SimSettings } from './options.ts';
import type { MomentRandom } from './moment-random.ts';
import type { SimObserver } from './observer.ts';
import { EVENT, World } from './world.ts';

/** The share of lost messages at which a protocol with many round trips may take seconds. */
export const BAD_LOSS = 0.02;

export interface SimulatedCluster extends Cluster {
  readonly world: World;
  entries(node: NodeId): LogEntry[];
}

export function assertSimulated(cluster: Cluster): asserts cluster is SimulatedCluster {
  assert('world' in cluster, `the runtime ${cluster.runtime} does not simulate`);
}

export class SimCluster implements SimulatedCluster {
  readonly runtime = 'sim';
  readonly nodes: readonly NodeId[];
  readonly spares: readonly NodeId[];
  readonly versions: readonly string[];
  readonly time: ClusterTime;
  readonly #plan: ClusterPlan;
  readonly #settings: SimSettings;
  readonly world: World;
  readonly record: Cluster['record'];
  readonly watchActivity: Cluster['watchActivity'] = (listener) => (this.world.onActivity = listener);
  readonly #network: SimNetwork;
  readonly #latencyRandom: MomentRandom;
  readonly #members = new Map<NodeId, SimNode>();
  readonly #savedDisks: ReadonlyMap<string, Uint8Array>[] = [];
  readonly #programs = new Map<NodeId, Instantiate>();
  #stopped = false;

  readonly links: AllParts['links'] = {
    cut: (links) => asPromise(() => this.#network.cut(links)),
    heal: (links) => asPromise(() => this.#network.heal(links)),
    reset: (links) => asPromise(() => this.#network.reset(links)),
    forget: (links) => asPromise(() => this.#network.forget(links)),
    shape: (links, shape) => asPromise(() => this.#network.shape(links, shape)),
  };

  readonly disks: AllParts['disks'] = {
    break: this.#forwardToNode((node, trouble) => node.breakDisk(trouble)),
    flip: this.#forwardToNode((node, places) => node.disk.flip(places)),
    unflip: this.#forwardToNode((node, bits) => node.disk.unflip(bits)),
    truncate: this.#forwardToNode((node, places) => node.disk.truncate(places)),
    swap: this.#forwardToNode((node, pairs) => node.disk.swap(pairs)),
    save: this.#forwardToNode((node) => {
      const id = this.#savedDisks.push(node.disk.contents()) - 1;
      return { node: node.id, id };
    }),
    load: ({ node, id }) =>
      asPromise(() => this.#requireOfflineDisk(node).load(this.#savedDisks[id] ?? new Map())),
    wipe: (node) => asPromise(() => this.#requireOfflineDisk(node).load(new Map())),
  };

  readonly clocks: AllParts['clocks'] = { skew: this.#forwardToNode((node, skew) => node.skew(skew)) };

  readonly processors: AllParts['processors'] = {
    slow: this.#forwardToNode((node, busyMs) => node.slow(busyMs)),
    throttle: this.#forwardToNode((node, share) => node.throttle(share)),
  };

  readonly descriptors: AllParts['descriptors'] = {
    limit: this.#forwardToNode((node, limited) => node.limitDescriptors(limited)),
  };

  readonly memory: AllParts['memory'] = {
    exhaust: async (node) => {
      await this.#member(node).exhaustMemory();
    },
  };

  readonly power: AllParts['power'] = { cut: this.#forwardToNode((node) => node.cutPower()) };

  readonly crashes: AllParts['crashes'] = {
    arm: this.#forwardToNode((node, crash) => node.armCrash(crash)),
    ambush: this.#forwardToNode((node, ambush, died) => node.ambushes.lay(ambush, died)),
    callOff: this.#forwardToNode((node, ambush) => node.ambushes.callOff(ambush)),
  };

  constructor(plan: ClusterPlan) {
    this.#plan = plan;
    this.nodes = plan.nodes;
    this.spares = plan.spares ?? [];
    this.versions = Object.keys(plan.versions ?? {});
    this.#settings = parseSettings(plan.settings);
    this.world = new World(plan.seed);
    this.time = this.world.time;
    this.#latencyRandom = this.world.place('clients');
    const nodeIds = [...plan.nodes, ...this.spares];
    this.#network = new SimNetwork(this.world, nodeIds, this.#settings);
    this.record = this.#network.createRecord();
    const rarePaths = plan.rarePaths === undefined ? undefined : { seed: plan.seed, share: plan.rarePaths };
    const shared = { world: this.world, settings: this.#settings, network: this.#network, rarePaths };
    for (const id of nodeIds) {
      const peers = nodeIds.filter((peer) => peer !== id);
      const node = new SimNode({ id, peers, spares: this.spares, options: plan.options, ...shared });
      this.#network.connect(id, node);
      this.#members.set(id, node);
    }
  }

  get hasBadNetwork(): boolean {
    const { late = [], loss } = this.#settings;
    return loss >= BAD_LOSS || late.some(({ copies }) => !copies);
  }

  observe(observer: SimObserver): void {
    this.world.observer = observer;
  }

  inspect(listener: (seen: Inspection) => void, everyMs?: number): void {
    // Without an interval, the caller wants only failed assertions, each of which triggers an inspection.
    const wantsStatuses = everyMs !== undefined;
    const inspectNodes = (): void => {
      const statuses: Record<NodeId, NodeStatus> = {};
      const failures: Record<NodeId, { readonly name: string }> = {};
      for (const member of this.#members.values()) {
        const status = wantsStatuses ? member.status() : undefined;
        if (status !== undefined) statuses[member.id] = status;
        if (member.failure !== undefined) failures[member.id] = member.failure;
      }
      listener({ statuses, failures });
    };
    this.world.setInspector(inspectNodes, everyMs ?? Infinity);
  }

  peek(listener: (node: NodeId, status: NodeStatus | undefined) => void): void {
    this.world.whenSettled(() => {
      for (const member of this.#members.values()) {
        // If `status` throws, the harness's requests for the status report that bug.
        const status = attempt(() => member.status());
        listener(member.id, status);
      }
    });
  }

  takeLostBytes(): LostBytes[] {
    return this.world.lostBytes.splice(0);
  }

  async start(): Promise<void> {
    const { versions = {}, nodes, progress } = this.#plan;
    progress(`simulating ${plural(nodes.length, 'node')}`);
    const program = await loadProgram(requireProgram(this.#plan));
    // All versions load now, because virtual time would pass during a later load. A version that fails to load reports
    // its error when it is used.
    for (const version of Object.values(versions)) await loadProgram(version).catch(() => undefined);
    for (const id of this.#members.keys()) this.#programs.set(id, program);
    try {
      await Promise.all(nodes.map((id) => this.#start(id)));
    } finally {
      this.#throwIfRefused();
    }
  }

  endpoint(node: NodeId): string {
    return `sim://${this.#member(node).id}`;
  }

  call(node: NodeId, path: string, body: JsonObject, timeoutMs: number): Promise<Reply> {
    const member = this.#members.get(node);
    if (member === undefined) return Promise.resolve(unreachable(`there is no node ${node}`));
    const sent = received(body) as JsonObject;
    return this.world.wait(({ resolve }) => {
      const timeout = this.world.after(timeoutMs, EVENT.reply, () => {
        resolve({ kind: 'lost', error: `no answer within ${timeoutMs} ms` });
      });
      const arrive = (): void => {
        member.handleRequest(path, sent, (reply) => {
          this.world.cancel(timeout);
          resolve(reply);
        });
      };
      const travelMs = drawMs(this.#settings.latencyMs, this.#latencyRandom.here());
      this.world.after(travelMs, EVENT.request, arrive, member.subject, { path, body: sent });
    });
  }

  state(node: NodeId): Promise<NodeState> {
    return asPromise(() => {
      this.#throwIfRefused();
      return this.#member(node).state;
    });
  }

  kill(node: NodeId): Promise<void> {
    return asPromise(() => this.#member(node).kill());
  }

  async restart(node: NodeId, version?: string): Promise<void> {
    if (version !== undefined) this.#programs.set(node, await this.#loadVersion(version));
    await this.#start(node);
  }

  pause(node: NodeId): Promise<void> {
    return asPromise(() => this.#member(node).pause());
  }

  resume(node: NodeId): Promise<void> {
    return asPromise(() => this.#member(node).resume());
  }

  entries(node: NodeId): LogEntry[] {
    return [...this.#member(node).entries] as LogEntry[];
  }

  diskBytes(node: NodeId): number {
    return [...this.#member(node).disk.contents().values()].reduce((sum, { length }) => sum + length, 0);
  }

  collect({ disks }: { readonly disks: boolean }): Promise<void> {
    return asPromise(() => {
      const { now, events, checksum } = this.world;
      this.#plan.progress(
        `simulated ${formatDuration(now / NANOS_PER_MS)} in ${events} events, checksum ${checksum}`,
      );
      for (const member of this.#members.values()) {
        if (!member.wasStarted) continue;
        const directory = join(this.#plan.directory, 'nodes', member.id);
        const data = join(directory, 'data');
        mkdirSync(disks ? data : directory, { recursive: true });
        writeFileSync(join(directory, 'node.log'), member.log);
        if (!disks) continue;
        for (const [name, bytes] of member.disk.contents()) writeFileSync(join(data, name), bytes);
      }
    });
  }

  stop(): Promise<void> {
    return asPromise(() => {
      this.#stopped = true;
      // Detached first, so that the trace does not show messages in transit at the end as lost.
      this.world.observer = undefined;
      for (const member of this.#members.values()) member.kill('its cluster was stopped');
      this.#throwIfRefused();
    });
  }

  async #start(node: NodeId): Promise<void> {
    const instantiate = this.#programs.get(node);
    if (this.#stopped) throw new HarnessError(`${node} cannot start: its cluster was stopped`);
    if (instantiate === undefined)
      throw new HarnessError(`${node} cannot start: its cluster was not started`);
    await this.#member(node).start(instantiate);
  }

  #loadVersion(version: string): Promise<Instantiate> {
    const { versions = {} } = this.#plan;
    if (Object.hasOwn(versions, version)) return loadProgram(versions[version]);
    const known = Object.keys(versions).join(', ') || 'none';
    throw new HarnessError(`There is no version '${version}' of the program; the versions are: ${known}`);
  }

  #requireOfflineDisk(node: NodeId): SimDisk {
    const { state, disk } = this.#member(node);
    if (state === 'down') return disk;
    throw new HarnessError(`cannot replace the disk of ${node}: the node is ${state}, and must be down`);
  }

  #throwIfRefused(): void {
    const { refusal } = this.world;
    if (refusal !== undefined) throw refusal;
  }

  #forwardToNode<Parameters extends unknown[], T>(
    act: (node: SimNode, ...parameters: Parameters) => T,
  ): (node: NodeId, ...parameters: Parameters) => Promise<T> {
    return (node, ...parameters) => asPromise(() => act(this.#member(node), ...parameters));
  }

  #member(node: NodeId): SimNode {
    return requireNode(this.#members, node);
  }
}
