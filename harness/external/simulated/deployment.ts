/**
 * An application in the simulator. Its instances run in this thread, and its databases are real servers that take turns
 * (servers/). The layout is that of local processes: each instance reaches a database through its own port of the
 * statement proxy. Those ports lie at the database's node, so the faults of links apply in front of the proxy.
 */
import assert from 'node:assert';
import { join } from 'node:path';
import type { JsonObject } from '../../base/json.ts';
import { asPromise, settleAll } from '../../base/settle.ts';
import type { Addresses, NodeAddresses } from '../../cluster/access.ts';
import { type ClusterPlan, type NodeState, type Parts, linkName } from '../../cluster/cluster.ts';
import { NodeGroup, requireNode } from '../../cluster/node-group.ts';
import { LOOPBACK } from '../../cluster/ports.ts';
import { type Remote, invoke } from '../../platform/agents/agent.ts';
import type { NodeId } from '../../node/program.ts';
import { SimInstance } from '../../simulator/application/instance.ts';
import type { Simulation } from '../../simulator/application/simulation.ts';
import { HARNESS } from '../../simulator/application/tcp.ts';
import { supervisor } from '../../simulator/guard/supervisor.ts';
import { loadDriver } from '../app/queries.ts';
import type { Deployment, Site } from '../deployment.ts';
import { portNames } from '../launch.ts';
import { tracesRun } from '../origins/tracer.ts';
import {
  type PlacedRole,
  isBystander,
  listClientNodes,
  listNodes,
  listPeers,
  splitApplication,
} from '../roles.ts';
import { StatementProxy } from '../statements/proxy.ts';
import type { Role, ServerProgram } from '../system.ts';
import { Narrator } from './narration/narrator.ts';
import { SimulatedTracer } from './narration/tracer.ts';
import { type ProgramHooks, SimulatedNode } from './node.ts';
import { DIRECTORIES, createInstanceProgram } from './program.ts';
import { SimulatedServer } from './servers/server.ts';
import type { TargetCopy } from './target-copy.ts';

