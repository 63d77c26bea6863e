/**
 * The holder of a pod: a container from our base image that owns the pod's network, its published ports, its host name
 * and its host entries. No fault affects the holder. So its rules and its agent outlast every kill and pause of the
 * user's container, which needs no tool and no capability of its own.
 */
import type Docker from 'dockerode';
import { Agent } from '../../platform/agents/agent.ts';
import { parseConnections, endConnections } from '../../platform/docker/connections.ts';
import { Container } from '../../platform/docker/container.ts';
import type { Infrastructure } from '../../platform/engine-run.ts';
import { labelsFor } from '../../platform/docker/labels.ts';
import { AGENT_PATH, CAPABILITIES, DATA_DIRECTORY } from '../../platform/docker/layout.ts';
import { findConflictingPort, onFreePorts } from '../../platform/docker/reach.ts';
import { RESTORE } from '../../platform/docker/rules.ts';
import { Shell } from '../../platform/docker/shell.ts';
import { volumeMount } from '../../platform/docker/volumes.ts';
import { oneAtATime } from '../../base/settle.ts';
import { HarnessError, UsageError, messageOf } from '../../base/errors.ts';
import type { NodeAddresses } from '../../cluster/access.ts';
import type { Wire } from '../../databases/wire.ts';
import type { AllAddresses } from '../deployment.ts';
import type { AgentConfig, PodAgent } from './agent/agent-main.ts';
import { DETOUR_CONFIG, TUN_PATH, UNTRACK_DETOUR } from './agent/detour.ts';
import { closeToDrivers, portIsTaken, createRedirectScript, findTakenPorts } from './host-ports.ts';
import { mountAssertions } from './assertions.ts';
import { findDataVolume } from './mounts.ts';
import type { HostPort, PodSpec } from './spec.ts';

const CUT_CHAIN = 'SPLITBRAIN';
const TRAFFIC_CHAIN = 'SPLITBRAIN-TRAFFIC';
const BARRIER_CHAIN = 'SPLITBRAIN-BARRIER';

export interface HolderPlan {
  readonly infra: Infrastructure;
  readonly pod: PodSpec;
  readonly ip: string;
  /** `name:address` for all pods. */
  readonly hosts: readonly string[];
  /** Whether the test may disturb the packets of this pod. */
  readonly hasDetour: boolean;
}

/** The port on the engine's machine for each port of the pod. */
type Bindings = ReadonlyMap<number, number>;

export function namesOf({ id, hostname = id, aliases = [] }: PodSpec): string[] {
  return [...new Set([hostname, id, ...aliases])];
}

const listHostPorts = ({ id, hostPorts = [] }: PodSpec): HostPort[] =>
  hostPorts.filter(({ pod }) => pod === id);

/** `host:port` for each named port. */
export function addressesAt(
  host: string,
  ports: PodSpec['ports'],
  bindings?: Bindings,
): NodeAddresses['reach'] {
  return Object.fromEntries(
    [...ports].map(([name, port]) => [name, `${host}:${bindings?.get(port) ?? port}`]),
  );
}

export class Holder {
  readonly container: Container;
  readonly ip: string;
  readonly addresses: AllAddresses;
  readonly #plan: HolderPlan;
  readonly #serially = oneAtATime();
  readonly #blockedSenders = new Set<string>();
  #hasCutChain = false;
  #shell: Shell | undefined;
  #agent: Agent<PodAgent> | undefined;
  #reopenPorts: (() => void) | undefined;

  static async start(plan: HolderPlan): Promise<Holder> {
    const { pod, infra, hosts } = plan;
    const { hostPorts = [], extraHosts = [] } = pod;
    const taken = new Set(await findTakenPorts(listHostPorts(pod)));
    const holder = await Holder.#publish(plan, taken);
    const script = createRedirectScript(hostPorts, infra.network.gateway, [...extraHosts, ...hosts]);
    if (script !== undefined) await holder.#run(script);
    holder.#reopenPorts = closeToDrivers([...taken]);
    return holder;
  }

