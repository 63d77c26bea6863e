/**
 * An external system in the simulator. Its Node programs run in this thread, and the databases of an application are
 * real servers that take turns (servers/).
 */
import assert from 'node:assert';
import { join } from 'node:path';
import type { JsonObject } from '../../base/json.ts';
import { asPromise, settleAll } from '../../base/settle.ts';
import type { NodeAddresses } from '../../cluster/access.ts';
import type { NodeState, Parts } from '../../cluster/cluster.ts';
import { NodeGroup, requireNode } from '../../cluster/node-group.ts';
import { type Remote, invoke } from '../../platform/agents/agent.ts';
import type { NodeId } from '../../node/program.ts';
import { type InstanceProgram, SimInstance } from '../../simulator/application/instance.ts';
import type { Simulation } from '../../simulator/application/simulation.ts';
import { HARNESS } from '../../simulator/application/tcp.ts';
import { supervisor } from '../../simulator/guard/supervisor.ts';
import { DATABASES } from '../../databases/kinds.ts';
import type { Deployment, Site } from '../deployment.ts';
import { FIRST_STAGE, type Stage, atStage } from '../launch.ts';
import { tracesRun } from '../origins/tracer.ts';
import { type PlacedRole, isBystander, listClientNodes, listNodes, listPeers, findRole } from '../roles.ts';
import { StatementProxy } from '../../databases/statements/proxy.ts';
import type { Role, ServerProgram } from '../system.ts';
import { SimulatedAddresses } from './addresses.ts';
import { createDiskParts, probeDisk } from './disk-faults.ts';
import { Narrator } from './narration/narrator.ts';
import { SimulatedTracer } from './narration/tracer.ts';
import { type ProgramHooks, SimulatedNode } from './node.ts';
import { createInstanceProgram, findDirectories } from './program.ts';
import { SimulatedServer } from './servers/server.ts';
import { SqliteUse } from './sqlite-use.ts';
import type { SimulatedOptions } from './system.ts';

export class SimulatedDeployment extends NodeGroup<SimulatedNode> implements Deployment {
  readonly runtime = 'sim';
  readonly simulation: Simulation;
  readonly entries: readonly NodeId[];
  readonly bystanders: readonly NodeId[];
  readonly links: Parts['links'];
  readonly clocks: Parts['clocks'] = { skew: (node, skew) => asPromise(() => this.member(node).skew(skew)) };
  readonly shutdowns: Parts['shutdowns'] = {
    terminate: (node, graceMs) => this.member(node).terminate(graceMs),
  };
  readonly disks: Parts['disks'];
  readonly power: Parts['power'];
  readonly crashes: Parts['crashes'];
  tracer: SimulatedTracer | undefined;
  readonly #options: SimulatedOptions;
  readonly #site: Site;
  readonly #addresses: SimulatedAddresses;
  readonly #proxies = new Map<NodeId, StatementProxy>();
  readonly #sqlite = new SqliteUse();
  /** Set when a server has died or hung in its turn. */
  #failure: Error | undefined;

  constructor(options: SimulatedOptions, site: Site) {
    super();
    const { simulation } = options;
    const { roles } = options.copy;
    this.#options = options;
    this.#site = site;
    this.simulation = simulation;
    this.links = simulation.links;
    assert(!roles.some(({ spec }) => spec.runs === 'once'), 'the runtime was not prepared');
    this.entries = listClientNodes(roles);
    this.bystanders = listNodes(roles, isBystander);
    const parts = createDiskParts((node) => this.member(node), site.kill);
    this.disks = parts.disks;
    this.power = parts.power;
    this.crashes = parts.crashes;
    this.#addresses = new SimulatedAddresses(roles, simulation.tcp);
    for (const { nodes, spec } of roles)
      for (const id of nodes) if (spec.protocol !== undefined) this.#addProxy(id, spec.protocol);
  }

  get lacks(): Deployment['lacks'] {
    return this.#sqlite.lacks;
  }

