/**
 * The nodes of a service as local processes. Each program listens on loopback. Its peers reach it through proxies
 * (network.ts), and the harness's clients reach it directly.
 */
import { join } from 'node:path';
import { z } from 'zod';
import type { ClusterPlan, Parts } from '../../cluster/cluster.ts';
import { NodeGroup, requireNode } from '../../cluster/node-group.ts';
import { LOOPBACK } from '../../cluster/ports.ts';
import { createLocalDiskFaults } from '../../engine/disk-faults.ts';
import { RunMarks } from '../../engine/process/marks.ts';
import { settleAll } from '../../base/settle.ts';
import type { JsonObject } from '../../base/json.ts';
import type { NodeId } from '../../node/program.ts';
import type { Addresses, NodeAddresses } from '../../cluster/access.ts';
import type { Deployment, Site } from '../deployment.ts';
import { launchOf, portNames } from '../launch.ts';
import { Power } from '../power.ts';
import type { Placement, Service } from '../system.ts';
import { takeCensus } from './census.ts';
import { ProxyNetwork } from './network.ts';
import { ServiceNode, type Program } from './node.ts';
import { Pings } from './pings.ts';

const PING = z.object({ to: z.string(), nonce: z.string(), times: z.int().positive().default(1) });
const BYTE = z.object({ file: z.string(), offset: z.int().nonnegative() });

export class ProcessDeployment extends NodeGroup<ServiceNode> implements Deployment {
  readonly runtime = 'process';
  readonly links: ProxyNetwork;
  readonly disks: Parts['disks'];
  readonly power: Power;
  readonly #service: Service;
  readonly #program: Program;
  readonly #plan: ClusterPlan;
  readonly #site: Site;
  readonly #marks: RunMarks;
  readonly #pings: Pings;
  readonly #addresses = new Map<NodeId, NodeAddresses>();

  constructor(service: Service, program: Program, plan: ClusterPlan, site: Site) {
    super();
    this.#service = service;
    this.#program = program;
    this.#plan = plan;
    this.#site = site;
    this.#marks = new RunMarks(plan.runId);
    this.power = new Power(
      createLocalDiskFaults((node) => this.member(node)),
      site,
    );
    this.disks = this.power.disks;
    this.links = new ProxyNetwork(plan.nodes, plan.seed, (everywhere) => takeCensus(this.#all, everywhere));
    this.#pings = new Pings(plan.nodes, this.links);
  }

  get notes(): readonly string[] {
    return this.links.notes;
  }

  async start(): Promise<void> {
    this.#plan.progress(`${this.#program.command} for each node, a proxy in front of every port`);
    for (const id of this.#plan.nodes) {
      const data =
        this.#plan.abilities?.has('power') === true
          ? this.power.mount(id, this.#marks, this.#service.diskMiB)
          : this.#marks.privateDirectory(id, 'data');
      const node = new ServiceNode(id, this.#program, this.#marks, this.#site, data);
      this.members.set(id, node);
      await node.reservePorts(portNames(this.#service));
      const reach = Object.fromEntries(
        [...node.ports].map(([name, { port }]) => [name, `${LOOPBACK}:${port}`]),
      );
      this.#addresses.set(id, { reach, advertised: await this.#openProxies(this.#plan.nodes, node) });
    }
    await this.#pings.open();
    for (const node of this.#all) node.install(launchOf(this.#service, await this.#place(node)));
    await settleAll(this.#all.map((node) => node.start()));
  }

  settle(): Promise<void> {
    return this.power.flush();
  }

  addresses(node: NodeId): NodeAddresses {
    return requireNode(this.#addresses, node);
  }

  async isListening(node: NodeId): Promise<boolean> {
    return this.member(node).isListening();
  }

  async hint(node: NodeId): Promise<string | undefined> {
    return this.member(node).hint();
  }

  async ending(node: NodeId): Promise<string> {
    return this.member(node).ending();
  }

  async restart(node: NodeId): Promise<void> {
    await this.power.inTurn(node, () => this.member(node).start());
  }

  async collect({ disks }: { readonly disks: boolean }): Promise<void> {
    if (!disks) return;
    for (const node of this.#all) await node.storeData(join(this.#plan.directory, 'nodes', node.id, 'data'));
  }

  async stop(): Promise<void> {
    try {
      await settleAll(this.#all.map((node) => node.stop()));
      await this.power.idle();
      this.#marks.remove();
    } finally {
      this.#pings.close();
      await this.links.close();
    }
  }

  probe(id: NodeId, name: string, body: JsonObject): JsonObject {
    const node = this.member(id);
    if (name === 'power') return this.power.probe(node.id);
    if (node.isDown) throw new Error(`${node.id} is down`);
    switch (name) {
      case 'ping': {
        const { to, nonce, times } = PING.parse(body);
        this.#pings.send({ from: node.id, to }, nonce, times);
        return { sent: true };
      }
      case 'heard':
        return this.#pings.heard(PING.shape.nonce.parse(body['nonce']));
      case 'connections':
        return this.#pings.connections(node.id);
      case 'disk': {
        const { file, offset } = BYTE.parse(body);
        return { byte: node.disk.byte(file, offset) ?? null };
      }
      default:
        throw new Error(`local processes have no probe "${name}"`);
    }
  }

  async #place({ id, config, disk }: ServiceNode): Promise<Placement> {
    const nodes = [];
    for (const [index, peer] of this.#all.entries()) {
      const isShared = this.#service.addresses !== 'per-peer' || peer.id === id;
      const reach = isShared ? this.addresses(peer.id).advertised : await this.#openProxies([id], peer);
      nodes.push({ id: peer.id, index, reach });
    }
    const own = nodes[this.#plan.nodes.indexOf(id)];
    return { ...own, data: disk.path, config, listen: this.addresses(id).reach, nodes };
  }

  async #openProxies(diallers: readonly NodeId[], to: ServiceNode): Promise<Addresses> {
    const addresses: Record<string, string> = {};
    for (const [name, { port }] of to.ports) {
      // A node that is down is not dialled: another program may listen on its port by now.
      const proxyPort = await this.links.proxy(diallers, to.id, () => (to.isDown ? undefined : port));
      addresses[name] = `${LOOPBACK}:${proxyPort}`;
    }
    return addresses;
  }

  get #all(): ServiceNode[] {
    return [...this.members.values()];
  }
}
