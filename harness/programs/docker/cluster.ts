/**
 * A cluster with one container for each node, on a network of its own. Clients reach nodes through ports that are
 * published on the engine's machine.
 */
import { join } from 'node:path';
import { HarnessError } from '../../base/errors.ts';
import type { NodeConfig } from '../../node/config.ts';
import type { NodeId } from '../../node/program.ts';
import { bundleNode } from '../../platform/bundle.ts';
import { type Cluster, type ClusterPlan, type Parts, requireProgram } from '../../cluster/cluster.ts';
import { probeHealth } from '../../cluster/probe.ts';
import { RealCluster } from '../../cluster/real-cluster.ts';
import { allOrAbort, settleAll, settledWithin } from '../../base/settle.ts';
import { Clocks } from './clocks.ts';
import { Disks } from '../../platform/agents/disks.ts';
import { EngineRun, type EngineOptions } from '../../platform/engine-run.ts';
import {
  CLIENT_PORT,
  CLOCK_PATH,
  CONFIG_PATH,
  DATA_DIRECTORY,
  PEER_PORT,
  PROGRAM_PATH,
  START_PATH,
  FAULT_STATE_PATH,
} from '../../platform/docker/layout.ts';
import { DockerLinks } from './links.ts';
import { nodeAddress } from '../../platform/docker/network.ts';
import { DockerNode } from './node.ts';
import { readMemoryMiB } from './settings.ts';
import { startScript } from './start.ts';

/** How long `stop` waits for a start that is still under way. */
const START_SETTLE_MS = 10_000;

export class DockerCluster extends RealCluster<DockerNode> implements Cluster {
  readonly runtime = 'docker';
  readonly #run: EngineRun;
  readonly #memoryMiB = readMemoryMiB(this.plan.settings);
  readonly #stopping = new AbortController();
  #image: string | undefined;
  /** The bundled program in each version that has run. The key of the first version is undefined. */
  readonly #programs = new Map<string | undefined, string>();
  /** Versions of the nodes that do not run the first one. */
  readonly #versions = new Map<NodeId, string>();
  #starting: Promise<void> | undefined;

  readonly links = new DockerLinks((node, work) => this.member(node).onNetwork(work));

  readonly disks: Parts['disks'];

  readonly clocks = new Clocks({
    writeClock: (node, text) => this.member(node).writeFile(CLOCK_PATH, text),
    injector: this.injector,
    hasFaketime: this.#fakesClocks,
  });

  readonly descriptors = {
    limit: async (node: NodeId, limited: boolean) => {
      await this.member(node).limitDescriptors(limited);
      await this.clocks.canOpen(node, !limited);
    },
  };

  readonly memory = {
    exhaust: async (node: NodeId) => {
      // Far above the container's limit, so that the kernel always kills the node first.
      await this.injector.memory.exhaust(node, 2 * this.#memoryMiB);
      if (await this.member(node).diedOfMemory()) return;
      throw new HarnessError(
        `Node ${node} exited during an out-of-memory fault, but not from lack of memory. Check its log for the cause.`,
      );
    },
  };

  constructor(plan: ClusterPlan, options: EngineOptions = {}) {
    super(plan);
    this.#run = new EngineRun(plan, options);
    const { faults } = new Disks({
      engine: this.#run.engine,
      image: () => this.#image,
      runId: this.#run.id,
      nodes: [...this.nodes, ...this.spares],
      state: (node) => this.state(node),
    });
    this.disks = { ...this.injector.disks, ...faults };
  }

  get lacks(): Cluster['lacks'] {
    return this.#run.lacks;
  }

  start(): Promise<void> {
    this.#starting ??= this.#start();
    return this.#starting;
  }

  async restart(node: NodeId, version?: string): Promise<void> {
    if (version !== undefined) {
      const module = this.requireVersion(version);
      // Bundled on first use, because a test may have many versions and run only a few.
      if (!this.#programs.has(version)) this.#programs.set(version, await bundleNode(module));
      this.#versions.set(node, version);
    }
    await this.member(node).restart(this.#stopping.signal, version);
  }

  async collect(options: { readonly disks: boolean }): Promise<void> {
    await settleAll(
      [...this.members].map(async ([id, node]) => {
        const directory = join(this.plan.directory, 'nodes', id);
        await node.collectLog(directory);
        if (options.disks) await node.collectDisk(directory);
      }),
    );
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    if (this.#starting !== undefined) await settledWithin(this.#starting, START_SETTLE_MS);
    this.pool.destroy();
    for (const member of this.members.values()) member.close();
    await this.#run.remove();
  }

  async #start(): Promise<void> {
    const { progress } = this.plan;
    const { signal } = this.#stopping;
    // Ask first whether the engine responds, before an image is built in vain.
    await this.#run.engine.version();
    this.#programs.set(undefined, await bundleNode(requireProgram(this.plan)));
    const infra = await this.#run.prepare(signal);
    const { image, network } = infra;
    const ids = [...this.nodes, ...this.spares];
    const ips = new Map(ids.map((id, position) => [id, nodeAddress(network, position)]));
    this.#image = image;
    for (const [id, ip] of ips) {
      const node = new DockerNode({
        id,
        infra,
        ip,
        memoryMiB: this.#memoryMiB,
        files: (incarnation) => this.#createFiles(id, incarnation, ips),
        addresses: ips,
        seed: `${this.plan.seed}/${id}`,
        networkState: () => this.links.stateOf(id),
        isReady: (timeoutMs) => probeHealth(this, id, timeoutMs),
      });
      this.members.set(id, node);
    }
    progress(`starting a container for each node on network ${network.cidr}`);
    try {
      await allOrAbort(this.nodes, signal, (node, abort) => this.member(node).launch(abort));
    } catch (error) {
      await this.collect({ disks: false }).catch(() => undefined);
      throw error;
    }
  }

  #createFiles(id: NodeId, incarnation: number, ips: ReadonlyMap<NodeId, string>): Map<string, string> {
    return new Map([
      [START_PATH, startScript(this.#fakesClocks)],
      [CONFIG_PATH, JSON.stringify(this.#createConfig(id, incarnation, ips))],
      [PROGRAM_PATH, this.#programs.get(this.#versions.get(id)) ?? ''],
      [FAULT_STATE_PATH, this.injector.textFor(id)],
      [CLOCK_PATH, this.clocks.textFor(id)],
    ]);
  }

  #createConfig(id: NodeId, incarnation: number, ips: ReadonlyMap<NodeId, string>): NodeConfig {
    const { seed, rarePaths, options } = this.plan;
    const peers = [...ips.keys()].filter((peer) => peer !== id).map((peer) => [peer, `${peer}:${PEER_PORT}`]);
    return {
      id,
      peers: Object.fromEntries(peers) as Record<NodeId, string>,
      host: '0.0.0.0',
      peerPort: PEER_PORT,
      clientPort: CLIENT_PORT,
      dataDirectory: DATA_DIRECTORY,
      // The seed differs in each incarnation. Otherwise a restarted node would repeat its random choices.
      seed: `${seed}/${id}/${incarnation}`,
      spares: this.spares,
      troubleFile: FAULT_STATE_PATH,
      options,
      ...(rarePaths !== undefined && { rarePaths: { seed, share: rarePaths } }),
    };
  }

  /** Whether nodes start with libfaketime. It slows them down, so tests known to have no clock faults go without. */
  get #fakesClocks(): boolean {
    return this.plan.abilities?.has('clock') ?? true;
  }
}