  async start(): Promise<void> {
    this.#narrateIfObserved();
    if (tracesRun(this.#options.plan) || this.simulation.world.observer?.statements !== undefined)
      this.tracer = new SimulatedTracer(this.simulation);
    await this.#options.copy.load(this.simulation.harness);
    for (const { server, ...role } of this.#options.copy.roles)
      for (const id of role.nodes) {
        const create = (hooks: ProgramHooks): SimInstance | SimulatedServer =>
          server === undefined ? this.#createInstance(hooks, role) : this.#createServer(hooks, server);
        this.members.set(id, new SimulatedNode(id, this.simulation, this.#site, create));
      }
    await this.simulation.harness.awaitReal(async () => {
      for (const { spec } of this.#options.copy.roles)
        await DATABASES[spec.protocol ?? 'bytes'].loadDriver?.();
      for (const { program } of this.members.values())
        if (program instanceof SimulatedServer) await program.prepare();
    });
    for (const proxy of this.#proxies.values()) await proxy.open();
    await settleAll([...this.members.keys()].map((id) => this.#site.launch(id, () => this.restart(id))));
  }

  /** Syncs the files written during the start, as a real machine would have done long before the test. */
  async settle(): Promise<void> {
    for (const { program } of this.members.values()) if (program instanceof SimInstance) program.disk.flush();
    return Promise.resolve();
  }

  reinstall(node: NodeId, stage: Stage): Promise<void> {
    const role = findRole(this.#options.copy.roles, node);
    assert(role !== undefined, 'each node has a role');
    return asPromise(() => {
      this.member(node).instance.program = this.#createProgram(node, role, stage);
    });
  }

  override async state(node: NodeId): Promise<NodeState> {
    this.#assertValid();
    return super.state(node);
  }

  async restart(node: NodeId): Promise<void> {
    this.#assertValid();
    return asPromise(() => this.member(node).start());
  }

  statements(database: NodeId): Remote<StatementProxy> {
    const proxy = requireNode(this.#proxies, database);
    return (method, ...args) => Promise.resolve(invoke(proxy, [method, ...(args as unknown[])])) as never;
  }

  addresses(node: NodeId): NodeAddresses {
    const reach = this.#addresses.reach(HARNESS, node);
    return { reach, advertised: reach };
  }

  async isListening(node: NodeId): Promise<boolean> {
    const { program } = this.member(node);
    if (program instanceof SimulatedServer) return Promise.resolve(program.isListening);
    const first = this.#addresses.findFirst(node);
    if (first === undefined) return Promise.resolve(program.state === 'running');
    return Promise.resolve(this.simulation.tcp.listeningPorts(node).includes(first.port));
  }

  async hint(node: NodeId): Promise<string | undefined> {
    const openPorts = this.#proxies.has(node) ? [] : this.simulation.tcp.listeningPorts(node);
    const { port } = this.#addresses.findFirst(node) ?? {};
    if (openPorts.length === 0 || port === undefined || openPorts.includes(port)) return undefined;
    const isAppInstance = findRole(this.#options.copy.roles, node)?.spec.runs === 'instance';
    const remedy = isAppInstance ? 'pass it `port`' : 'pass it `listen`, or give the number in `ports`';
    return Promise.resolve(`it listens on port ${openPorts.join(', ')}, and not on ${port}: ${remedy}`);
  }

  async ending(node: NodeId): Promise<string> {
    return Promise.resolve(this.member(node).ending);
  }

  readClock(node: NodeId): number {
    return this.member(node).program.readClock();
  }

  hasFiles(node: NodeId): boolean {
    return this.member(node).instance.disk.wasUsed;
  }

  probe(node: NodeId, name: string, body: JsonObject): JsonObject {
    const member = this.member(node);
    if (name === 'power') return member.lastPowerCut;
    if (member.state() === 'down') throw new Error(`${node} is down`);
    return probeDisk(member, name, body) ?? this.simulation.probe(node, name, body);
  }

  async collect({ disks }: { readonly disks: boolean }): Promise<void> {
    const { directory } = this.#options.plan;
    for (const { id, program } of this.members.values())
      if (disks && program instanceof SimInstance) program.files.copyTo(join(directory, 'nodes', id, 'data'));
    return Promise.resolve();
  }

  async stop(): Promise<void> {
    const programs = [...this.members.values()].map(({ program }) => program);
    this.tracer?.stop();
    this.simulation.world.observer = undefined;
    for (const program of programs) program.kill();
    for (const proxy of this.#proxies.values()) proxy.close();
    await this.simulation.harness.awaitReal(() =>
      settleAll(programs.map(async (program) => program.close())),
    );
    this.#assertValid();
  }

  /** Throws if a program has asked for something that is not simulated, or if a server has failed. */
  #assertValid(): void {
    const error = this.simulation.world.refusal ?? this.#failure;
    if (error !== undefined) throw error;
  }

  #narrateIfObserved(): void {
    const { world, tcp } = this.simulation;
    const isObserved = (world.observer ?? world.journal ?? world.future ?? supervisor) !== undefined;
    if (!isObserved) return;
    const roles = this.#options.copy.roles.flatMap(({ nodes, spec }) =>
      nodes.map((id) => [id, spec] as const),
    );
    const callsFunctions = !this.#options.copy.hasClient;
    const narrator = new Narrator(world, new Map(roles), callsFunctions);
    tcp.tap = narrator;
    for (const [to, proxy] of this.#proxies)
      proxy.follower = {
        mayBreak: narrator.tryDropMessage,
        record: (statement) => world.observer?.statements?.push(Object.assign(statement, { to })),
      };
  }

  #addProxy(to: NodeId, wire: NonNullable<Role['protocol']>): void {
    const address = this.#addresses.findFirst(to);
    assert(address !== undefined, 'a service has a port');
    const seed = `${this.#options.plan.seed}/${to}`;
    this.#proxies.set(to, new StatementProxy(wire, address, this.#addresses.listEntrances(to), seed));
  }

  #createServer(hooks: ProgramHooks, program: ServerProgram): SimulatedServer {
    const { world, tcp } = this.simulation;
    const fail = (error: Error): void => void (this.#failure ??= error);
    const server = new SimulatedServer({ ...hooks, world, program, fail });
    tcp.listen(HARNESS, this.#addresses.findFirst(hooks.id)?.port ?? 0, (end) => server.accept(end));
    return server;
  }

  #createInstance(hooks: ProgramHooks, role: PlacedRole<Role>): SimInstance {
    const directories = findDirectories(role.spec);
    const program = this.#createProgram(hooks.id, role, FIRST_STAGE);
    return new SimInstance({
      ...hooks,
      simulation: this.simulation,
      program,
      data: directories.data,
      opensDatabase: (host, use) => this.#sqlite.add(host, use, directories),
    });
  }

  #createProgram(id: NodeId, role: PlacedRole<Role>, stage: Stage): InstanceProgram {
    const { copy, simulation } = this.#options;
    const peers = listPeers(copy.roles, id, (peer) => this.#addresses.reach(id, peer));
    const placement = {
      ...peers,
      listen: peers.reach,
      ...findDirectories(role.spec),
      rejoins: stage.rejoins,
    };
    const staged = { ...role, spec: atStage(role.spec, stage) };
    return createInstanceProgram(staged, placement, copy.source, () => simulation.world.isSparing);
  }
}
