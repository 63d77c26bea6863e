/**
 * The nodes of a service as local processes. Each program listens on loopback. Its peers reach it through proxies
 * (network.ts), and the harness's clients reach it directly. In front of a database, the proxy of its first port is a
 * statement proxy, with an address for each instance. A service may be a container whose ports are published on
 * loopback (container-member.ts).
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { z } from 'zod';
import { type ClusterPlan, type Miss, type Parts, linkName } from '../../cluster/cluster.ts';
import { NodeGroup, requireNode } from '../../cluster/node-group.ts';
import { LOOPBACK, type ReservedPort, reservePort } from '../../cluster/ports.ts';
import { type Remote, invoke } from '../../platform/agents/agent.ts';
import { createLocalDiskFaults } from '../../platform/disk-faults.ts';
import { RunMarks } from '../../platform/process/marks.ts';
import { settleAll } from '../../base/settle.ts';
import type { JsonObject } from '../../base/json.ts';
import type { NodeId } from '../../node/program.ts';
import type { Addresses, GuardedProgram, NodeAddresses } from '../../cluster/access.ts';
import type { Deployment, Site } from '../deployment.ts';
import { FIRST_STAGE, type Stage, atStage, launchOf, portNames } from '../launch.ts';
import { ProcessTracer, tracesRun } from '../origins/tracer.ts';
import { Power } from '../power.ts';
import {
  type PlacedRole,
  isBehindBarrier,
  isBystander,
  listClientNodes,
  listNodes,
  listPeers,
  listPorts,
  splitApplication,
} from '../roles.ts';
import { type Entrance, StatementProxy } from '../../databases/statements/proxy.ts';
import { findStraceObstacle } from '../strace/abilities.ts';
import { type FileCalls, traceProcesses } from '../strace/file-calls.ts';
import type { Placement, Role } from '../system.ts';
import { takeCensus } from './census.ts';
import { ContainerMember } from './container-member.ts';
import type { InContainer } from './container-role.ts';
import { Containers } from './containers.ts';
import { ProxyNetwork } from './network.ts';
import { ServiceNode, type Program } from './node.ts';
import { Pings } from './pings.ts';
import { TestcontainerNode } from './testcontainer-node.ts';

const PING = z.object({ to: z.string(), nonce: z.string(), times: z.int().positive().default(1) });
const BYTE = z.object({ file: z.string(), offset: z.int().nonnegative() });

type Member = ServiceNode | ContainerMember;

export interface LocalRole extends PlacedRole<Role> {
  readonly program: Program | InContainer;
  /** The program of the second version. */
  readonly upgraded?: Program | undefined;
}

export class ProcessDeployment extends NodeGroup<Member> implements Deployment {
  readonly runtime = 'process';
  readonly links: ProxyNetwork;
  readonly disks: Parts['disks'];
  readonly fileCalls: FileCalls;
  readonly power: Power;
  readonly tracer: ProcessTracer | undefined;
  readonly guardedPrograms: GuardedProgram[] = [];
  readonly entries: readonly NodeId[];
  readonly bystanders: readonly NodeId[];
  readonly shutdowns: Parts['shutdowns'] = {
    terminate: (node, graceMs) => this.member(node).terminate(graceMs),
  };
  readonly #roles: readonly LocalRole[];
  readonly #plan: ClusterPlan;
  readonly #site: Site;
  readonly #marks: RunMarks;
  readonly #containers: Containers;
  readonly #pings: Pings;
  readonly #addresses = new Map<NodeId, NodeAddresses>();
  readonly #placed = new Map<NodeId, { readonly role: LocalRole; readonly placement: Placement }>();
  readonly #statementProxies = new Map<NodeId, StatementProxy>();
  /** The ports of the statement proxies, by link. They must stay reserved while a proxy refuses connections. */
  readonly #entrances = new Map<string, ReservedPort>();
  #fileGuardScript: string | undefined;

