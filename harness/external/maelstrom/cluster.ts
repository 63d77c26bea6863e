/**
 * A cluster of programs that speak Maelstrom's protocol. The harness is their network: it routes each line that a node
 * prints to a node, a service or a client. The programs do not understand probes, and many exit on a message of an
 * unknown type. So pings cross the network but never reach a node's standard input, and this class answers probes.
 */
import type { Cluster, ClusterPlan, Parts, Reply } from '../../cluster/cluster.ts';
import { NodeGroup, unreachable } from '../../cluster/node-group.ts';
import { RunMarks } from '../../platform/process/marks.ts';
import { settleAll } from '../../base/settle.ts';
import { HarnessError, UsageError } from '../../base/errors.ts';
import { isJsonObject, type JsonObject } from '../../base/json.ts';
import type { NodeId } from '../../node/program.ts';
import { createRandom, type Random } from '../../base/random.ts';
import { realTime, startTimer } from '../../base/time.ts';
import { formatCount, plural, printable } from '../../base/words.ts';
import type { Maelstrom } from '../system.ts';
import { Clients } from './clients.ts';
import { excerpt, parseMessage, type Message } from './message.ts';
import { type Latency, Network, drawLatency } from './network.ts';
import { MaelstromNode, type Program } from './node.ts';
import { createServices, type Service } from './services.ts';

/** A start that takes longer than this reports what it is waiting for. */
const PROGRESS_MS = 2000;

interface Settings {
  readonly program: Program;
  readonly latency: Latency;
  readonly print: NonNullable<Maelstrom['print']>;
  readonly readyTimeoutMs: number;
}

/** On a terminal, the text replaces the live line, which its next update draws again. */
function print(text: string): void {
  process.stderr.write(`${process.stderr.isTTY ? '\r\u001b[2K' : ''}${printable(text)}\n`);
}

