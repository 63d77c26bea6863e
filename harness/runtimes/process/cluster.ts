/**
 * A cluster of local processes, with real TCP, signals and fsync, without root or Docker. Nodes reach each other only
 * through the link proxies (links.ts). Clients reach them directly.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { findOnPath } from '../../engine/executable.ts';
import { HAS_PROC } from '../../engine/process-table.ts';
import type { NodeId } from '../../node/program.ts';
import { writeRunFile } from '../../base/files/run-file.ts';
import { bundleNode } from '../../engine/bundle.ts';
import {
  emulated,
  native,
  type Ability,
  type Abilities,
  type Cluster,
  type ClusterPlan,
  type Parts,
  type Way,
} from '../../cluster/cluster.ts';
import { RealCluster } from '../../cluster/real-cluster.ts';
import { settleAll } from '../../base/settle.ts';
import { NODE_ABILITIES } from '../../cluster/node-faults.ts';
import { DISK_ABILITIES, createLocalDiskFaults } from '../../engine/disk-faults.ts';
import { ProcessLinks } from './links.ts';
import { RunMarks } from '../../engine/process/marks.ts';
import { ProcessNode } from './node.ts';

export const PROCESS_ABILITIES: Abilities = new Map<Ability, Way>([
  ...NODE_ABILITIES,
  ['kill', native('SIGKILL')],
  ['memory', emulated('the node takes memory up to a limit and ends itself by SIGKILL')],
  ['pause', native('SIGSTOP and SIGCONT')],
  ['clock', emulated('the wall clock that the node gives its program')],
  ...DISK_ABILITIES,
  ['cpu', emulated('SIGSTOP and SIGCONT in short turns')],
  ...(HAS_PROC && findOnPath('prlimit') !== undefined
    ? [['descriptors', native('prlimit --nofile')] as const]
    : []),
  ['upgrade', native('another bundle at the restart')],
  ['spares', native('processes that are started later')],
  ['cut', emulated('the proxy of the link moves nothing')],
  ['reset', native('RST from the proxy of the link')],
  [
    'half-open',
    emulated("the proxy of the link ends its receiver's side, and swallows what the sender sends"),
  ],
  ['delay', emulated('the proxy of the link holds messages back')],
  ['rate', emulated('a token bucket in the proxy of the link')],
  ['loss', emulated('the proxy of the link leaves messages out')],
  ['duplicate', emulated('the proxy of the link sends messages twice')],
  ['reorder', emulated('the proxy of the link lets messages overtake')],
  ['corrupt', emulated('the proxy of the link flips bits in messages')],
  ['slow-close', emulated('the proxy of the link holds the end of connections back')],
  ['names', emulated("the receiver's name is taken out of the file in which the sender looks it up")],
]);

/** Name of the bundled program in the run's directory. */
const SCRIPT = 'node.mjs';

/** Resident memory in MiB at which a node is killed: several times the need of an idle node. */
const MEMORY_MIB_MAX = 256;

export class ProcessCluster extends RealCluster<ProcessNode> implements Cluster {
  readonly runtime = 'process';
  readonly #marks: RunMarks;
  readonly links: ProcessLinks;
  readonly descriptors?: Parts['descriptors'];
  /** Bundle of each version of the program, by its name. */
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
    const everybody = [...this.nodes, ...this.spares];
    for (const id of everybody) {
      const script = join(plan.directory, SCRIPT);
      this.members.set(id, new ProcessNode({ id, plan, script, marks: this.#marks, agent: this.agent }));
    }
    this.links = new ProcessLinks({
      nodes: everybody,
      seed: plan.seed,
      peerPort: (node) => this.member(node).port('peer'),
      hostsFile: (node) => this.member(node).hostsFile,
    });
    if (PROCESS_ABILITIES.has('descriptors'))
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
    this.agent.destroy();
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
    const { nodeModule, directory, versions = {} } = this.plan;
    mkdirSync(directory, { recursive: true });
    writeRunFile(directory, SCRIPT, await bundleNode(nodeModule));
    for (const [version, script] of this.#scripts)
      writeRunFile(directory, basename(script), await bundleNode(versions[version]));
  }
}