  constructor(roles: readonly LocalRole[], plan: ClusterPlan, site: Site) {
    super();
    this.#roles = roles;
    this.entries = listClientNodes(roles);
    this.bystanders = listNodes(roles, isBystander);
    const isTraced =
      splitApplication(roles) !== undefined && (plan.tracesOrigins === true || tracesRun(plan));
    this.tracer = isTraced ? new ProcessTracer(tracesRun(plan)) : undefined;
    this.#plan = plan;
    this.#site = site;
    this.#marks = new RunMarks(plan.runId);
    this.#containers = new Containers(plan, site);
    this.fileCalls = traceProcesses((node) => this.#getLocalNode(node), this.#marks);
    this.power = new Power(
      createLocalDiskFaults((node) => this.#getLocalNode(node)),
      site,
      findStraceObstacle() ?? this.fileCalls,
    );
    this.disks = this.power.disks;
    this.links = new ProxyNetwork(plan.nodes, plan.seed, (everywhere) =>
      takeCensus(this.#allMembers, everywhere),
    );
    this.#pings = new Pings(plan.nodes, this.links);
  }

  get lacks(): Deployment['lacks'] {
    return this.#containers.lacks;
  }

  get notes(): readonly string[] {
    return this.#allMembers.flatMap((node) => (node instanceof TestcontainerNode ? [...node.notes] : []));
  }

  findLinkMiss(): Miss | undefined {
    return this.links.findMiss();
  }

  hasFiles(node: NodeId): boolean {
    return this.#getLocalNode(node).disk.hasFiles();
  }

  async start(): Promise<void> {
    const [{ name, program }] = this.#roles;
    const isPlainService = name === '';
    if (isPlainService && 'command' in program)
      this.#plan.progress(`${program.command} for each node, a proxy in front of every port`);
    const members = this.#roles.flatMap((role) => role.nodes.map((id) => ({ id, role })));
    const containers = await this.#containers.prepare(this.#roles);
    for (const { id, role } of members)
      await this.#addMember(containers.get(id) ?? this.#createNode(id, role), role);
    await this.#pings.open();
    await this.tracer?.open();
    this.#fileGuardScript = await this.#plan.prepareFileGuard?.();
    for (const { id, role } of members) await this.#openStatementProxy(this.member(id), role);
    for (const { id, role } of members) await this.#configure(this.member(id), role);
    await settleAll(this.#allMembers.map((node) => this.#site.launch(node.id, () => node.start())));
  }

  statements(database: NodeId): Remote<StatementProxy> {
    const proxy = requireNode(this.#statementProxies, database);
    return (method, ...args) => Promise.resolve(invoke(proxy, [method, ...(args as unknown[])])) as never;
  }

  settle(): Promise<void> {
    return this.power.flush();
  }

  addresses(node: NodeId): NodeAddresses {
    return requireNode(this.#addresses, node);
  }

  placement(node: NodeId): Placement {
    return requireNode(this.#placed, node).placement;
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

  async hasSucceeded(node: NodeId): Promise<boolean> {
    return this.#getLocalNode(node).hasSucceeded();
  }

  async restart(node: NodeId): Promise<void> {
    await this.power.inTurn(node, () => this.member(node).start());
    await this.fileCalls.restarted(node);
  }

  async reinstall(node: NodeId, stage: Stage): Promise<void> {
    await this.power.inTurn(node, () => Promise.resolve().then(() => this.#install(node, stage)));
  }

  async collect({ disks, except = [] }: Parameters<Deployment['collect']>[0]): Promise<void> {
    if (!disks) return;
    for (const node of this.#allMembers.filter(({ id }) => !except.includes(id)))
      await node.storeData(join(this.#plan.directory, 'nodes', node.id, 'data'));
  }

  async stop(): Promise<void> {
    try {
      await settleAll(this.#allMembers.map((node) => node.stop())).finally(() => this.#containers.remove());
      await this.power.idle();
      this.#marks.remove();
    } finally {
      this.#pings.close();
      this.tracer?.close();
      for (const proxy of this.#statementProxies.values()) proxy.close();
      for (const port of this.#entrances.values()) port.release();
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
        return { byte: this.#getLocalNode(id).disk.byte(file, offset) ?? null };
      }
      default:
        throw new Error(`local processes have no probe "${name}"`);
    }
  }

  #createNode(id: NodeId, { spec, program }: LocalRole): ServiceNode {
    assert('command' in program, `${id} has no local program`);
    const data =
      this.#plan.abilities?.has('power') === true && !isBystander(spec)
        ? this.power.mount(id, this.#marks, spec.diskMiB)
        : this.#marks.privateDirectory(id, 'data');
    const node = new ServiceNode(id, program, this.#marks, this.#site, data);
    if (spec.initialData !== undefined) node.disk.copyFrom(spec.initialData);
    return node;
  }

  async #addMember(node: Member, { spec }: LocalRole): Promise<void> {
    const { id } = node;
    this.members.set(id, node);
    await node.reservePorts(portNames(spec));
    const reach = Object.fromEntries(
      [...node.ports].map(([name, { port }]) => [name, `${LOOPBACK}:${port}`]),
    );
    this.#addresses.set(id, { reach, advertised: await this.#openProxies(this.#plan.nodes, node) });
  }

  async #configure(node: Member, role: LocalRole): Promise<void> {
    const peers = await this.#listPeers(node.id);
    if (node instanceof ContainerMember) return node.make(peers);
    const ownPlacement = { data: node.disk.path, config: node.config, listen: this.addresses(node.id).reach };
    this.#placed.set(node.id, { role, placement: { ...peers, ...ownPlacement } });
    this.#install(node.id, FIRST_STAGE);
    if (isBehindBarrier(role.spec)) this.#putBehindBarrier(node, role, peers);
  }

  #putBehindBarrier(node: ServiceNode, role: LocalRole, peers: Pick<Placement, 'roles'>): void {
    const guardsFiles = this.#plan.prepareFileGuard !== undefined && !isBystander(role.spec);
    const program = { node: node.id, directory: node.config };
    const isInstance = role.spec.protocol === undefined;
    if (guardsFiles) this.guardedPrograms.push({ ...program, isInstance, listPids: () => node.pids() });
    const enclosed = { ...program, isMigration: role.spec.runs === 'once', guardsFiles };
    node.enclose = (start) =>
      this.#site.findBarrier()?.enclose(start, { ...enclosed, ownPorts: this.#listOwnPorts(peers) });
  }

  /** The ports that skip the barrier's relay, which would hide from census.ts which node has opened a connection. */
  #listOwnPorts(peers: Pick<Placement, 'roles'>): number[] {
    const direct = this.#allMembers.flatMap((node) => [...node.ports.values()].map(({ port }) => port));
    const specs = this.#roles.map(({ spec }) => spec);
    return [...direct, ...listPorts(peers, specs), ...(this.tracer ? [this.tracer.settings.port] : [])];
  }

  #install(node: NodeId, stage: Stage): void {
    const { role, placement } = requireNode(this.#placed, node);
    const launch = launchOf(atStage(role.spec, stage), { ...placement, rejoins: stage.rejoins });
    const isInstance = splitApplication(this.#roles)?.instances.includes(node) === true;
    const traced = isInstance
      ? this.tracer?.addPreload(launch, placement.config, this.#fileGuardScript)
      : undefined;
    this.#getLocalNode(node).install(traced ?? launch, stage.isUpgraded ? role.upgraded : undefined);
  }

  async #openStatementProxy(
    node: Member,
    { spec: { protocol, proxyPort, filterLogins } }: LocalRole,
  ): Promise<void> {
    const application = splitApplication(this.#roles);
    if (application === undefined || protocol === undefined) return;
    const { id: to, ports } = node;
    const entrances: Entrance[] = [];
    for (const from of application.callers) {
      const reserved = await reservePort();
      this.#entrances.set(linkName({ from, to }), reserved);
      if (node instanceof TestcontainerNode) node.addresses.push(`${LOOPBACK}:${reserved.port}`);
      const link = this.links.attach(from, to);
      entrances.push({ host: LOOPBACK, port: reserved.port, identify: () => from, ...link });
    }
    if (proxyPort !== undefined)
      entrances.push({ host: LOOPBACK, port: proxyPort, identify: () => this.entries[0] });
    const [{ port }] = ports.values();
    const server = { host: LOOPBACK, port };
    const proxy = new StatementProxy(protocol, server, entrances, `${this.#plan.seed}/${to}`);
    proxy.createLoginFilter = filterLogins?.(server);
    this.#statementProxies.set(to, proxy);
    await proxy.open();
  }

  /** Gives the node an address for each port of each peer. A database's first port leads to its statement proxy. */
  async #listPeers(id: NodeId): Promise<ReturnType<typeof listPeers>> {
    const reach = new Map<NodeId, Addresses>();
    for (const { nodes, spec } of this.#roles)
      for (const peer of nodes) {
        const isShared = spec.addresses !== 'per-peer' || peer === id;
        const addresses = isShared
          ? this.addresses(peer).advertised
          : await this.#openProxies([id], this.member(peer));
        const entrance = this.#entrances.get(linkName({ from: id, to: peer }));
        const firstPort = entrance && { [portNames(spec)[0]]: `${LOOPBACK}:${entrance.port}` };
        reach.set(peer, { ...addresses, ...firstPort });
      }
    return listPeers(this.#roles, id, (peer) => requireNode(reach, peer));
  }

  async #openProxies(diallers: readonly NodeId[], to: Member): Promise<Addresses> {
    const addresses: Record<string, string> = {};
    for (const [name, { port }] of to.ports) {
      // A node that is down is not dialled: another program may listen on its port by now.
      const proxyPort = await this.links.proxy(diallers, to.id, () => (to.isDown ? undefined : port));
      addresses[name] = `${LOOPBACK}:${proxyPort}`;
    }
    return addresses;
  }

  /** For jobs, which are never containers, and for faults that a runtime with containers does not offer. */
  #getLocalNode(id: NodeId): ServiceNode {
    const node = this.member(id);
    assert(node instanceof ServiceNode, `${id} runs in a container`);
    return node;
  }

  get #allMembers(): Member[] {
    return [...this.members.values()];
  }
}
