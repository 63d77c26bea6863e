/**
 * Cuts the links between pods. Each pod has a rule for each peer's address, which drops or admits the peer's
 * packets, and counts them (agent.ts). All changes of one moment reach a pod as one batch. Rules follow a node to its
 * next pod, and come back after a broken connection to a pod. The report says if a cut was out of force meanwhile.
 */
import { randomBytes } from 'node:crypto';
import { HarnessError, UsageError, messageOf } from '../../base/errors.ts';
import { poll } from '../../base/polling.ts';
import { oneAtATime, settleAll } from '../../base/settle.ts';
import { sleep } from '../../base/time.ts';
import { type Link, allLinks, linkName } from '../../cluster/cluster.ts';
import type { NodeId } from '../../node/program.ts';
import {
  addAgentContainer,
  findAgentContainer,
  requireFitImage,
  hasAgentContainer,
} from './agent-container.ts';
import { Agent, SILENCE_MS, type Treatment } from './agent.ts';
import type { PodNode, RunContext } from './node.ts';
import { type Pod, ipsOf, isLive } from './pod.ts';
import { probePods } from './probe.ts';

const RETRY_MS = 1000;

/** The agent of one pod, which is identified by its uid. */
interface Installation {
  readonly uid: string;
  readonly agent: Promise<Agent>;
  /** Present once the agent has its chain. */
  open?: Agent;
}

export class PodLinks {
  readonly #nodes: ReadonlyMap<NodeId, PodNode>;
  readonly #context: RunContext;
  readonly #progress: (line: string) => void;
  readonly #image: string | undefined;
  readonly #run = `splitbrain-${randomBytes(4).toString('hex')}`;
  readonly #cuts = new Set<string>();
  readonly #installations = new Map<NodeId, Installation>();
  readonly #inTurn = oneAtATime();
  /** The last error at each node that has a pod and no agent. */
  readonly #failures = new Map<NodeId, unknown>();
  #pendingUpdate: Promise<void> | undefined;
  #pendingProbe: { readonly links: Link[]; readonly seen: Promise<Map<string, boolean>> } | undefined;
  #isFollowing = false;

  /** @param image undefined if the run cuts no links */
  constructor(
    nodes: readonly PodNode[],
    context: RunContext,
    progress: (line: string) => void,
    image?: string,
  ) {
    this.#nodes = new Map(nodes.map((node) => [node.id, node]));
    this.#context = context;
    this.#progress = progress;
    this.#image = image;
  }

