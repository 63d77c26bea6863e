/**
 * The client requests that have reached a simulated node and whose replies have not yet reached the client. A node's
 * death breaks their connections, so it also loses the replies that are still in transit.
 */
import type { JsonObject } from '../base/json.ts';
import type { Reply } from '../cluster/cluster.ts';
import type { Subject } from './event-queue.ts';
import { supervisor } from './guard/supervisor.ts';
import type { MomentRandom } from './moment-random.ts';
import { drawMs, type Distribution } from './options.ts';
import { EVENT, type World } from './world.ts';

export interface ClientRequestsOptions {
  readonly world: World;
  readonly node: Subject;
  readonly random: MomentRandom;
  readonly latencyMs: Distribution;
}

export interface ClientRequest {
  readonly id: number;
  readonly path: string;
  state: 'pending' | 'replied' | 'broken';
  /** Called exactly once, with the node's reply or with the error of a broken connection. */
  readonly onReply: (reply: Reply) => void;
}

export class ClientRequests {
  readonly #options: ClientRequestsOptions;
  readonly #open = new Set<ClientRequest>();
  #nextId = 0;

  constructor(options: ClientRequestsOptions) {
    this.#options = options;
  }

  accept(path: string, onReply: (reply: Reply) => void): ClientRequest {
    const request: ClientRequest = { id: this.#nextId++, path, state: 'pending', onReply };
    this.#open.add(request);
    return request;
  }

  /** Tells the observer that the node starts to handle the request. At a paused node, that is long after `accept`. */
  noteStart({ id, path }: ClientRequest, body: JsonObject): void {
    const { world, node } = this.#options;
    if (world.observer === undefined) return;
    world.note({ time: world.now, what: 'request', id, node: node.name, path, body });
  }

  sendReply(request: ClientRequest, reply: Reply): void {
    if (request.state === 'broken') return;
    request.state = 'replied';
    this.#noteReply(request, reply);
    this.#afterLatency(reply, () => this.#deliver(request, reply));
  }

  /** Protects the replies that are in transit from `breakConnections`. */
  keepSentReplies(): void {
    for (const request of this.#open) if (request.state === 'replied') this.#open.delete(request);
  }

  /** Call when the node dies. Each waiting client gets an error in place of its reply. */
  breakConnections(): void {
    for (const request of this.#open) {
      request.state = 'broken';
      const reply: Reply = { kind: 'lost', error: `${this.#options.node.name} broke the connection` };
      this.#afterLatency(reply, () => request.onReply(reply));
    }
    this.#open.clear();
  }

  #deliver(request: ClientRequest, reply: Reply): void {
    if (request.state === 'broken') return;
    this.#open.delete(request);
    const { world, node } = this.#options;
    const { path, onReply } = request;
    // A debugger can stop where a client receives the program's answer. Paths under `_/` are the harness's probes.
    const isProgramAnswer = reply.kind === 'answer' && !path.startsWith('_/');
    if (supervisor === undefined || !isProgramAnswer) onReply(reply);
    else supervisor.turn({ id: node.name, world }, { what: 'answer', path }, () => onReply(reply));
  }

  #noteReply({ id, path }: ClientRequest, reply: Reply): void {
    const { world, node } = this.#options;
    if (world.observer === undefined) return;
    const answer = reply.kind === 'answer' ? reply.body : reply.error;
    world.note({ time: world.now, what: 'reply', id, node: node.name, path, kind: reply.kind, answer });
  }

  #afterLatency(reply: Reply, arrive: () => void): void {
    const { world, node, random, latencyMs } = this.#options;
    world.after(drawMs(latencyMs, random.here()), EVENT.reply, arrive, node, reply);
  }
}
