/** The selected pods as a running cluster (running.ts) with built-in faults. It assigns a pod to each node. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect, isIPv6 } from 'node:net';
import { HarnessError } from '../../base/errors.ts';
import { settleAll, settledWithin } from '../../base/settle.ts';
import { type Addresses, type NodeAddresses, hostAndPort } from '../../cluster/access.ts';
import type { ClusterPlan, NodeState } from '../../cluster/cluster.ts';
import { TAG_VARIABLE } from '../../platform/process/group.ts';
import { RunMarks } from '../../platform/process/marks.ts';
import type { NodeId } from '../../node/program.ts';
import type { Site } from '../deployment.ts';
import { RunningNodes } from '../running.ts';
import type { Kubernetes, Running } from '../system.ts';
import { PodLinks } from './links.ts';
import { PodNode, type RunContext } from './node.ts';
import { type Pod, ipsOf, isLive, findLineage } from './pod.ts';
import type { SelectedPods } from './watch.ts';

const RUNNING_MS = 60_000;
const PROGRESS_MS = 5000;
/** kubectl closes a connection within this time if the pod refuses it. */
const REFUSAL_MS = 300;
const KILL_NOTE =
  'The kill fault deleted the pod. Its program got SIGTERM shortly before SIGKILL, and Kubernetes replaced the ' +
  'pod immediately, but clients did not use the new pod until the fault ended.';

export interface Selection {
  readonly system: Kubernetes;
  readonly pods: SelectedPods;
  /** The lineage (pod.ts) of each node. */
  readonly lineages: ReadonlyMap<NodeId, string>;
  /** Undefined if the run cuts no links. */
  readonly partitionImage: string | undefined;
  /** Throws if the cluster does not allow the run's faults. */
  readonly check: () => Promise<void>;
}

export class PodDeployment extends RunningNodes {
  readonly #notes: ReadonlySet<string>;
  readonly #selection: Selection;
  readonly #plan: ClusterPlan;
  readonly #context: RunContext;
  readonly #nodes: Readonly<Record<NodeId, PodNode>>;
  readonly #links: PodLinks;
  readonly #reach: Record<NodeId, Addresses> = {};
  readonly #stopping = new AbortController();
  #marks: RunMarks | undefined;
  #watching: Promise<void> | undefined;
  #hasStarted = false;

  constructor(selection: Selection, plan: ClusterPlan, site: Site) {
    const { system, pods, lineages, partitionImage } = selection;
    const notes = new Set<string>();
    const note = (sentence: string): void => void notes.add(sentence);
    const context = { pods, ports: system.ports, note, stopped: site.stopped };
    const podNodes = [...lineages].map(([id, lineage]) => new PodNode(id, lineage, site.log(id), context));
    const nodes = Object.fromEntries(podNodes.map((node) => [node.id, node]));
    const links = new PodLinks(podNodes, context, plan.progress, partitionImage);
    const faults: Running['faults'] = {
      kill: {
        do: ({ id }) => nodes[id].kill().then(() => note(KILL_NOTE)),
        undo: ({ id }) => nodes[id].release().then(() => links.awaitRules(nodes[id])),
      },
      ...(partitionImage !== undefined && {
        partition: {
          do: (link) => links.cut(link),
          undo: (link) => links.heal(link),
          carries: (link) => links.carries(link),
        },
      }),
    };
    super({ nodes: Object.fromEntries(podNodes.map(({ id }) => [id, {}])), faults }, site);
    this.#notes = notes;
    this.#selection = selection;
    this.#plan = plan;
    this.#context = context;
    this.#nodes = nodes;
    this.#links = links;
  }

