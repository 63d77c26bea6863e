/**
 * Cuts the links between pods. Each pod has a rule for each peer's address, which drops or admits the peer's
 * packets, and counts them (agent.ts). All changes of one moment reach a pod as one batch. Rules follow a node to its
 * next pod, and come back after a broken connection to a pod. The report says if a cut was out of force meanwhile.
 */
import assert from 'node:assert';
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

interface Installation {
  readonly podUid: string;
  readonly opening: Promise<Agent>;
  /** The result of `opening`, once it has resolved. */
  agent?: Agent;
}

type ProbeRound = { readonly links: Link[]; readonly results: ReturnType<typeof probePods> };

export class PodLinks {
  readonly #nodes: ReadonlyMap<NodeId, PodNode>;
  readonly #context: RunContext;
  readonly #progress: (line: string) => void;
  readonly #image: string | undefined;
  readonly #runName = `splitbrain-${randomBytes(4).toString('hex')}`;
  readonly #cuts = new Set<string>();
  readonly #installations = new Map<NodeId, Installation>();
  readonly #inTurn = oneAtATime();
  /** The last error at each node that has a pod and no agent. */
  readonly #failures = new Map<NodeId, unknown>();
  #nextUpdate: Promise<void> | undefined;
  #nextProbeRound: ProbeRound | undefined;
  /** True from `start` to `stop`. Rules and agents then follow each change of the pods. */
  #isEnforcing = false;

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
    const withAgentContainer = [...this.#nodes.values()].filter(({ pod }) => hasAgentContainer(pod));
    if (this.#image !== undefined) return this.#installAgents(withAgentContainer);
    return settleAll(withAgentContainer.map((node) => this.#removeStaleRules(node)));
  }

  /** Gives every pod its rules, and tries the probe on every link. */
  async start(): Promise<void> {
    if (this.#image === undefined) return;
    this.#progress('starting the containers that inject network partitions');
    await this.#installAgents([...this.#nodes.values()]);
    this.#isEnforcing = true;
    await this.#updateRules();
    await Promise.all(allLinks([...this.#nodes.keys()]).map((link) => this.carries(link)));
  }

  /** Starts missing agents, and updates the rules in the background. Call after every change of the pods. */
  refresh(): void {
    if (!this.#isEnforcing) return;
    for (const node of this.#nodes.values()) this.#ensureAgent(node);
    this.#updateRules().catch(() => undefined);
  }

  async awaitRules(node: PodNode): Promise<void> {
    if (!this.#isEnforcing) return;
    await this.#ensureAgent(node)?.opening.catch(() => undefined);
    await this.#updateRules();
  }

  cut(link: Link): Promise<void> {
    this.#cuts.add(linkName(link));
    return this.#updateRules();
  }

  heal(link: Link): Promise<void> {
    this.#cuts.delete(linkName(link));
    return this.#isEnforcing ? this.#updateRules() : Promise.resolve();
  }

  /** Throws if the probe has shown neither that the link carries nor that it is cut. */
  async carries(link: Link): Promise<boolean> {
    const round = (this.#nextProbeRound ??= this.#scheduleProbeRound());
    round.links.push(link);
    const carries = (await round.results).get(linkName(link));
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

  async stop(): Promise<void> {
    this.#isEnforcing = false;
    const installations = [...this.#installations];
    this.#installations.clear();
    const close = async ([id, installation]: [NodeId, Installation]): Promise<void> => {
      const agent = await installation.opening.catch(() => undefined);
      await agent?.close().catch((error: unknown) => {
        if (!this.#isInLivePod(id, installation)) return;
        throw new HarnessError(
          `${messageOf(error)}. The pod removes splitbrain's firewall rules within ${SILENCE_MS / 1000} s`,
        );
      });
    };
    await settleAll(installations.map(close));
  }

  /** The round probes all links that are added to it before it begins. */
  #scheduleProbeRound(): ProbeRound {
    const links: Link[] = [];
    const results = this.#enqueue(() => {
      this.#nextProbeRound = undefined;
      return probePods(links, {
        agentAt: (id) => this.#agentAt(id),
        ipsAt: (id) => ipsOf(this.#nodes.get(id)?.pod),
        ports: Object.values(this.#context.ports),
      });
    });
    return { links, results };
  }

  async #installAgents(nodes: readonly PodNode[]): Promise<void> {
    const install = async (node: PodNode): Promise<void> => {
      await this.#ensureAgent(node)?.opening;
    };
    // An added container cannot be removed, so the image is tried in one pod before all others get it.
    const first = nodes.find(({ pod }) => findAgentContainer(pod) === undefined);
    if (first !== undefined) await install(first);
    await settleAll(nodes.map(install));
  }

  #findLivePod(id: NodeId): Pod | undefined {
    const pod = this.#nodes.get(id)?.pod;
    return pod !== undefined && isLive(pod) && ipsOf(pod).length > 0 ? pod : undefined;
  }

  #isInLivePod(id: NodeId, installation: Installation | undefined): boolean {
    return installation !== undefined && this.#findLivePod(id)?.metadata.uid === installation.podUid;
  }

  /**
   * Starts an agent in the node's pod, unless it has one. A pod that is being deleted keeps its rules. A pod whose
   * labels no longer match loses them with its agent.
   */
  #ensureAgent(node: PodNode): Installation | undefined {
    const pod = this.#findLivePod(node.id);
    const old = this.#installations.get(node.id);
    if (old !== undefined) {
      if (old.podUid === node.pod?.metadata.uid) return old;
      old.opening.then((agent) => agent.abandon()).catch(() => undefined);
      this.#installations.delete(node.id);
      this.#failures.delete(node.id);
    }
    if (pod === undefined || this.#context.stopped.aborted) return undefined;
    const installation: Installation = { podUid: pod.metadata.uid, opening: this.#openAgent(pod) };
    this.#installations.set(node.id, installation);
    void this.#superviseAgent(node, installation);
    return installation;
  }

  /** Replaces the agent when it fails while its pod lives. */
  async #superviseAgent(node: PodNode, installation: Installation): Promise<void> {
    const isCurrent = (): boolean =>
      this.#installations.get(node.id) === installation && this.#isInLivePod(node.id, installation);
    try {
      installation.agent = await installation.opening;
      if (isCurrent()) this.#failures.delete(node.id);
      this.refresh();
      await installation.agent.ended;
      this.refresh();
    } catch (error) {
      if (isCurrent()) this.#failures.set(node.id, error);
      // A mistake such as a wrong image is not retried, because each try would leave another container in the pod.
      if (error instanceof UsageError) return;
    }
    await sleep(RETRY_MS, this.#context.stopped);
    if (!isCurrent()) return;
    this.#installations.delete(node.id);
    this.refresh();
  }

  async #openAgent(pod: Pod): Promise<Agent> {
    const { pods, stopped } = this.#context;
    const image = this.#image;
    assert(image !== undefined, 'only a run with partitions installs agents');
    const existing = findAgentContainer(pod);
    const name = existing ?? (await addAgentContainer(pods, pod, image, stopped));
    const agent = await this.#connectAndClean(pod, name).catch(async (error: unknown) => {
      if (existing === undefined) await requireFitImage(pods, pod, { name, image }, stopped);
      throw error;
    });
    await agent.open();
    return agent;
  }

  /** For a run without partitions, which adds no container, and may lack the permission to run commands in one. */
  async #removeStaleRules({ pod }: PodNode): Promise<void> {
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
    const agent = new Agent(pods.kubectl, { pod: name, container, ips: ipsOf(pod), run: this.#runName });
    let isFirstTry = true;
    const clean = async (): Promise<boolean> => {
      const { removed, isBusy } = await agent.clean();
      if (removed && !this.#isEnforcing)
        this.#progress(`cleaned up after an interrupted run: removed its firewall rules in ${name}`);
      if (isBusy && isFirstTry)
        this.#progress(`waiting for another splitbrain run to finish testing the pod ${name}`);
      isFirstTry = false;
      return isBusy;
    };
    // The shell of a run that has lost its connection lives on until its timer ends it.
    const waiting = { withinMs: SILENCE_MS + 2 * RETRY_MS, everyMs: RETRY_MS };
    const isStillBusy = await poll(clean, (isBusy) => !isBusy || stopped.aborted, waiting);
    if (!isStillBusy) return agent;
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
  #updateRules(): Promise<void> {
    return (this.#nextUpdate ??= this.#enqueue(() => {
      this.#nextUpdate = undefined;
      return settleAll([...this.#nodes.keys()].map((to) => this.#updateRulesAt(to)));
    }));
  }

  async #updateRulesAt(to: NodeId): Promise<void> {
    const installation = this.#installations.get(to);
    // Errors do not matter for a pod that is gone or going, because its replacement gets the rules.
    const isPodLive = (): boolean => this.#isInLivePod(to, installation);
    if (isPodLive() && this.#failures.has(to)) throw new HarnessError(messageOf(this.#failures.get(to)));
    const rules = new Map<string, Treatment>();
    for (const [from, { pod }] of this.#nodes)
      for (const ip of from === to ? [] : ipsOf(pod))
        rules.set(ip, this.#cuts.has(linkName({ from, to })) ? 'DROP' : 'RETURN');
    const agent = this.#agentAt(to);
    if (agent === undefined && isPodLive() && [...rules.values()].includes('DROP'))
      this.#context.note(
        'A partition was briefly incomplete: a new or reconnected pod received packets until its firewall rules ' +
          'were installed.',
      );
    await agent?.treat(rules).catch((error: unknown) => {
      if (isPodLive()) throw error;
    });
  }

  #agentAt(id: NodeId): Agent | undefined {
    const agent = this.#installations.get(id)?.agent;
    return agent?.hasEnded === false ? agent : undefined;
  }
}