export class MaelstromCluster extends NodeGroup<MaelstromNode> implements Cluster {
  readonly runtime = 'process';
  readonly nodes: readonly NodeId[];
  readonly spares = [];
  readonly time = realTime();
  readonly links: Parts['links'];
  readonly #plan: ClusterPlan;
  readonly #settings: Settings;
  readonly #marks: RunMarks;
  readonly #network: Network;
  readonly #services: ReadonlyMap<string, Service>;
  readonly #latencies: Random;
  readonly #clients = new Clients((message) =>
    this.#write(this.member(message.dest), this.#recordSent(message)),
  );
  /** The last `topology` request to each node, which a restarted node needs again. */
  readonly #topologies = new Map<NodeId, JsonObject>();
  readonly #counts = { lines: 0, operations: 0, messages: 0 };
  /** Whether the workload is `kafka`. Maelstrom counts its operations differently, so the totals are not comparable. */
  #hasPolls = false;
  #isStopped = false;

  constructor(plan: ClusterPlan, settings: Settings) {
    super();
    const random = createRandom(plan.seed);
    this.nodes = plan.nodes;
    this.#plan = plan;
    this.#settings = settings;
    this.#marks = new RunMarks(plan.runId);
    this.#services = createServices(random.fork('services'));
    this.#network = new Network(random.fork('network'));
    this.#latencies = random.fork('latencies');
    this.links = this.#network.links;
    for (const id of plan.nodes) {
      const node = new MaelstromNode({
        id,
        program: settings.program,
        directory: plan.directory,
        marks: this.#marks,
        onLine: (line) => this.#routeLine(id, line),
        onLog: settings.print.includes('stderr') ? (line) => print(`${id}: ${line}`) : undefined,
        onFailure: (why) => this.#clients.abandon(id, why),
      });
      this.members.set(id, node);
    }
  }

  get notes(): readonly string[] {
    const { operations, messages } = this.#counts;
    if (operations === 0) return [];
    const dropped = [this.#network, ...this.members.values()].reduce((sum, queue) => sum + queue.dropped, 0);
    const lost = dropped === 0 ? '' : ` ${dropped} messages were dropped because queues were full.`;
    const caveat = this.#hasPolls ? " (not comparable with Maelstrom's)" : '';
    return [
      `${(messages / operations).toFixed(2)} messages per operation${caveat}: ${formatCount(messages)} ` +
        `among nodes and services, for ${plural(operations, 'operation')}.${lost}`,
    ];
  }

  /** No fault is in force yet, so a node that does not start is a mistake in the program. */
  async start(): Promise<void> {
    const cancel = startTimer(PROGRESS_MS, () => {
      this.#plan.progress(
        `waiting for init_ok from ${this.nodes.filter((id) => !this.member(id).isUp).join(' ')}`,
      );
    });
    await Promise.all(this.nodes.map((id) => this.#launch(this.member(id), UsageError))).finally(cancel);
  }

  endpoint(node: NodeId): string {
    return `stdin:${node}`;
  }

  /** The path is the message's type, `type/session` for requests of the same client, or `_/name` for a probe. */
  async call(id: NodeId, path: string, body: JsonObject, timeoutMs: number): Promise<Reply> {
    const node = this.members.get(id);
    if (node?.isUp !== true) return unreachable(`${id} is down`);
    const [type, name] = path.split('/');
    if (type === '_') return this.#probe(node, name, body);
    const request = { type, ...body };
    if (type === 'topology') this.#topologies.set(id, request);
    else this.#counts.operations++;
    this.#hasPolls ||= type === 'poll';
    return this.#clients.request(id, request, timeoutMs, name);
  }

  async restart(id: NodeId): Promise<void> {
    // An incarnation that has just exited may still have output to read.
    await this.kill(id);
    await this.#launch(this.member(id), HarnessError);
  }

  /** Logs and working directories are in the run's directory from the start. */
  async collect(): Promise<void> {
    for (const { log } of this.members.values()) {
      await log.assertions.read(false);
      log.requireWhole();
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await settleAll(this.nodes.map((id) => this.kill(id))).finally(() => this.#network.clear());
    this.#marks.remove();
  }

  async #launch(node: MaelstromNode, Failure: new (message: string) => Error): Promise<void> {
    if (this.#isStopped) throw new HarnessError(`${node.id} cannot start: the cluster was stopped`);
    const { id } = node;
    const topology = this.#topologies.get(id);
    node.spawn();
    const problem =
      (await this.#sendSetup(node, 'init', { node_id: id, node_ids: this.nodes })) ??
      (topology && (await this.#sendSetup(node, 'topology', topology)));
    if (problem === undefined) {
      node.phase = 'serving';
      return;
    }
    await node.kill();
    throw new Failure(`${id} did not start: ${problem}\n  Standard error: ${node.log.lastWords()}`);
  }

  /** Sends a setup request, such as `init`. Returns the problem, if any. */
  async #sendSetup(node: MaelstromNode, type: string, body: JsonObject): Promise<string | undefined> {
    const { readyTimeoutMs } = this.#settings;
    const begun = performance.now();
    const reply = await this.#clients.request(node.id, { type, ...body }, readyTimeoutMs);
    if (reply.kind === 'answer') {
      const isOk = isJsonObject(reply.body) && reply.body['type'] === `${type}_ok`;
      return isOk ? undefined : `expected ${type}_ok, got ${excerpt(JSON.stringify(reply.body))}`;
    }
    const hasTimedOut = reply.mistake === undefined && performance.now() - begun >= readyTimeoutMs;
    return hasTimedOut ? `${type} got ${reply.error} (readyTimeoutMs); ${node.advice}` : reply.error;
  }

  /** Returns an error message if the line is invalid. */
  #routeLine(sender: NodeId, line: string): string | undefined {
    const message = parseMessage(line);
    if (typeof message === 'string') return message;
    const unknownField = (['src', 'dest'] as const).find((field) =>
      [this.members, this.#services, this.#clients].every((names) => !names.has(message[field])),
    );
    if (unknownField !== undefined) {
      const known = [...this.nodes, ...this.#services.keys()].join(', ');
      return `unknown ${unknownField} "${excerpt(message[unknownField])}"; expected a client or ${known}`;
    }
    this.#route(sender, message);
    return undefined;
  }

  /** Uses the link of the real sender, because a node that forwards a request leaves the client in `src`. */
  #route(sender: string, message: Message): void {
    const { src, dest } = message;
    const line = this.#recordSent(message);
    if (this.#clients.has(dest)) {
      this.#recordReceived(line);
      this.#clients.receive(message);
      return;
    }
    // Maelstrom counts a forwarded request as a message of its client.
    if (!this.#clients.has(src)) this.#counts.messages++;
    const latencyMs = drawLatency(this.#settings.latency, this.#latencies);
    const arrive = (): void => this.#deliver(sender, message, line);
    this.#network.carry({ from: sender, to: dest }, { bytes: line.length, latencyMs, arrive });
  }

  #deliver(sender: string, { src, dest, body }: Message, line: string): void {
    const service = this.#services.get(dest);
    if (service === undefined) {
      const node = this.member(dest);
      // A restarting node gets no gossip until it has its topology, but does get answers to its own requests.
      const isGossip = sender !== dest && !('in_reply_to' in body);
      if (node.phase !== 'restarting' || !isGossip) this.#write(node, line);
    } else if (!this.#services.has(sender)) {
      this.#recordReceived(line);
      const answer = { ...service(src, body), in_reply_to: body['msg_id'] ?? null };
      this.#route(dest, { src: dest, dest: src, body: answer });
    }
  }

  /** Returns the message as a line. Maelstrom numbers its messages, and some programs require that field. */
  #recordSent(message: Message): string {
    const line = JSON.stringify({ id: this.#counts.lines++, ...message });
    if (this.#settings.print.includes('send')) print(`sent ${line}`);
    return line;
  }

  #recordReceived(line: string): void {
    if (this.#settings.print.includes('receive')) print(`received ${line}`);
  }

  #write(node: MaelstromNode, line: string): void {
    this.#recordReceived(line);
    node.write(line);
  }

  #probe(node: MaelstromNode, name: string, { to, nonce, times = 1 }: JsonObject): Reply {
    // Health confirms kills and pauses, so it must come from the operating system.
    const isRunning = name === 'health' ? node.incarnation.state() === 'running' : node.phase === 'serving';
    if (!isRunning) return { kind: 'lost', error: `${node.id} does not run` };
    if (name === 'health' || name === 'status') return { kind: 'answer', body: {} };
    if (name === 'heard' && typeof nonce === 'string')
      return { kind: 'answer', body: this.#network.heard(nonce) };
    if (name !== 'ping' || typeof to !== 'string' || typeof nonce !== 'string')
      return { kind: 'refused', error: `no probe ${name}`, details: {} };
    this.#network.ping({ from: node.id, to }, nonce, Number(times));
    return { kind: 'answer', body: {} };
  }
}
