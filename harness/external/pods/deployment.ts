/**
 * The deployment of an external system in containers: one pod for each node and each bystander, on the run's network.
 * Faults on links select packets by the addresses of two nodes, so they never touch clients or bystanders.
 */
import { join } from 'node:path';
import { forEachEnd, requireNode } from '../../cluster/node-group.ts';
import type { Remote } from '../../platform/agents/agent.ts';
import { bundleScript } from '../../platform/bundle.ts';
import { type Ability, listAbilities } from '../../cluster/abilities.ts';
import {
  linkName,
  type ClusterPlan,
  type Link,
  type Miss,
  type NodeState,
  type Parts,
} from '../../cluster/cluster.ts';
import { EngineRun, type EngineOptions, type Infrastructure } from '../../platform/engine-run.ts';
import { nodeAddress } from '../../platform/docker/network.ts';
import { createVolumeAt } from '../../platform/docker/volumes.ts';
import { RunMarks } from '../../platform/process/marks.ts';
import { allOrAbort, oneAtATime, settleAll, within } from '../../base/settle.ts';
import { UsageError, messageOf } from '../../base/errors.ts';
import type { JsonObject, Json } from '../../base/json.ts';
import { moduleBeside } from '../../base/module-url.ts';
import type { NodeId } from '../../node/program.ts';
import type { AssertionSource } from '../assertions/reader.ts';
import type { AllAddresses, Deployment, Site } from '../deployment.ts';
import type { Stage } from '../launch.ts';
import { Power } from '../power.ts';
import { type PlacedRole, findRole, isBehindBarrier, splitApplication } from '../roles.ts';
import type { StatementProxy } from '../../databases/statements/proxy.ts';
import { type FileCalls, traceContainers } from '../strace/file-calls.ts';
import type { AgentConfig } from './agent/agent-main.ts';
import { locateAssertions } from './assertions.ts';
import { Holder, namesOf } from './holder.ts';
import { lockResources } from './host-ports.ts';
import { ensureUserImage } from './image.ts';
import { launchInOrder, settle, type LaunchOptions } from './launch-order.ts';
import { findDataVolume } from './mounts.ts';
import { Outages } from './outages.ts';
import { Pod, type PodPlan } from './pod.ts';
import { Resources } from './resources/resources.ts';
import type { PodsSpec } from './spec.ts';

/** The abilities that need the detour (detour.ts). */
export const SHAPES: readonly Ability[] = ['delay', 'rate', 'loss', 'duplicate', 'reorder'];
/** The agents' port, unless a pod declares it. It lies above the ports that Linux gives to outgoing connections. */
const AGENT_PORT = 64_777;
const LAUNCH_MS = 60_000;
export const ENGINE_ELSEWHERE =
  'Docker cannot see the disks that splitbrain mounts: run splitbrain directly on the Docker host, outside a ' +
  'container, or use --runtime process';

export interface PodsOptions extends EngineOptions {
  readonly readyTimeoutMs?: number | undefined;
}

export class Pods implements Deployment {
  readonly runtime = 'docker';
  readonly bystanders: readonly NodeId[];
  readonly entries: readonly NodeId[];
  readonly notes: string[] = [];
  readonly #specs: PodsSpec['pods'];
  readonly #roles: readonly PlacedRole[];
  readonly #plan: ClusterPlan;
  readonly #site: Site;
  readonly #run: EngineRun;
  readonly #resources: Resources;
  /** The recent faults, which may explain why a service that depends on their nodes exits. */
  readonly #outages: Outages;
  readonly #launchMs: number;
  readonly #holders = new Map<NodeId, Holder>();
  readonly #holdersWithBarrier = new Map<NodeId, Holder>();
  readonly #upgradeImages = new Map<NodeId, string>();
  readonly #pods = new Map<NodeId, Pod>();
  /** Present if the test has mounted disks on this machine. Removing the marks removes those disks. */
  #loopDiskMarks: RunMarks | undefined;
  /** The ports of the host and the subnet that this test cannot share. */
  readonly #exclusiveResources: readonly string[];
  /** True in a test with link faults, until a packet between two nodes shows that those faults meet traffic. */
  #mayMissTraffic = false;
  #baseImage: string | undefined;
  #releaseExclusiveResources: (() => void) | undefined;

