/**
 * The client of Fast Paxos. It wraps the client of the replicated store, and differs in where it sends requests. In a
 * fast round the client itself proposes to the acceptors: it sends each request to all nodes at once and takes the
 * first answer. In a classic round, answers name the coordinator. The client then asks that node alone ("Fast Paxos",
 * section 2.2.1), until the node does not answer or refuses because a fast round has begun.
 */
import type { ClientContext, ClientFactory } from '../../harness/client/client.ts';
import type { Reply } from '../../harness/cluster/cluster.ts';
import { isJsonObject, type JsonObject } from '../../harness/base/json.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { logClient } from '../lib/replicated-log/client.ts';
import { FAST_ROUND } from './messages.ts';

/** Picks the reply to report when no node answered. The result is a refusal only if every node refused. */
function combineFailures(replies: readonly Reply[]): Reply {
  return replies.find(({ kind }) => kind === 'lost') ?? replies[0];
}

class Proposer {
  readonly #context: ClientContext;
  #requests = 0;
  /** The coordinator in a classic round. Null in a fast round, and while the kind of round is unknown. */
  #coordinator: NodeId | null = null;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  async call(path: string, body: JsonObject, timeoutMs: number): Promise<Reply> {
    const direct = await this.#callCoordinator(path, body, timeoutMs);
    const isFastRound = direct?.kind === 'refused' && direct.error === FAST_ROUND;
    const reply = direct === undefined || isFastRound ? await this.#callAll(path, body, timeoutMs) : direct;
    this.#rememberCoordinator(reply);
    return reply;
  }

  #callCoordinator(path: string, body: JsonObject, timeoutMs: number): Promise<Reply> | undefined {
    const coordinator = this.#context.nodes.find((node) => node === this.#coordinator);
    if (coordinator === undefined) return undefined;
    return this.#context.call(coordinator, path, { ...body, classic: true }, timeoutMs);
  }

  #callAll(path: string, body: JsonObject, timeoutMs: number): Promise<Reply> {
    const { session, nodes } = this.#context;
    this.#requests += 1;
    const bodyWithId = { ...body, id: `${session}/${this.#requests}` };
    return new Promise((resolve) => {
      const replies: Reply[] = [];
      for (const node of nodes) {
        void this.#context.call(node, path, bodyWithId, timeoutMs).then((reply) => {
          replies.push(reply);
          if (reply.kind === 'answer') resolve(reply);
          else if (replies.length === nodes.length) resolve(combineFailures(replies));
        });
      }
    });
  }

  #rememberCoordinator(reply: Reply): void {
    const answer = reply.kind === 'answer' && isJsonObject(reply.body) ? reply.body : {};
    this.#coordinator = typeof answer.coordinator === 'string' ? answer.coordinator : null;
  }
}

export const fastClient: ClientFactory = (context) => {
  const proposer = new Proposer(context);
  const client = logClient({
    ...context,
    call: (_node, path, body, timeoutMs) => proposer.call(path, body, timeoutMs),
  });
  return {
    async invoke(invocation, timeoutMs) {
      const completion = await client.invoke(invocation, timeoutMs);
      // Even one request can get two slots. The session may have expired after the first copy was applied.
      const isOpen = completion.type === 'fail' && completion.error === 'session-expired';
      return isOpen ? { ...completion, type: 'info' } : completion;
    },
  };
};
