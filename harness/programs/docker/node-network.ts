/**
 * The network of one node's container: packet filter rules, the kernel's queues, host names, and the agent that
 * disturbs messages. All of it is in the container's own namespaces.
 *
 * The whole state is written as one script. It runs before the program at each start, and through an open shell while
 * the node runs. While the node is paused, the script runs in another container that shares the node's network. Files
 * and the agent cannot be reached from there, so they follow when the node resumes.
 */
import { randomUUID } from 'node:crypto';
import { HarnessError } from '../../base/errors.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { requireNode } from '../../cluster/node-group.ts';
import type { Container } from '../../platform/docker/container.ts';
import { labelsFor } from '../../platform/docker/labels.ts';
import type { Infrastructure } from '../../platform/engine-run.ts';
import type { NodeId } from '../../node/program.ts';
import { bundleScript } from '../../platform/bundle.ts';
import type { Link, LinkShape, NodeState } from '../../cluster/cluster.ts';
import type { AgentLink, LinkAgent } from './agent-main.ts';
import { Agent } from '../../platform/agents/agent.ts';
import {
  parseConnections,
  endConnections,
  createListScript,
  type Side,
} from '../../platform/docker/connections.ts';
import { runOnce, type ExecResult } from '../../platform/docker/exec.ts';
import { stateAfterFailure } from '../../platform/docker/container-state.ts';
import { AGENT_PATH, AGENT_PORT, AGENT_USER, PEER_PORT } from '../../platform/docker/layout.ts';
import { NETEM_TRIAL, queuedPart, createQueueScript, unqueuedPart } from './netem.ts';
import {
  createRedirectRules,
  RESTORE,
  createFilterRules,
  type Addresses,
  type HalfOpen,
} from '../../platform/docker/rules.ts';
import { Shell } from '../../platform/docker/shell.ts';

/** The sum of all faults in force for one node's network. */
export interface NetworkState {
  readonly cuts: readonly Link[];
  readonly halfOpen: readonly HalfOpen[];
  /** Shapes of the links from this node, by receiver. */
  readonly shapes: ReadonlyMap<NodeId, LinkShape>;
  /** Whether the kernel's netem applies delay and rate. */
  readonly netem: boolean;
}

export interface NodeNetworkOptions {
  readonly id: NodeId;
  readonly infra: Infrastructure;
  readonly addresses: Addresses;
  readonly seed: string;
  readonly networkState: () => NetworkState;
}

interface NetworkOwner {
  readonly container: Container | undefined;
  readonly isPaused: boolean;
  /** The state as the engine reports it. */
  state(): Promise<NodeState>;
}

let agentScript: Promise<string> | undefined;

export class NodeNetwork {
  readonly #options: NodeNetworkOptions;
  readonly #node: NetworkOwner;
  #shell: Shell | undefined;
  #agent: Agent<LinkAgent> | undefined;
  #agentLinks: readonly AgentLink[] = [];
  #incarnations = 0;
  /** What is set up in the container since its last start. Features that were never needed are left alone. */
  #installed = { redirects: false, queues: false, hosts: '' };
  #isApplyDueOnResume = false;

  constructor(node: NetworkOwner, options: NodeNetworkOptions) {
    this.#node = node;
    this.#options = options;
  }