  readonly links: Parts['links'] = {
    cut: (links) => {
      this.#noteLinkOutage('begin', 'cut', links);
      return this.#forEachHolder('to', links, (holder, senders) => holder.cut(senders));
    },
    heal: (links) => {
      this.#noteLinkOutage('end', 'cut', links);
      return this.#forEachHolder('to', links, (holder, senders) => holder.heal(senders));
    },
    shape: (links, shape) => {
      const isHealing = Object.keys(shape).length === 0;
      this.#noteLinkOutage(isHealing ? 'end' : 'begin', 'disturbed', links);
      return this.#forEachHolder('from', links, (holder, peers) => holder.agent.call('shape', peers, shape));
    },
    reset: (links) => {
      this.#noteLinkOutage('begin', 'reset', links);
      this.#noteLinkOutage('end', 'reset', links);
      return this.#forEachHolder('from', links, (holder, peers) => holder.reset(peers));
    },
  };

  readonly disks: Parts['disks'];
  readonly fileCalls: FileCalls;
  readonly power: Power;
  readonly clocks: Parts['clocks'];
  readonly processors: Parts['processors'];
  readonly memory: Parts['memory'] = {
    exhaust: (node) => {
      this.#outages.begin('down', node);
      return this.#pod(node).program.dieOf(() => this.#resources.exhaustMemory(node));
    },
  };

  readonly shutdowns: Parts['shutdowns'] = {
    terminate: (node, graceMs) => {
      this.#outages.begin('down', node);
      return this.#pod(node).program.terminate(graceMs);
    },
  };