  /** @param taken the ports of the host that other programs use. A conflict adds to this set. */
  static #publish(plan: HolderPlan, taken: Set<HostPort>): Promise<Holder> {
    const { pod, infra } = plan;
    const ports = [...new Set(pod.ports.values())];
    // A randomly picked port must not be one that the compose file publishes.
    const pickPort = async (): Promise<number> => {
      const port = await infra.published.pickPort();
      return pod.hostPorts?.some(({ outer }) => outer === port) === true ? pickPort() : port;
    };
    return onFreePorts(`Node ${pod.id}`, { ...infra.published, pickPort }, ports.length, async (free) => {
      const bindings = new Map(ports.map((port, index) => [port, free[index]]));
      const advertisedPorts = listHostPorts(pod).filter((port) => port.isAdvertised && !taken.has(port));
      const options = describeHolder(plan, bindings, advertisedPorts);
      const container = await Container.make(infra.engine, `the pod of ${pod.id}`, options);
      try {
        await container.start();
      } catch (error) {
        await container.remove();
        const conflicting = advertisedPorts.find(({ outer }) => outer === findConflictingPort(error));
        if (conflicting !== undefined) {
          if (conflicting.isNeeded) throw portIsTaken(conflicting);
          // Another test of this compose file came first, and may hold each optional port. The retry leaves them out.
          for (const port of advertisedPorts) if (!port.isNeeded) taken.add(port);
        }
        if (!messageOf(error).includes(TUN_PATH)) throw error;
        throw new UsageError(
          `the faults slow-link and packets need ${TUN_PATH} on the Docker host; run \`modprobe tun\` there, or ` +
            'remove these faults from --nemesis',
          { cause: error },
        );
      }
      return new Holder(plan, container, bindings, advertisedPorts);
    });
  }

  private constructor(
    plan: HolderPlan,
    container: Container,
    bindings: Bindings,
    advertisedPorts: readonly HostPort[],
  ) {
    const { pod, ip, infra } = plan;
    this.#plan = plan;
    this.container = container;
    this.ip = ip;
    this.addresses = {
      reach: addressesAt(infra.published.reachedAt, pod.ports, bindings),
      advertised: addressesAt(ip, pod.ports),
      published: advertisedPorts.map(
        ({ outer, loopback = infra.published.reachedAt }) => `${loopback}:${outer}`,
      ),
    };
  }

  /** @param script agent-main.ts, bundled */
  async startAgent(script: string, config: AgentConfig): Promise<void> {
    await this.container.putFiles(new Map([[AGENT_PATH, script]]));
    this.#agent = new Agent(await this.container.spawn(['node', AGENT_PATH, JSON.stringify(config)]));
    // The shell is opened now, so that the first fault need not wait for it.
    await Promise.all([this.agent.call('open', config.port), this.#run(':')]);
  }

  /**
   * Leads the connections of these peers to the pod's first port through a statement proxy in the agent, which listens
   * on `port`. The peers dial the database's own address, so faults of their links apply as before.
   */
  async proxyStatements(wire: Wire, peers: readonly string[], port: number): Promise<void> {
    const databasePort = this.#plan.pod.ports.values().next().value;
    if (databasePort === undefined)
      throw new UsageError(`system.protocols: ${this.#plan.pod.id} has no port; list its port under expose`);
    await this.agent.call('proxyStatements', wire, databasePort, port);
    const redirect = `-p tcp --dport ${databasePort} -j REDIRECT --to-ports ${port}`;
    const rules = peers.map((ip) => `iptables -w 5 -t nat -A PREROUTING -s ${ip} ${redirect}`);
    await this.#run([UNTRACK_DETOUR, ...rules].join(' && '));
  }

  /** Refuses the pod's connections to these ports, unless they stay in the run's network. */
  async closePorts(ports: readonly number[]): Promise<void> {
    const rules = [
      `-A OUTPUT ! -o lo ! -d ${this.#plan.infra.network.cidr} -p tcp --syn -j ${BARRIER_CHAIN}`,
      // This address is the host's.
      `-A OUTPUT -d ${this.#plan.infra.network.gateway} -p tcp --syn -j ${BARRIER_CHAIN}`,
      ...ports.map((port) => `-A ${BARRIER_CHAIN} -p tcp --dport ${port} -j REJECT --reject-with tcp-reset`),
    ];
    await this.#replaceChain(BARRIER_CHAIN, rules);
  }

  /** The closed ports that the pod has dialled, by the counters of their rules. */
  async listRefusedPorts(): Promise<number[]> {
    const lines = await this.#run(`iptables -w 5 -vxnL ${BARRIER_CHAIN}`);
    return lines.flatMap((line) => /^\s*[1-9].* dpt:(\d+)/.exec(line)?.[1] ?? []).map(Number);
  }

  /** Counts the program's packets to these peers, and the connections that it opens to anything else. */
  async countTraffic(peers: readonly string[], agentPort: number): Promise<void> {
    const rules = [
      ...['tcp', 'udp'].map((protocol) => `-p ${protocol} -m multiport --ports ${agentPort} -j RETURN`),
      ...peers.map((ip) => `-d ${ip} ! -p icmp -j RETURN`),
      '-p tcp --syn -j RETURN',
    ].map((rule) => `-A ${TRAFFIC_CHAIN} ${rule}`);
    await this.#replaceChain(TRAFFIC_CHAIN, [`-I OUTPUT ! -o lo -j ${TRAFFIC_CHAIN}`, ...rules]);
  }

  /** Where the program has sent something, by the counters of `countTraffic`. */
  async readTraffic(): Promise<{ toPeers: boolean; elsewhere: boolean }> {
    const lines = await this.#run(`iptables -w 5 -vxnL ${TRAFFIC_CHAIN}`);
    // A line begins with its packet count. The `multiport` rules count the agent's traffic, and `flags:` marks the rule
    // for `--syn`.
    const used = lines.filter((line) => /^\s*[1-9]/.test(line) && !line.includes('multiport'));
    const isElsewhere = (line: string): boolean => line.includes('flags:');
    return { toPeers: !used.every(isElsewhere), elsewhere: used.some(isElsewhere) };
  }

  get agent(): Agent<PodAgent> {
    if (this.#agent === undefined)
      throw new HarnessError(`${this.#plan.pod.id} is not a node of this cluster.`);
    return this.#agent;
  }

  /**
   * Drops all packets from these addresses. The rule is at the receiver, because one at the sender would make `send`
   * fail.
   */
  cut(senders: readonly string[]): Promise<void> {
    for (const ip of senders) this.#blockedSenders.add(ip);
    return this.#applyCuts();
  }

  heal(senders: readonly string[]): Promise<void> {
    for (const ip of senders) this.#blockedSenders.delete(ip);
    return this.#applyCuts();
  }

  /** Breaks all connections with these peers, whichever end opened them, since each carries both directions. */
  reset(peers: readonly string[]): Promise<void> {
    return endConnections(this.#plan.pod.id, peers, 'any', (script) => this.#run(script));
  }

  /** The addresses on which a program of the pod listens at this TCP port. */
  async listeners(port: number): Promise<string[]> {
    const lines = await this.#run(`ss -Htn state listening 'sport = :${port}'`);
    return parseConnections(lines).map(({ here }) => here.ip);
  }

  close(): void {
    this.#reopenPorts?.();
    this.#shell?.close();
    this.#agent?.close();
  }

  async #applyCuts(): Promise<void> {
    const drops = [...this.#blockedSenders].map((ip) => `-A ${CUT_CHAIN} -s ${ip} -j DROP`);
    const jump = this.#hasCutChain ? [] : [`-I INPUT -j ${CUT_CHAIN}`];
    await this.#replaceChain(CUT_CHAIN, [...jump, ...drops]);
    this.#hasCutChain = true;
  }

  /** Replaces all rules of the chain at once, and leaves other chains alone. */
  #replaceChain(chain: string, rules: readonly string[]): Promise<unknown> {
    const lines = [`${RESTORE} <<'END'`, '*filter', `:${chain} - [0:0]`, ...rules, 'COMMIT', 'END'];
    return this.#run(lines.join('\n'));
  }

  #run(script: string): Promise<string[]> {
    const { pod } = this.#plan;
    return this.#serially(async () => {
      if (this.#shell === undefined || this.#shell.ended)
        this.#shell = new Shell(await this.container.spawn(['sh']));
      const { exitCode, output } = await this.#shell.run(script);
      if (exitCode !== 0) throw new HarnessError(`A command on the network of ${pod.id} failed: ${output}`);
      return output.split('\n').filter((line) => line !== '');
    });
  }
}

