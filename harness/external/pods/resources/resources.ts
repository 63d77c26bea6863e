/**
 * Faults on the disks, processors, memory and clocks of pods, and their probes. Some of them change how the program
 * runs: a disk that can be filled lies in memory, and a clock that can be wrong needs libfaketime. So each is prepared
 * only for a test that needs it.
 */
import type Docker from 'dockerode';
import type { Ability } from '../../../cluster/abilities.ts';
import type { NodeState, Parts } from '../../../cluster/cluster.ts';
import type { Container } from '../../../platform/docker/container.ts';
import { Disks } from '../../../platform/agents/disks.ts';
import type { DockerEngine } from '../../../platform/docker/engine.ts';
import type { Volume } from '../../../platform/docker/volumes.ts';
import { settleAll } from '../../../base/settle.ts';
import { UsageError } from '../../../base/errors.ts';
import type { JsonObject } from '../../../base/json.ts';
import type { DiskTrouble } from '../../../node/fault-state.ts';
import type { NodeId } from '../../../node/program.ts';
import { Limits } from './limits.ts';
import { Tools } from './tools.ts';

/** Twice the size of a new etcd's files. */
const DISK_MIB = 256;

export interface ResourcesOptions {
  readonly engine: DockerEngine;
  readonly runId: string;
  readonly needs: ReadonlySet<Ability> | undefined;
  /** The data volume of each node. Bystanders are left out. */
  readonly pods: ReadonlyMap<
    NodeId,
    { readonly volume: Volume | undefined; readonly diskMiB: number | undefined }
  >;
  /** The user's container, which stays the same across restarts. */
  readonly container: (node: NodeId) => Container;
  readonly state: (node: NodeId) => Promise<NodeState>;
}

export class Resources {
  readonly disks: Disks;
  readonly clocks: Parts['clocks'] = {
    skew: async (node, skew) => {
      this.#require('clock');
      await this.#tools.skew(node, skew);
    },
  };
  readonly processors: Parts['processors'] = {
    throttle: (node, share) => this.#findLimits(node).throttle(share),
  };
  readonly #options: ResourcesOptions;
  readonly #tools: Tools;
  readonly #limits = new Map<NodeId, Limits>();
  readonly #nodesWithFullDisk = new Set<NodeId>();
  /** The last potentially fatal fault on each program since it started. */
  readonly #fatalFaults = new Map<NodeId, string>();
  #image: string | undefined;

  constructor(options: ResourcesOptions) {
    this.#options = options;
    const site = { ...options, image: () => this.#image };
    const volumes = new Map<NodeId, Volume>();
    for (const [node, { volume, diskMiB = DISK_MIB }] of options.pods)
      if (volume !== undefined)
        volumes.set(node, this.#needs('disk-full') ? { ...volume, sizeMiB: diskMiB } : volume);
    this.#tools = new Tools(site);
    this.disks = new Disks({ ...site, nodes: [...volumes.keys()], volumes });
  }

  /** Call before any other container mounts a data volume. Everything that it makes is removed with the run. */
  async start(baseImage: string): Promise<void> {
    this.#image = baseImage;
    await settleAll([
      ...(this.#needs('disk-full') ? [this.disks.mount()] : []),
      ...(this.#needsTools ? [this.#tools.install([...this.#options.pods.keys()])] : []),
    ]);
  }

  /** The mounts and variables that the user's container needs in this test. */
  additions(pod: NodeId): { mounts: Docker.MountSettings[]; env: Record<string, string> } {
    if (!this.#options.pods.has(pod) || !this.#needsTools) return { mounts: [], env: {} };
    return {
      mounts: [this.#tools.mount],
      env: this.#needs('clock') ? this.#tools.clockEnvironment(pod) : {},
    };
  }

  /** Call when the program exits. Returns the fault that explains the exit, even if that fault is already over. */
  causeOfExit(node: NodeId): string | undefined {
    const cause = this.#fatalFaults.get(node);
    // A disk that is still full also explains the next exit.
    if (this.#nodesWithFullDisk.has(node)) this.#fatalFaults.set(node, 'full disk');
    else this.#fatalFaults.delete(node);
    return cause;
  }

  /** Handles the probes `disk` and `processor`. Like a node program, it responds only while the node runs. */
  async probe(node: NodeId, name: string, { cpuMs, file, offset }: JsonObject): Promise<JsonObject> {
    const state = await this.#options.state(node);
    if (state !== 'running') throw new Error(`${node} is ${state}`);
    if (name === 'processor') return this.#findLimits(node).compute(Number(cpuMs));
    if (name !== 'disk') throw new Error(`a pod has no probe ${name}`);
    const disk = this.disks.of(node);
    if (typeof file !== 'string') return { ...(await disk('tryWrite')) };
    return { byte: (await disk('byte', file, Number(offset))) ?? null };
  }

  async breakDisk(node: NodeId, { full: isFull = false }: DiskTrouble): Promise<void> {
    this.#require('disk-full');
    if (isFull) {
      this.#nodesWithFullDisk.add(node);
      this.#fatalFaults.set(node, 'full disk');
    }
    await this.disks.of(node)('setFull', isFull);
    if (!isFull) this.#nodesWithFullDisk.delete(node);
  }

  async exhaustMemory(node: NodeId): Promise<void> {
    this.#require('memory');
    this.#fatalFaults.set(node, 'out of memory');
    await this.#findLimits(node).exhaust();
  }

  #findLimits(node: NodeId): Limits {
    const { engine, container } = this.#options;
    return this.#limits.getOrInsertComputed(node, () => new Limits(engine, node, container(node)));
  }

  get #needsTools(): boolean {
    return this.#needs('cpu') || this.#needs('memory') || this.#needs('clock');
  }

  #needs(ability: Ability): boolean {
    return this.#options.needs?.has(ability) === true;
  }

  #require(ability: Ability): void {
    if (!this.#needs(ability))
      throw new UsageError(
        `The containers were started without support for ${ability}: add it to \`abilities\` in the test's plan.`,
      );
  }
}