  /** Removes the rules of dead runs, and refuses pods that a live run works on. */
  clean(): Promise<void> {
    const known = [...this.#nodes.values()].filter(({ pod }) => hasAgentContainer(pod));
    if (this.#image !== undefined) return this.#installAgents(known);
    return settleAll(known.map((node) => this.#onlyClean(node)));
  }

  /** Gives every pod its rules, and tries the probe on every link. */
  async start(): Promise<void> {
    if (this.#image === undefined) return;
    this.#progress('starting the containers that inject network partitions');
    await this.#installAgents([...this.#nodes.values()]);
    this.#isFollowing = true;
    await this.#apply();
    await Promise.all(allLinks([...this.#nodes.keys()]).map((link) => this.carries(link)));
  }

  /** Call after every change of the pods. */
  follow(): void {
    if (!this.#isFollowing) return;
    for (const node of this.#nodes.values()) this.#ensureAgent(node);
    this.#apply().catch(() => undefined);
  }

  /** Waits until the node's present pod has its rules. */
  async cover(node: PodNode): Promise<void> {
    if (!this.#isFollowing) return;
    await this.#ensureAgent(node)?.agent.catch(() => undefined);
    await this.#apply();
  }

  cut(link: Link): Promise<void> {
    this.#cuts.add(linkName(link));
    return this.#apply();
  }

  heal(link: Link): Promise<void> {
    this.#cuts.delete(linkName(link));
    return this.#isFollowing ? this.#apply() : Promise.resolve();
  }

  /** Throws if the probe has shown neither that the link carries nor that it is cut. */
  async carries(link: Link): Promise<boolean> {
    // Calls in the same turn of the event loop add their links to one round of probes.
    const links: Link[] = [];
    const round = (this.#pendingProbe ??= {
      links,
      seen: this.#enqueue(() => {
        this.#pendingProbe = undefined;
        return probePods(links, {
          agentAt: (id) => this.#agentAt(id),
          ipsAt: (id) => ipsOf(this.#nodes.get(id)?.pod),
          ports: Object.values(this.#context.ports),
        });
      }),
    });
    round.links.push(link);
    const carries = (await round.seen).get(linkName(link));
    if (carries !== undefined) return carries;
    const disconnected = [link.from, link.to].find((id) => this.#agentAt(id) === undefined);
    if (disconnected !== undefined)
      throw new HarnessError(`there is no connection to the pod of ${disconnected}`);
    throw new UsageError(
      `system: no packet from ${link.from} arrived at ${link.to}, so no partition can be confirmed. If a ` +
        'NetworkPolicy blocks traffic between the pods, add a port that it allows to `ports`, or use --nemesis ' +
        'kill',
    );
  }

  /** Removes all rules. */
  async stop(): Promise<void> {
    this.#isFollowing = false;
    const installations = [...this.#installations];
    this.#installations.clear();
    const close = async ([id, { uid, agent }]: [NodeId, Installation]): Promise<void> => {
      const open = await agent.catch(() => undefined);
      await open?.close().catch((error: unknown) => {
        if (this.#findLivePod(id)?.metadata.uid !== uid) return;
        throw new HarnessError(
          `${messageOf(error)}. The pod removes splitbrain's firewall rules within ${SILENCE_MS / 1000} s`,
        );
      });
    };
    await settleAll(installations.map(close));
  }

  async #installAgents(nodes: readonly PodNode[]): Promise<void> {
    const install = async (node: PodNode): Promise<void> => {
      await this.#ensureAgent(node)?.agent;
    };
    // One pod goes first, because a container with a wrong image stays in its pod.
    const first = nodes.find(({ pod }) => findAgentContainer(pod) === undefined);
    if (first !== undefined) await install(first);
    await settleAll(nodes.map(install));
  }

  #findLivePod(id: NodeId): Pod | undefined {
    const pod = this.#nodes.get(id)?.pod;
    return pod !== undefined && isLive(pod) && ipsOf(pod).length > 0 ? pod : undefined;
  }

  /**
   * Starts an agent in the node's pod, unless it has one. A pod that is being deleted keeps its rules. A pod whose
   * labels no longer match loses them with its agent.
   */
  #ensureAgent(node: PodNode): Installation | undefined {
    const pod = this.#findLivePod(node.id);
    const old = this.#installations.get(node.id);
    if (old !== undefined) {
      if (old.uid === node.pod?.metadata.uid) return old;
      old.agent.then((agent) => agent.abandon()).catch(() => undefined);
      this.#installations.delete(node.id);
      this.#failures.delete(node.id);
    }
    if (pod === undefined || this.#context.stopped.aborted) return undefined;
    const installation: Installation = { uid: pod.metadata.uid, agent: this.#openAgent(pod) };
    this.#installations.set(node.id, installation);
    void this.#superviseAgent(node, installation);
    return installation;
  }

  /** Replaces the agent when it fails while its pod lives. */
  async #superviseAgent(node: PodNode, installation: Installation): Promise<void> {
    const isCurrent = (): boolean =>
      this.#installations.get(node.id) === installation &&
      this.#findLivePod(node.id)?.metadata.uid === installation.uid;
    try {
      installation.open = await installation.agent;
      if (isCurrent()) this.#failures.delete(node.id);
      this.follow();
      await installation.open.ended;
      this.follow();
    } catch (error) {
      if (isCurrent()) this.#failures.set(node.id, error);
      // Each new try would leave another container in the pod.
      if (error instanceof UsageError) return;
    }
    await sleep(RETRY_MS, this.#context.stopped);
    if (!isCurrent()) return;
    this.#installations.delete(node.id);
    this.follow();
  }

  async #openAgent(pod: Pod): Promise<Agent> {
    const { pods, stopped } = this.#context;
    const old = findAgentContainer(pod);
    const image = this.#image ?? '';
    const name = old ?? (await addAgentContainer(pods, pod, image, stopped));
    const agent = await this.#connectAndClean(pod, name).catch(async (error: unknown) => {
      if (old === undefined) await requireFitImage(pods, pod, { name, image }, stopped);
      throw error;
    });
    await agent.open();
    return agent;
  }

  /** For a run without partitions, which adds no container, and may lack the permission to run commands in one. */
  async #onlyClean({ pod }: PodNode): Promise<void> {
    const container = findAgentContainer(pod);
    if (pod === undefined || container === undefined) return;
    try {
      await (await this.#connectAndClean(pod, container)).close();
    } catch (error) {
      if (error instanceof UsageError) throw error;
    }
  }

  async #connectAndClean(pod: Pod, container: string): Promise<Agent> {
    const { name } = pod.metadata;
    const { pods, stopped } = this.#context;
    const agent = new Agent(pods.kubectl, { pod: name, container, ips: ipsOf(pod), run: this.#run });
    let hasReportedWait = false;
    const isBusy = async (): Promise<boolean> => {
      const found = await agent.clean();
      if (found.removed && !this.#isFollowing)
        this.#progress(`cleaned up after an interrupted run: removed its firewall rules in ${name}`);
      if (found.isBusy && !hasReportedWait)
        this.#progress(`waiting for another splitbrain run to finish testing the pod ${name}`);
      hasReportedWait = true;
      return found.isBusy;
    };
    // The shell of a run that has lost its connection lives on until its timer ends it.
    const waiting = { withinMs: SILENCE_MS + 2 * RETRY_MS, everyMs: RETRY_MS };
    if (!(await poll(isBusy, (busy) => !busy || stopped.aborted, waiting))) return agent;
    await agent.close();
    throw new UsageError(
      `system: another run of splitbrain is testing the pod ${name}; wait until it has ended`,
    );
  }

  /** Runs the work after all earlier work, and one timer tick later, so that simultaneous calls can share it. */
  #enqueue<T>(work: () => Promise<T>): Promise<T> {
    return this.#inTurn(() => sleep(0).then(work));
  }

  /** Brings the rules of all pods up to date. Rejects if a pod that needs a cut cannot get it. */
  #apply(): Promise<void> {
    return (this.#pendingUpdate ??= this.#enqueue(() => {
      this.#pendingUpdate = undefined;
      return settleAll([...this.#nodes.keys()].map((to) => this.#applyAt(to)));
    }));
  }

  async #applyAt(to: NodeId): Promise<void> {
    const installation = this.#installations.get(to);
    const isLiving = (): boolean =>
      installation !== undefined && this.#findLivePod(to)?.metadata.uid === installation.uid;
    if (isLiving() && this.#failures.has(to)) throw new HarnessError(messageOf(this.#failures.get(to)));
    const rules = new Map<string, Treatment>();
    for (const [from, { pod }] of this.#nodes)
      for (const ip of from === to ? [] : ipsOf(pod))
        rules.set(ip, this.#cuts.has(linkName({ from, to })) ? 'DROP' : 'RETURN');
    const agent = this.#agentAt(to);
    if (agent === undefined && isLiving() && [...rules.values()].includes('DROP'))
      this.#context.note(
        'A partition was briefly incomplete: a new or reconnected pod received packets until its firewall rules ' +
          'were installed.',
      );
    await agent?.treat(rules).catch((error: unknown) => {
      if (isLiving()) throw error;
    });
  }

  #agentAt(id: NodeId): Agent | undefined {
    const agent = this.#installations.get(id)?.open;
    return agent?.hasEnded === false ? agent : undefined;
  }
}
