/**
 * A cluster of local processes, with real TCP, signals and fsync, without root or Docker. Nodes reach each other only
 * through the link proxies (links.ts). Clients reach them directly.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { findOnPath } from '../../platform/executable.ts';
import { HAS_PROC } from '../../platform/process-table.ts';
import type { NodeId } from '../../node/program.ts';
import { writeWholeFile } from '../../base/files/run-file.ts';
import { bundleNode } from '../../platform/bundle.ts';
import { type Cluster, type ClusterPlan, type Parts, requireProgram } from '../../cluster/cluster.ts';
import { RealCluster } from '../../cluster/real-cluster.ts';
import { settleAll } from '../../base/settle.ts';
import { createLocalDiskFaults } from '../../platform/disk-faults.ts';
import { ProcessLinks } from './links.ts';
import { RunMarks } from '../../platform/process/marks.ts';
import { ProcessNode } from './node.ts';

export const HAS_PRLIMIT = HAS_PROC && findOnPath('prlimit') !== undefined;

const SCRIPT = 'node.mjs';

/** Resident memory in MiB at which a node is killed: several times the need of an idle node. */
const MEMORY_MIB_MAX = 256;

export class ProcessCluster extends RealCluster<ProcessNode> implements Cluster {
  readonly runtime = 'process';
  readonly #marks: RunMarks;
  readonly links: ProcessLinks;
  readonly descriptors?: Parts['descriptors'];
  readonly #scripts: ReadonlyMap<string, string>;
  #starting: Promise<void> | undefined;
  #keepData = false;

  readonly disks = { ...this.injector.disks, ...createLocalDiskFaults((node) => this.member(node)) };

  readonly clocks = this.injector.clocks;

  readonly memory = {
    exhaust: (node: NodeId) => this.injector.memory.exhaust(node, MEMORY_MIB_MAX),
  };

  constructor(plan: ClusterPlan) {
    super(plan);
    this.#marks = new RunMarks(plan.runId);
    this.#scripts = new Map(
      this.versions.map((version, index) => [version, join(plan.directory, `node-${index + 1}.mjs`)]),
    );
    const nodeIds = [...this.nodes, ...this.spares];
    for (const id of nodeIds) {
      const script = join(plan.directory, SCRIPT);
      this.members.set(id, new ProcessNode({ id, plan, script, marks: this.#marks, pool: this.pool }));
    }
    this.links = new ProcessLinks({
      nodes: nodeIds,
      seed: plan.seed,
      peerPort: (node) => this.member(node).port('peer'),
      hostsFile: (node) => this.member(node).hostsFile,
    });
    if (HAS_PRLIMIT)
      this.descriptors = { limit: async (node, limited) => this.member(node).limitDescriptors(limited) };
  }

  start(): Promise<void> {
    this.#starting = this.#start();
    return this.#starting;
  }

  async restart(node: NodeId, version?: string): Promise<void> {
    if (version !== undefined) this.requireVersion(version);
    const script = version === undefined ? undefined : this.#scripts.get(version);
    await this.member(node).restart(script);
  }

  /** Logs and disks are in the run's directory already. `disks` only says whether to keep the disks. */
  async collect({ disks }: { readonly disks: boolean }): Promise<void> {
    this.#keepData ||= disks;
    return Promise.resolve();
  }

  async stop(): Promise<void> {
    const members = [...this.members.values()];
    await settleAll(members.map((member) => member.stop()));
    // A start in progress fails soon, because its nodes are gone. Whatever it opened is closed here.
    await this.#starting?.catch(() => undefined);
    this.links.close();
    this.pool.destroy();
    this.#marks.remove();
    for (const script of [join(this.plan.directory, SCRIPT), ...this.#scripts.values()])
      rmSync(script, { force: true });
    if (this.#keepData) return;
    for (const { disk } of members) rmSync(disk.path, { recursive: true, force: true });
  }

  async #start(): Promise<void> {
    const { nodes, progress } = this.plan;
    progress('a process for each node, a proxy on every link');
    await this.#bundle();
    const peers = await this.links.open();
    await settleAll([...this.members].map(([id, member]) => member.prepare(peers.get(id) ?? {})));
    await settleAll(nodes.map((id) => this.member(id).start()));
  }

  /** Bundles every version now, so that an upgrade takes no longer than a restart. */
  async #bundle(): Promise<void> {
    const { directory, versions = {} } = this.plan;
    mkdirSync(directory, { recursive: true });
    writeWholeFile(directory, SCRIPT, await bundleNode(requireProgram(this.plan)));
    for (const [version, script] of this.#scripts)
      writeWholeFile(directory, basename(script), await bundleNode(versions[version]));
  }
}