function describeHolder(
  plan: HolderPlan,
  bindings: Bindings,
  advertisedPorts: readonly HostPort[],
): Docker.ContainerCreateOptions {
  const { pod, ip, hosts, hasDetour } = plan;
  const { runId, image, network, published } = plan.infra;
  const volume = findDataVolume(pod, runId);
  // The holder packs the data after the test (collect.ts).
  const data = volume === undefined ? [] : [{ ...volumeMount(volume, DATA_DIRECTORY), ReadOnly: true }];
  const mappings = [
    ...[...bindings].map(([inner, outer]) => ({ inner, outer, loopback: undefined })),
    ...advertisedPorts,
  ];
  const portBindings: Record<string, Docker.PortBinding[]> = {};
  for (const { inner, outer, loopback } of mappings)
    (portBindings[`${inner}/tcp`] ??= []).push({
      HostIp: loopback ?? published.boundTo,
      HostPort: String(outer),
    });
  return {
    name: `splitbrain-${runId}.pod-${pod.id}`,
    Image: image,
    Cmd: ['sleep', 'infinity'],
    Hostname: pod.hostname ?? pod.id,
    Labels: labelsFor(runId, pod.id),
    ExposedPorts: Object.fromEntries(Object.keys(portBindings).map((port) => [port, {}])),
    // The aliases serve programs that query DNS directly and skip /etc/hosts.
    NetworkingConfig: {
      EndpointsConfig: { [network.name]: { IPAMConfig: { IPv4Address: ip }, Aliases: namesOf(pod) } },
    },
    HostConfig: {
      NetworkMode: network.name,
      Mounts: [...data, mountAssertions(runId)],
      CapAdd: CAPABILITIES,
      // The engine adds the pod's own name. A program that listens on each address of a name fails if one comes twice.
      ExtraHosts: [
        ...(pod.extraHosts ?? []),
        ...hosts.filter((host) => host !== `${pod.hostname ?? pod.id}:${ip}`),
      ],
      PortBindings: portBindings,
      ...(hasDetour && DETOUR_CONFIG),
    },
  };
}
