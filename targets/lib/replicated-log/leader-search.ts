/**
 * How a client finds the leader of a replicated service (Ongaro's dissertation, section 6.2). It asks a node,
 * follows the hint of a node that is not the leader, and retries until it has an answer or runs out of time.
 * A retried command can take effect twice unless the caller marks it with a session and a sequence number.
 */
import type { ClientContext } from '../../../harness/client/client.ts';
import type { Reply } from '../../../harness/cluster/cluster.ts';
import { isJsonObject, type JsonObject } from '../../../harness/base/json.ts';
import type { NodeId } from '../../../harness/node/program.ts';

/** Timeout of one attempt; then the client asks another node. */
const ATTEMPT_MS = 500;
/** Longest pause before the next node is asked, if the last one named no leader. */
const BACK_OFF_MS = 50;
/** Longest pause before a hint is followed. Two nodes with outdated hints could otherwise cause a busy loop. */
const REDIRECT_PAUSE_MS = 5;

export interface Answer {
  readonly kind: 'answer';
  readonly body: JsonObject;
  readonly node: NodeId;
  readonly sentAt: number;
  /** True if an earlier attempt may have had an effect. */
  readonly uncertain: boolean;
}

export type Attempts =
  | Answer
  | { readonly kind: 'none'; readonly error: string; readonly uncertain: boolean };

export class LeaderSearch {
  readonly #context: ClientContext;
  readonly #candidates: readonly NodeId[] | undefined;
  #node: NodeId;

  /** @param candidates the nodes that can lead, if not all members can */
  constructor(context: ClientContext, candidates?: readonly NodeId[]) {
    this.#context = context;
    this.#candidates = candidates;
    const nodes = this.#nodes;
    this.#node = nodes.includes(context.node) ? context.node : nodes[context.process % nodes.length];
  }

  /** Read again for each attempt, because a node can join and lead after the client was opened. */
  get #nodes(): readonly NodeId[] {
    return this.#candidates ?? this.#context.nodes;
  }

  async request(path: string, body: JsonObject, deadline: number): Promise<Attempts> {
    let uncertain = false;
    let error = 'no time was left to ask';
    for (;;) {
      const sentAt = this.#context.now();
      const leftMs = deadline - sentAt;
      if (leftMs <= 0) return { kind: 'none', error, uncertain };
      const node = this.#node;
      const reply = await this.#context.call(node, path, body, Math.min(ATTEMPT_MS, leftMs));
      if (reply.kind === 'answer' && isJsonObject(reply.body)) {
        return { kind: 'answer', body: reply.body, node, sentAt, uncertain };
      }
      if (reply.kind !== 'refused') uncertain = true;
      error = reply.kind === 'answer' ? 'the answer is no object' : `${node}: ${reply.error}`;
      // Every node would refuse a malformed request.
      if (reply.kind === 'refused' && reply.error.startsWith('bad-request'))
        return { kind: 'none', error, uncertain };
      await this.#moveOn(node, reply, deadline);
    }
  }

  /**
   * Moves to the leader if the reply names it, otherwise to the next node. The leader need not be in the client's list
   * of members, because a change of members whose answer was lost can still take effect.
   */
  async #moveOn(asked: NodeId, reply: Reply, deadline: number): Promise<void> {
    const { random } = this.#context;
    const nodes = this.#nodes;
    const hint = reply.kind === 'refused' ? reply.details.leader : undefined;
    const isUsable = typeof hint === 'string' && hint !== asked && (this.#candidates?.includes(hint) ?? true);
    const leader = isUsable ? hint : undefined;
    // A concurrent request may have moved on already. A second step could skip the leader.
    if (this.#node === asked) this.#node = leader ?? nodes[(nodes.indexOf(asked) + 1) % nodes.length];
    if (reply.kind === 'lost') return;
    const pause = random.between(0, leader === undefined ? BACK_OFF_MS : REDIRECT_PAUSE_MS);
    await this.#context.sleep(Math.min(pause, Math.max(0, deadline - this.#context.now())));
  }
}