interface SimulatedOptions {
  readonly simulation: Simulation;
  readonly copy: TargetCopy;
  readonly plan: ClusterPlan;
}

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
  tracer: SimulatedTracer | undefined;
  readonly #options: SimulatedOptions;
  readonly #site: Site;
  readonly #ports = new Map<NodeId, { readonly name: string; readonly port: number }>();
  /** The addresses of the ports after the first. */
  readonly #further = new Map<NodeId, Addresses>();
  /** The ports of the statement proxies, by link. */
  readonly #entrances = new Map<string, number>();
  readonly #proxies = new Map<NodeId, StatementProxy>();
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
    for (const { nodes, spec, server } of roles)
      for (const id of nodes) {
        // Only the proxy and the harness's own queries dial a server, and no link lies in between.
        const port = simulation.tcp.declare(server === undefined ? id : HARNESS);
        this.#ports.set(id, { name: portNames(spec)[0], port });
        if (spec.protocol !== undefined) this.#addProxy(id, spec.protocol, port);
      }
    // These come last, because the histories of stored runs have the numbers of the others.
    for (const { nodes, spec } of roles)
      for (const id of nodes) {
        const names = portNames(spec).slice(1);
        this.#further.set(
          id,
          Object.fromEntries(names.map((name) => [name, `${LOOPBACK}:${simulation.tcp.declare(id)}`])),
        );
      }
  }

  async start(): Promise<void> {
    this.#narrateIfFollowed();
    if (tracesRun(this.#options.plan) || this.simulation.world.observer?.statements !== undefined)
      this.tracer = new SimulatedTracer(this.simulation);
    await this.#options.copy.load(this.simulation.harness);
    for (const { server, ...role } of this.#options.copy.roles)
      for (const id of role.nodes) {
        const create = (hooks: ProgramHooks): SimInstance | SimulatedServer =>
          server === undefined ? this.#createInstance(hooks, role) : this.#createServer(hooks, server);
        this.members.set(id, new SimulatedNode(id, this.simulation, this.#site.log(id), create));
      }
    await this.simulation.harness.awaitReal(async () => {
      for (const { spec } of this.#options.copy.roles) await loadDriver(spec.protocol);
      for (const { program } of this.members.values())
        if (program instanceof SimulatedServer) await program.prepare();
    });
    for (const proxy of this.#proxies.values()) await proxy.open();
    await settleAll([...this.members.keys()].map((id) => this.#site.launch(id, () => this.restart(id))));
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
    const reach = this.#reach(HARNESS, node);
    return { reach, advertised: reach };
  }

  async isListening(node: NodeId): Promise<boolean> {
    const { program } = this.member(node);
    if (program instanceof SimulatedServer) return Promise.resolve(program.isListening);
    const { port } = requireNode(this.#ports, node);
    return Promise.resolve(this.simulation.tcp.listeningPorts(node).includes(port));
  }

  async hint(node: NodeId): Promise<string | undefined> {
    const found = this.#proxies.has(node) ? [] : this.simulation.tcp.listeningPorts(node);
    const { port } = requireNode(this.#ports, node);
    if (found.length === 0 || found.includes(port)) return undefined;
    return Promise.resolve(`it listens on port ${found.join(', ')}, and not on ${port}: pass it \`port\``);
  }

  async ending(node: NodeId): Promise<string> {
    return Promise.resolve(this.member(node).ending);
  }

  readClock(node: NodeId): number {
    return this.member(node).program.readClock();
  }

  probe(node: NodeId, name: string, body: JsonObject): JsonObject {
    if (this.member(node).state() === 'down') throw new Error(`${node} is down`);
    return this.simulation.probe(node, name, body);
  }

  async collect({ disks }: { readonly disks: boolean }): Promise<void> {
    const { directory } = this.#options.plan;
    for (const { id, program } of this.members.values())
      if (disks && program instanceof SimInstance) program.disk.copyTo(join(directory, 'nodes', id, 'data'));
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

  #narrateIfFollowed(): void {
    const { world, tcp } = this.simulation;
    if ((world.observer ?? world.journal ?? world.future ?? supervisor) === undefined) return;
    const roles = this.#options.copy.roles.flatMap(({ nodes, spec }) =>
      nodes.map((id) => [id, spec] as const),
    );
    const narrator = new Narrator(world, new Map(roles), !this.#options.copy.hasClient);
    tcp.tap = narrator;
    for (const [to, proxy] of this.#proxies)
      proxy.follower = {
        mayBreak: narrator.mayBreak,
        record: (statement) => world.observer?.statements?.push(Object.assign(statement, { to })),
      };
  }

  #addProxy(to: NodeId, wire: NonNullable<Role['protocol']>, port: number): void {
    const { callers = [] } = splitApplication(this.#options.copy.roles) ?? {};
    const entrances = callers.map((from) => {
      const entrance = this.simulation.tcp.declare(to);
      this.#entrances.set(linkName({ from, to }), entrance);
      return { host: LOOPBACK, port: entrance, identify: () => from };
    });
    const seed = `${this.#options.plan.seed}/${to}`;
    this.#proxies.set(to, new StatementProxy(wire, { host: LOOPBACK, port }, entrances, seed));
  }

  #createServer(hooks: ProgramHooks, program: ServerProgram): SimulatedServer {
    const { world, tcp } = this.simulation;
    const fail = (error: Error): void => void (this.#failure ??= error);
    const server = new SimulatedServer({ ...hooks, world, program, fail });
    tcp.listen(HARNESS, requireNode(this.#ports, hooks.id).port, (end) => server.accept(end));
    return server;
  }

  #createInstance(hooks: ProgramHooks, role: PlacedRole<Role>): SimInstance {
    const { copy, simulation } = this.#options;
    const peers = listPeers(copy.roles, hooks.id, (peer) => this.#reach(hooks.id, peer));
    const placement = { ...peers, listen: peers.reach, ...DIRECTORIES };
    const program = createInstanceProgram(role, placement, copy.source, () => simulation.world.isSparing);
    return new SimInstance({ ...hooks, simulation, program });
  }

  #reach(from: NodeId, to: NodeId): Addresses {
    const { name, port } = requireNode(this.#ports, to);
    return {
      [name]: `${LOOPBACK}:${this.#entrances.get(linkName({ from, to })) ?? port}`,
      ...this.#further.get(to),
    };
  }
}