  constructor({ pods, entries, roles = [] }: PodsSpec, plan: ClusterPlan, site: Site, options: PodsOptions) {
    this.#specs = pods;
    this.#roles = roles;
    this.#outages = new Outages(pods);
    this.#plan = plan;
    this.#site = site;
    this.#run = new EngineRun(plan, options);
    this.#launchMs = options.readyTimeoutMs ?? LAUNCH_MS;
    this.#exclusiveResources = [
      ...(pods.at(0)?.hostPorts ?? []).flatMap(({ isNeeded, outer }) => (isNeeded ? `port ${outer}` : [])),
      ...(options.subnet === undefined ? [] : [`subnet ${options.subnet.cidr}`]),
    ];
    this.bystanders = pods.map(({ id }) => id).filter((id) => !plan.nodes.includes(id));
    this.entries = entries ?? plan.nodes;
    const { engine, id: runId } = this.#run;
    const nodes = pods.filter(({ id }) => plan.nodes.includes(id));
    this.#resources = new Resources({
      engine,
      runId,
      needs: plan.abilities,
      pods: new Map(
        nodes.map((pod) => [pod.id, { volume: findDataVolume(pod, runId), diskMiB: pod.diskMiB }]),
      ),
      container: (node) => this.#pod(node).program.container,
      state: (node) => this.state(node),
    });
    this.fileCalls = traceContainers({ engine, runId, image: () => this.#baseImage }, (node) => ({
      container: this.#pod(node).program.container.id,
      data: this.#pod(node).plan.spec.data,
    }));
    const breakDisk = this.#resources.breakDisk.bind(this.#resources);
    this.power = new Power({ ...this.#resources.disks.faults, break: breakDisk }, site, this.fileCalls);
    this.disks = this.power.disks;
    this.clocks = this.#resources.clocks;
    this.processors = this.#resources.processors;
  }

  get lacks(): Deployment['lacks'] {
    return this.#run.lacks;
  }

  get isExclusive(): boolean {
    return this.#exclusiveResources.length > 0;
  }

  async start(): Promise<void> {
    const { progress } = this.#plan;
    const { stopped } = this.#site;
    const { engine } = this.#run;
    const images = new Map<NodeId, string>();
    await allOrAbort(this.#specs, stopped, async ({ id, image, upgradeImage }, signal) => {
      if (upgradeImage !== undefined && this.#plan.abilities?.has('upgrade') === true)
        this.#upgradeImages.set(id, await ensureUserImage(engine, upgradeImage, { progress, signal }));
      images.set(id, await ensureUserImage(engine, image, { progress, signal }));
    });
    this.#releaseExclusiveResources = await lockResources(this.#exclusiveResources, {
      progress,
      signal: stopped,
    });
    const infra = await this.#run.prepare(stopped);
    this.#baseImage = infra.image;
    progress(`containers for each node on network ${infra.network.cidr}`);
    const cutsPower = this.#plan.abilities?.has('power') === true;
    if (cutsPower) await this.#startOnLoopDisks(infra);
    else await this.#resources.start(infra.image);
    await this.#makePods(infra, images);
    await this.#startStatementProxies();
    await this.#closePortsOfBarrier();
    await this.#startCountingTraffic();
    await launchInOrder([...images.keys()], (id) => this.#pod(id), this.#launchOptions);
    // A power cut first holds back the node's syncs with strace, which can start while the nodes get ready.
    if (cutsPower) await Promise.all(this.#plan.nodes.map((node) => this.fileCalls.prepare(node)));
  }

  async settle(): Promise<void> {
    this.notes.push(...(await settle([...this.#pods.values()], this.#launchOptions)));
    await this.power.flush();
  }

  async reportRefusals(): Promise<void> {
    await settleAll(
      [...this.#holdersWithBarrier].map(async ([node, holder]) => {
        for (const port of await holder.listRefusedPorts()) this.#site.findBarrier()?.refusePort(node, port);
      }),
    );
  }

  /**
   * Reports a link fault that met no traffic because the nodes talk through something else, such as a bystander. If
   * they send nothing at all, they are independent, and the fault counts.
   */
  async findLinkMiss(): Promise<Miss | undefined> {
    if (!this.#mayMissTraffic) return undefined;
    const { nodes } = this.#plan;
    const traffic = await Promise.all(nodes.map((node) => this.#holder(node).readTraffic()));
    if (traffic.some(({ toPeers }) => toPeers)) this.#mayMissTraffic = false;
    const caller = nodes.find((_, index) => traffic[index].elsewhere);
    if (!this.#mayMissTraffic || caller === undefined) return undefined;
    return {
      why:
        `no node sent a packet to another, and ${caller} connected to something that is not a node, so the fault ` +
        'met no traffic; make the service through which the nodes talk a node too',
    };
  }

  hasFiles(node: NodeId): Promise<boolean> {
    return this.#resources.disks.of(node)('hasFiles');
  }

  statements(database: NodeId): Remote<StatementProxy> {
    const { agent } = this.#holder(database);
    return (method, ...args) => agent.call('statements', method, ...(args as unknown[])) as never;
  }

  addresses(node: NodeId): AllAddresses {
    return this.#holder(node).addresses;
  }

  state(node: NodeId): Promise<NodeState> {
    return this.#pod(node).program.state();
  }

  kill(node: NodeId): Promise<void> {
    this.#outages.begin('down', node);
    return this.#pod(node).program.kill();
  }

  async restart(node: NodeId): Promise<void> {
    this.#outages.end('down', node);
    await this.power.inTurn(node, () => this.#pod(node).program.start());
    await this.fileCalls.restarted(node);
  }

  /** A container cannot change its image or arguments, so the pod gets a new one. The holder and the volume stay. */
  async reinstall(node: NodeId, stage: Stage): Promise<void> {
    const { plan } = this.#pod(node);
    const ips = new Map([...this.#holders].map(([id, { ip }]) => [id, ip]));
    const nextPlan = {
      ...plan,
      inside: plan.spec.container(ips, stage),
      image: (stage.isUpgraded ? this.#upgradeImages.get(node) : undefined) ?? plan.image,
      generation: (plan.generation ?? 0) + 1,
    };
    // Probes may still be asking about the old container, so it is only removed with the run.
    await this.power.inTurn(node, async () => {
      this.#pods.set(node, await Pod.make(nextPlan, new Set()));
    });
  }

  pause(node: NodeId): Promise<void> {
    this.#outages.begin('paused', node);
    return this.#pod(node).program.pause();
  }

  resume(node: NodeId): Promise<void> {
    this.#outages.end('paused', node);
    return this.#pod(node).program.resume();
  }

  ending(node: NodeId): Promise<string> {
    return this.#pod(node).program.ending();
  }

  async hasSucceeded(node: NodeId): Promise<boolean> {
    return (await this.#pod(node).program.container.inspect()).ExitCode === 0;
  }

  isListening(node: NodeId): Promise<boolean> {
    return this.#pod(node).isListening();
  }

  hint(node: NodeId): Promise<string | undefined> {
    return this.#pod(node).hint();
  }

  probe(node: NodeId, name: string, body: JsonObject, timeoutMs: number): Json | Promise<Json> {
    if (name === 'power') return this.power.probe(node);
    if (name === 'ping' || name === 'heard' || name === 'connections')
      return within(timeoutMs, this.#holder(node).agent.call(name, body as never));
    return within(timeoutMs, this.#resources.probe(node, name, body));
  }

  async collect({ disks, except = [] }: Parameters<Deployment['collect']>[0]): Promise<void> {
    if (!disks) return;
    const { directory } = this.#plan;
    const wanted = [...this.#pods].filter(([id]) => !except.includes(id));
    await settleAll(wanted.map(([id, pod]) => pod.collectData(join(directory, 'nodes', id, 'data'))));
  }

  async stop(): Promise<void> {
    this.#holdersWithBarrier.clear();
    for (const holder of this.#holders.values()) holder.close();
    await this.power.idle();
    await this.#run.remove().finally(() => {
      this.#releaseExclusiveResources?.();
      this.#loopDiskMarks?.remove();
    });
  }

  #pod(id: NodeId): Pod {
    return requireNode(this.#pods, id);
  }

  #holder(id: NodeId): Holder {
    return requireNode(this.#holders, id);
  }

  get #launchOptions(): LaunchOptions {
    const { stopped, launch, explain } = this.#site;
    return { timeoutMs: this.#launchMs, progress: this.#plan.progress, stopped, launch, explain };
  }

  #noteLinkOutage(change: 'begin' | 'end', fault: string, links: readonly Link[]): void {
    for (const link of links)
      for (const node of [link.from, link.to]) this.#outages[change](`${linkName(link)} ${fault}`, node);
  }

  async #startOnLoopDisks({ engine, runId, image }: Infrastructure): Promise<void> {
    const { disks } = this.#resources;
    this.#loopDiskMarks = new RunMarks(runId);
    for (const spec of this.#specs.filter(({ id }) => this.#plan.nodes.includes(id))) {
      const volume = findDataVolume(spec, runId);
      if (volume === undefined)
        throw new UsageError(`the power fault needs a volume for the data of ${spec.id}`);
      const path = this.power.mount(spec.id, this.#loopDiskMarks, disks.sizeMiB(spec.id) ?? spec.diskMiB);
      await createVolumeAt(engine, volume, path);
    }
    try {
      await this.#resources.start(image);
      await disks.mount();
    } catch (error) {
      // The path exists only inside our mount, so an engine in a virtual machine or another namespace misses it.
      if (!/failed to mount local volume/.test(messageOf(error))) throw error;
      const message = `the power fault cannot be injected, because ${ENGINE_ELSEWHERE}`;
      throw new UsageError(message, { cause: error });
    }
  }

  async #makePods(infra: Infrastructure, images: ReadonlyMap<NodeId, string>): Promise<void> {
    const { nodes, abilities } = this.#plan;
    const ips = new Map(this.#specs.map(({ id }, position) => [id, nodeAddress(infra.network, position)]));
    const hosts = this.#specs.flatMap((spec) =>
      namesOf(spec).map((name) => `${name}:${requireNode(ips, spec.id)}`),
    );
    const mayShapeLinks = abilities === undefined || SHAPES.some((ability) => abilities.has(ability));
    const script = await bundleScript(moduleBeside(import.meta.url, './agent/agent-main'));
    // Two containers that fill the same volume at once would conflict.
    const enqueue = oneAtATime();
    const filledVolumes = new Set<string>();
    await allOrAbort(this.#specs, this.#site.stopped, async (spec, signal) => {
      const { id } = spec;
      const isNode = nodes.includes(id);
      const inside = spec.container(ips);
      const ip = requireNode(ips, id);
      const holder = await Holder.start({ infra, pod: spec, ip, hosts, hasDetour: isNode && mayShapeLinks });
      this.#holders.set(id, holder);
      const plan = this.#planPod({ infra, spec, inside, holder, image: requireNode(images, id) });
      const made = enqueue(async () => {
        signal.throwIfAborted();
        this.#pods.set(id, await Pod.make(plan, filledVolumes));
      });
      // A mock is not a node, but its statement proxy runs in an agent too.
      const hasAgent = isNode || findRole(this.#roles, id)?.spec.protocol !== undefined;
      const agentStarted = hasAgent ? [holder.startAgent(script, this.#createAgentConfig(id, ips))] : [];
      await settleAll([made, ...agentStarted]);
    });
  }

  /** Adds how the pod's program is watched, and which of its exits are not crashes. */
  #planPod(base: Pick<PodPlan, 'infra' | 'spec' | 'inside' | 'holder' | 'image'>): PodPlan {
    const { spec, holder } = base;
    const { id } = spec;
    const { stopped, log } = this.#site;
    const isNode = this.#plan.nodes.includes(id);
    const takeAssertions: AssertionSource = (hasExited) => holder.agent.call('takeAssertions', hasExited);
    return {
      ...base,
      stopped,
      log: log(id),
      additions: this.#resources.additions(id),
      assertions: isNode ? { source: takeAssertions, isPolled: true } : undefined,
      mayComplete: !isNode && (spec.isJob === true || spec.ports.size === 0),
      ifCompleted: spec.ifCompleted,
      causeOfRestart: () => this.#outages.causeFor(id, log(id).tellingLine),
      causeOfExit: () => this.#resources.causeOfExit(id),
    };
  }

  async #startStatementProxies(): Promise<void> {
    const { callers = [], services = [] } = splitApplication(this.#roles) ?? {};
    const peers = callers.map((node) => this.#holder(node).ip);
    // The proxy takes the next free port below the agent's.
    const port = this.#findFreePort(this.#findFreePort(AGENT_PORT) - 1);
    for (const node of services) {
      const wire = findRole(this.#roles, node)?.spec.protocol ?? 'bytes';
      await this.#holder(node).proxyStatements(wire, peers, port);
    }
  }

  async #closePortsOfBarrier(): Promise<void> {
    const ports = this.#site.findBarrier()?.closedPorts;
    if (ports === undefined) return;
    const holders = [...this.#holders].filter(([id]) =>
      isBehindBarrier(findRole(this.#roles, id)?.spec ?? {}),
    );
    await settleAll(
      holders.map(async ([id, holder]) => {
        await holder.closePorts(ports);
        this.#holdersWithBarrier.set(id, holder);
      }),
    );
  }

  async #startCountingTraffic(): Promise<void> {
    const { nodes, abilities } = this.#plan;
    this.#mayMissTraffic = listAbilities('link').some((ability) => abilities?.has(ability));
    if (!this.#mayMissTraffic) return;
    const holders = nodes.map((node) => this.#holder(node));
    const ips = holders.map(({ ip }) => ip);
    await settleAll(holders.map((holder) => holder.countTraffic(ips, this.#findFreePort(AGENT_PORT))));
  }

  #findFreePort(port: number): number {
    const isTaken = this.#specs.some(({ ports }) => [...ports.values()].includes(port));
    return isTaken ? this.#findFreePort(port - 1) : port;
  }

  #createAgentConfig(id: NodeId, ips: ReadonlyMap<NodeId, string>): AgentConfig {
    const { nodes, seed } = this.#plan;
    const port = this.#findFreePort(AGENT_PORT);
    const peers = Object.fromEntries([...ips].filter(([peer]) => peer !== id && nodes.includes(peer)));
    return { ip: requireNode(ips, id), peers, port, seed: `${seed}/${id}`, assertions: locateAssertions(id) };
  }

  /** Runs work on the holder at one end of each link, and passes it the addresses of the other ends. */
  #forEachHolder(
    end: keyof Link,
    links: readonly Link[],
    work: (holder: Holder, others: readonly string[]) => Promise<void>,
  ): Promise<void> {
    const toIp = (node: NodeId): string => this.#holder(node).ip;
    return forEachEnd(end, links, (node, peers) => work(this.#holder(node), peers.map(toIp)));
  }
}