  /** Forgets the previous incarnation, and returns the script that runs as root at the next start. */
  prepareNextStart(): string {
    this.close();
    this.#incarnations++;
    this.#installed = { redirects: false, queues: false, hosts: '' };
    // Turns DNS off: a node needs only the hosts file, and asking a name server for a missing name takes seconds.
    return [this.#planChanges('start'), "printf 'hosts: files\\n' > /etc/nsswitch.conf", ''].join('\n');
  }

  /** Starts the shell, and the agent if links are disturbed. */
  async afterStart(): Promise<void> {
    // The shell is opened now, so that the first fault need not wait for it.
    await this.#runUnlessDown(':');
    if (this.#listAgentLinks().length > 0) await this.apply();
  }

  /** Applies the state, as far as the node can be reached. A node that is down gets it when it starts. */
  async apply(): Promise<void> {
    const wanted = this.#listAgentLinks();
    const before = this.#agentLinks;
    const removed = before.filter(({ listen }) => !wanted.some((link) => link.listen === listen));
    const added = wanted.filter(({ listen }) => !before.some((link) => link.listen === listen));
    this.#isApplyDueOnResume = this.#node.isPaused;
    if (!this.#node.isPaused && (wanted.length > 0 || removed.length > 0)) {
      // Connections are redirected to the agent until the new rules apply, so it keeps serving the links being removed.
      await this.#configureAgent([...wanted, ...removed.map((link) => ({ ...link, shape: {} }))]);
    }
    await this.#applyScript();
    // A redirect applies only to new connections, so the open ones are reset.
    if (added.length > 0) await this.reset(added.map(({ to }) => to));
    if (!this.#node.isPaused && removed.length > 0) await this.#configureAgent(wanted);
  }

  async #applyScript(): Promise<void> {
    const before = { ...this.#installed };
    try {
      await this.#runUnlessDown(this.#planChanges(this.#node.isPaused ? 'paused' : 'running'));
    } catch (error) {
      // The script has failed, so the next one must install everything that this one was to.
      this.#installed = before;
      throw error;
    }
  }

  async afterResume(): Promise<void> {
    if (this.#isApplyDueOnResume) await this.apply();
  }

  /** Breaks the connections that the node has dialled to these peers. */
  async reset(receivers: readonly NodeId[]): Promise<void> {
    await this.#endConnections(receivers, 'dport');
  }

  /** The ports of these peers' connections to this node. */
  async portsFrom(senders: readonly NodeId[]): Promise<HalfOpen[]> {
    const ips = senders.map((node) => this.#ip(node));
    const open = parseConnections(await this.#runUnlessDown(createListScript(ips, 'sport')));
    return open.flatMap(({ there }) => {
      const from = senders.find((node) => this.#ip(node) === there.ip);
      return from === undefined ? [] : [{ link: { from, to: this.#options.id }, port: there.port }];
    });
  }

  /** Ends the connections from these peers. The rules for half-open connections keep the peers from noticing. */
  async dropSilently(senders: readonly NodeId[]): Promise<void> {
    await this.#endConnections(senders, 'sport');
  }

  /** Whether the kernel has netem; undefined when the node cannot be asked. */
  async hasNetem(): Promise<boolean | undefined> {
    const works = 'netem works';
    return (await this.#tryRun(`if ${NETEM_TRIAL}; then echo ${works}; fi`))?.includes(works);
  }

  close(): void {
    this.#shell?.close();
    this.#agent?.close();
    this.#shell = undefined;
    this.#agent = undefined;
    this.#agentLinks = [];
    this.#isApplyDueOnResume = false;
  }

  /** Returns the script that applies the state, and updates `#installed` as if it had run. */
  #planChanges(when: 'start' | 'running' | 'paused'): string {
    const { id, addresses, networkState } = this.#options;
    const { cuts, halfOpen, shapes, netem } = networkState();
    const redirects = this.#listAgentLinks().map(({ listen, to }) => ({ to, listen }));
    const rules = [createFilterRules(id, cuts, addresses, when === 'start', halfOpen)];
    if (redirects.length > 0 || this.#installed.redirects) {
      rules.push(createRedirectRules(redirects, addresses, !this.#installed.redirects));
      this.#installed.redirects = true;
    }
    const parts = [`${RESTORE} <<'END'\n${rules.join('')}END`];
    const queued = this.#peers().map((to) => ({
      ip: this.#ip(to),
      position: this.#position(to),
      shape: netem ? queuedPart(shapes.get(to) ?? {}) : {},
    }));
    if (this.#installed.queues || queued.some(({ shape }) => Object.keys(shape).length > 0)) {
      parts.push(createQueueScript(queued, !this.#installed.queues));
      this.#installed.queues = true;
    }
    const hosts = this.#createHostsFile();
    if (when !== 'paused' && hosts !== this.#installed.hosts) {
      parts.push(`printf '${hosts.replaceAll('\n', '\\n')}' > /etc/hosts`);
      this.#installed.hosts = hosts;
    }
    return parts.join('\n');
  }

  #createHostsFile(): string {
    const { addresses, networkState } = this.#options;
    const { shapes } = networkState();
    const known = [...addresses].filter(([node]) => shapes.get(node)?.unresolved !== true);
    return ['127.0.0.1 localhost', ...known.map(([node, ip]) => `${ip} ${node}`), ''].join('\n');
  }

  #listAgentLinks(): (AgentLink & { readonly to: NodeId })[] {
    const { shapes, netem } = this.#options.networkState();
    return [...shapes].flatMap(([to, whole]) => {
      const { unresolved: _, ...shape } = netem ? unqueuedPart(whole) : whole;
      if (Object.keys(shape).length === 0) return [];
      const receiver = { host: this.#ip(to), port: PEER_PORT };
      return [{ to, listen: AGENT_PORT + this.#position(to), receiver, shape }];
    });
  }

  async #configureAgent(links: readonly AgentLink[]): Promise<void> {
    const { container } = this.#node;
    if (container === undefined) return;
    try {
      if (this.#agent === undefined || this.#agent.ended) this.#agent = await this.#startAgent(container);
      await this.#agent.call('disturb', links, `${this.#options.seed}/${this.#incarnations}`);
      this.#agentLinks = links;
    } catch (error) {
      // The agent dies with its node.
      if ((await stateAfterFailure(error, 'running', () => this.#node.state())) === 'paused')
        this.#isApplyDueOnResume = true;
    }
  }

  async #startAgent(container: Container): Promise<Agent<LinkAgent>> {
    const script = await (agentScript ??= bundleScript(moduleBeside(import.meta.url, './agent-main')));
    const end = randomUUID();
    await this.#runUnlessDown(`cat > ${AGENT_PATH} <<'${end}'\n${script}\n${end}`);
    return new Agent(await container.spawn(['node', AGENT_PATH], `${AGENT_USER}:${AGENT_USER}`));
  }

  async #endConnections(peers: readonly NodeId[], side: Side): Promise<void> {
    const ips = peers.map((node) => this.#ip(node));
    await endConnections(this.#options.id, ips, side, (script) => this.#runUnlessDown(script));
  }

  /** The script's output, or no lines if the node is down. Rejects with a HarnessError for any other failure. */
  async #runUnlessDown(script: string): Promise<string[]> {
    return (await this.#tryRun(script)) ?? [];
  }

  /** Like `#runUnlessDown`, but returns undefined when the node is down. */
  async #tryRun(script: string, isPaused = this.#node.isPaused): Promise<string[] | undefined> {
    const { container } = this.#node;
    if (container === undefined) return undefined;
    try {
      const run = isPaused ? this.#runBeside(container, script) : this.#runWithin(container, script);
      const { exitCode, output } = await run;
      if (exitCode === 0) return output.split('\n').filter((line) => line !== '');
      throw new HarnessError(
        `Node ${this.#options.id}: could not change the network rules in its container: ${output}`,
      );
    } catch (error) {
      const found = await stateAfterFailure(error, isPaused ? 'paused' : 'running', () => this.#node.state());
      if (found === 'down') return undefined;
      if (found === 'paused') {
        // The script runs again from another container, which cannot write the node's hosts file.
        this.#isApplyDueOnResume = true;
        this.#installed.hosts = '';
      }
      return this.#tryRun(script, found === 'paused');
    }
  }

  /** The engine executes nothing in a paused container, but another container can share its network. */
  #runBeside(container: Container, script: string): Promise<ExecResult> {
    const { engine, image, runId } = this.#options.infra;
    const labels = labelsFor(runId, this.#options.id);
    const command = ['sh', '-e', '-c', script];
    return runOnce(engine, { image, command, labels, network: `container:${container.id}` });
  }

  async #runWithin(container: Container, script: string): Promise<ExecResult> {
    if (this.#shell === undefined || this.#shell.ended)
      this.#shell = new Shell(await container.spawn(['sh']));
    return this.#shell.run(script);
  }

  #peers(): NodeId[] {
    return [...this.#options.addresses.keys()].filter((node) => node !== this.#options.id);
  }

  #ip(node: NodeId): string {
    return requireNode(this.#options.addresses, node);
  }

  #position(node: NodeId): number {
    return [...this.#options.addresses.keys()].indexOf(node);
  }
}
