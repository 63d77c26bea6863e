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

export interface Answer {
  readonly kind: 'answer';
  readonly body: JsonObject;
  readonly node: NodeId;
  readonly sentAt: number;
  /** True if an earlier attempt may have had an effect. */
  readonly uncertain: boolean;
}

/**
 * The result of all attempts of one request. `uncertain`: an attempt without an answer may have had an
 * effect.
 */
export type Attempts =
  | Answer
  | { readonly kind: 'none'; readonly error: string; readonly uncertain: boolean };

/** Remembers which node one client believes to be the leader. */
export class LeaderSearch {
  readonly #context: ClientContext;
  readonly #given: readonly NodeId[] | undefined;
  #node: NodeId;

  /**
   * @param given the nodes that can lead, if not all members can. The client's own node is asked first if it
   * is one of them.
   */
  constructor(context: ClientContext, given?: readonly NodeId[]) {
    this.#context = context;
    this.#given = given;
    const nodes = this.#nodes;
    const own = nodes.find((node) => node === context.node);
    this.#node = own ?? nodes[context.process % nodes.length];
  }

  /**
   * The nodes that can lead. Read again for each attempt, because a node can join and lead after the client
   * was opened.
   */
  get #nodes(): readonly NodeId[] {
    return this.#given ?? this.#context.nodes;
  }

  /** Asks one node after another until one answers or the deadline passes. */
  async request(path: string, body: JsonObject, deadline: number): Promise<Attempts> {
    let uncertain = false;
    let error = 'no time was left to ask';
    for (;;) {
      const sentAt = this.#context.now();
      const left = deadline - sentAt;
      if (left <= 0) return { kind: 'none', error, uncertain };
      const node = this.#node;
      const reply = await this.#context.call(node, path, body, Math.min(ATTEMPT_MS, left));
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
   * Moves to the leader if the reply names it, otherwise to the next node. The pause prevents a busy loop. The leader
   * need not be in the client's list of members: a change of members whose answer was lost can still take effect.
   */
  async #moveOn(asked: NodeId, reply: Reply, deadline: number): Promise<void> {
    const { random } = this.#context;
    const nodes = this.#nodes;
    const hint = reply.kind === 'refused' ? reply.details.leader : undefined;
    const isNew = typeof hint === 'string' && hint !== asked && (this.#given?.includes(hint) ?? true);
    const leader = isNew ? hint : undefined;
    // A concurrent request may have moved on already. A second step could skip the leader.
    if (this.#node === asked) this.#node = leader ?? nodes[(nodes.indexOf(asked) + 1) % nodes.length];
    if (reply.kind === 'lost') return;
    const pause = random.between(0, leader === undefined ? BACK_OFF_MS : BACK_OFF_MS / 10);
    await this.#context.sleep(Math.min(pause, Math.max(0, deadline - this.#context.now())));
  }
}