  get notes(): string[] {
    const extraPods = [...this.#groupUnclaimedPods().values()].flat().map(({ metadata }) => metadata.name);
    if (extraPods.length === 0) return [...this.#notes];
    return [
      ...this.#notes,
      `These pods appeared during the test, and no fault was injected into them: ${extraPods.join(', ')}.`,
    ];
  }

  override async start(): Promise<void> {
    const { pods, check } = this.#selection;
    await check();
    this.#context.stopped.throwIfAborted();
    // A forwarding kubectl would never notice that the harness was killed. The next start finds it by this tag.
    const tag = `splitbrain-${randomUUID()}`;
    this.#marks = new RunMarks(this.#plan.runId);
    this.#marks.set('kubectl', { leader: 'none', tag });
    pods.kubectl.detach({ [TAG_VARIABLE]: tag });
    for (const { id, forward } of this.#allNodes) this.#reach[id] = await forward.listen();
    this.#watching = pods.watch(() => this.#assignPods(), this.#stopping.signal);
    this.#assignPods();
    await this.#awaitPods();
    this.#hasStarted = true;
    await this.#links.clean();
    await Promise.all(this.#allNodes.map(({ forward }) => forward.open()));
  }

  /** Ephemeral containers cannot be removed, so they are added only after `ready` has confirmed the selected pods. */
  settle(): Promise<void> {
    return this.#links.start();
  }

  override addresses(id: NodeId): NodeAddresses {
    const ip = ipsOf(this.#nodes[id].pod).at(0) ?? id;
    const host = isIPv6(ip) ? `[${ip}]` : ip;
    const advertised = Object.entries(this.#context.ports).map(
      ([name, port]) => [name, `${host}:${port}`] as const,
    );
    return { reach: this.#reach[id], advertised: Object.fromEntries(advertised) };
  }

  override async state(id: NodeId): Promise<NodeState> {
    this.#context.pods.requireContact();
    for (const { forward } of this.#allNodes) forward.requireWorking();
    return super.state(id);
  }

  override async isListening(id: NodeId): Promise<boolean> {
    if ((await this.#nodes[id].forward.open()) === undefined) return false;
    // kubectl accepts every connection, so only one that stays open shows that the pod listens.
    const socket = connect(hostAndPort(Object.values(this.#reach[id])[0])).resume();
    await settledWithin(once(socket, 'end'), REFUSAL_MS);
    const isOpen = socket.readable;
    socket.destroy();
    return isOpen;
  }

  hint(id: NodeId): Promise<string | undefined> {
    const { whyNotRunning, forward } = this.#nodes[id];
    const refused = forward.failure && `kubectl port-forward exited (${forward.failure})`;
    return Promise.resolve(whyNotRunning ?? refused);
  }

  override async collect(): Promise<void> {
    if (this.#watching === undefined) return;
    await settleAll(this.#allNodes.map((node) => node.collect()));
    // The watch may lag behind a crash in the last moment.
    await this.#context.pods.list();
  }

  override async stop(): Promise<void> {
    try {
      await settleAll([this.#links.stop(), super.stop()]);
    } finally {
      this.#stopping.abort();
      for (const { forward } of this.#allNodes) forward.close();
      await Promise.allSettled([this.#watching, ...this.#allNodes.map((node) => node.collect())]);
      this.#marks?.remove();
    }
  }

  get #allNodes(): PodNode[] {
    return Object.values(this.#nodes);
  }

  /** The live pods that belong to no node, by their lineage. */
  #groupUnclaimedPods(): Map<string, Pod[]> {
    const taken = new Set(this.#allNodes.map(({ pod }) => pod));
    return Map.groupBy(
      this.#context.pods.all.filter((pod) => isLive(pod) && !taken.has(pod)),
      findLineage,
    );
  }

  #assignPods(): void {
    if (this.#stopping.signal.aborted) return;
    const unclaimed = this.#groupUnclaimedPods();
    for (const node of this.#allNodes) {
      node.update();
      const next = node.pod === undefined ? unclaimed.get(node.lineage)?.shift() : undefined;
      if (next !== undefined) node.adopt(next, { isOld: !this.#hasStarted });
    }
    this.#links.refresh();
  }

  async #awaitPods(): Promise<void> {
    const { pods, stopped } = this.#context;
    const { readyTimeoutMs = RUNNING_MS } = this.#selection.system;
    const deadline = performance.now() + readyTimeoutMs;
    const findLateNode = (): PodNode | undefined =>
      this.#allNodes.find(({ whyNotRunning }) => whyNotRunning !== undefined);
    for (;;) {
      await pods.until(
        () => findLateNode() === undefined,
        Math.min(PROGRESS_MS, deadline - performance.now()),
        stopped,
      );
      const { id, whyNotRunning } = findLateNode() ?? {};
      if (id === undefined) return;
      if (stopped.aborted || performance.now() >= deadline)
        throw new HarnessError(
          `${id} did not start within ${readyTimeoutMs / 1000} s (readyTimeoutMs): ${whyNotRunning}`,
        );
      this.#plan.progress(`waiting for ${id} to run: ${whyNotRunning}`);
    }
  }
}
