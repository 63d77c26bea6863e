/**
 * Requests to other nodes. This layer merges the views that messages carry, and limits the bytes on each link. Most
 * requests and answers are small, and go out at once. Large ones go to each peer one at a time, because a link drops
 * messages when its queue is full.
 */
import type { JsonObject } from '../../harness/base/json.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import { Calls } from '../lib/calls.ts';
import type { Exchange, Exchanged, Message } from './messages.ts';
import type { Replica } from './replica.ts';
import { isSmall, piecesOf, SMALL_BYTES_MAX, type Versions } from './versions.ts';
import type { View } from './view.ts';

/** Time that another node has for a step of a repair. */
export const REPAIR_MS = 500;
/** Additional time for a large request or response, including the wait for earlier ones. */
const LARGE_MS = 2000;
/** Makes `Calls` wait a second before it repeats a large request. */
const LARGE_BYTES = 1e6;

type Result = JsonObject | undefined;
/** Without a result, the receiver has rejected the request. */
type Answer = { readonly view: View; readonly result?: JsonObject };

/** Returns undefined to reject the request. */
type Handler = (from: NodeId, message: Message) => Result | Promise<Result>;

export class Peers {
  readonly #context: NodeContext;
  readonly #replica: Replica;
  readonly #handler: Handler;
  readonly #calls: Calls;
  readonly #lastLarge = new Map<NodeId, Promise<unknown>>();

  constructor(context: NodeContext, replica: Replica, handler: Handler) {
    this.#context = context;
    this.#replica = replica;
    this.#handler = handler;
    this.#calls = new Calls(context, async (from, request): Promise<Answer> => {
      const message = request as Message;
      replica.learn(message.view);
      const result = await handler(from, message);
      return { view: replica.view, ...(result && { result }) };
    });
  }

  /** Asks a node, which can be this one. Undefined if the node rejects the request or does not answer in time. */
  async ask(node: NodeId, message: Message, timeoutMs: number): Promise<Result> {
    if (node === this.#context.id) return this.#handler(node, message);
    const answer = (await (message.f === 'exchange' && this.#isLarge(message)
      ? this.#askLarge(node, message, timeoutMs + LARGE_MS)
      : this.#calls.ask(node, message, timeoutMs))) as Answer | undefined;
    if (answer !== undefined) this.#replica.learn(answer.view);
    return answer?.result;
  }

  exchange(node: NodeId, request: Exchange, timeoutMs: number): Promise<Exchanged | undefined> {
    return this.ask(node, request, timeoutMs) as Promise<Exchanged | undefined>;
  }

  /** Sends stored versions to these owners, in pieces. True if all of them have confirmed all pieces. */
  async push(owners: readonly NodeId[], key: string, versions: Versions): Promise<boolean> {
    const { view } = this.#replica;
    const pushTo = async (owner: NodeId): Promise<boolean> => {
      for (const piece of piecesOf(versions, this.#replica.options.pieceBytes)) {
        const request: Exchange = { f: 'exchange', view, kind: 'repair', key, versions: piece };
        if ((await this.ask(owner, request, REPAIR_MS)) === undefined) return false;
      }
      return true;
    };
    return owners.length > 0 && !(await Promise.all(owners.map(pushTo))).includes(false);
  }

  #isLarge({ versions, except }: Exchange): boolean {
    return !isSmall(versions) || (except !== undefined && this.#replica.options.pieceBytes > SMALL_BYTES_MAX);
  }

  #askLarge(node: NodeId, request: Message, limitMs: number): Promise<Result> {
    const { clock } = this.#context;
    const deadline = clock.monotonic() + limitMs;
    const answer = Promise.resolve(this.#lastLarge.get(node)).then(async () => {
      const timeoutMs = deadline - clock.monotonic();
      return (await this.#calls.transfer(node, request, { timeoutMs, answerBytes: LARGE_BYTES }))?.body;
    });
    // The next request needs only the end of this one, and must not keep its answer in memory.
    const ended = answer.then(() => undefined);
    this.#lastLarge.set(node, ended);
    return answer;
  }
}
