/**
 * Typed requests to other nodes, and the choice among servers that could all answer one.
 *
 * A dead server and a busy one look alike. So a request that is late stays open while another server is asked as well.
 * The late server is a suspect until it answers a ping, and suspects are asked only if the others are not enough. So a
 * dead server delays only one request, and the work of a busy server is not wasted.
 */
import type { Json, JsonObject } from '../../harness/base/json.ts';
import { rarely } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId } from '../../harness/node/program.ts';
import { Calls, WithBytes, type Transfer } from '../lib/calls.ts';
import type { Answer, Handlers, Request, RequestName } from './messages.ts';

const TIMEOUT_MS = 5000;
/** An answer is late after `ms`, plus the time to transfer its bytes at `bytesPerMs`. */
const LATE = { ms: 500, bytesPerMs: 2500 };

interface GatherOptions extends Partial<Transfer> {
  /** How many answers to wait for, as long as no server is late. */
  readonly wanted: number;
  /** How many answers to wait for even if servers are late, until the timeout. */
  readonly needed: number;
}

type Handler = (request: Json, from: NodeId, bytes: Uint8Array) => Promise<Json | Uint8Array>;

export class Peers {
  readonly #context: NodeContext;
  readonly #calls: Calls;
  readonly #suspects = new Set<NodeId>();
  /** The requests being handled. Their duplicates are dropped, so that a slow node does not get even more work. */
  readonly #handling = new Set<string>();
  #handlers: Partial<Record<string, unknown>> = {};
  #count = 0;

  constructor(context: NodeContext) {
    this.#context = context;
    this.#calls = new Calls(context, (from, message, bytes) => this.#handle(from, message, bytes));
  }

  serve(handlers: Partial<Handlers<RequestName>>): void {
    this.#handlers = handlers;
  }

  /** Resolves with null if the node cannot serve the request, and with undefined if it does not answer. */
  async ask<F extends RequestName>(
    to: NodeId,
    f: F,
    request: Request<F>,
    transfer: Partial<Transfer> = {},
  ): Promise<Answer<F> | null | undefined> {
    const message = { f, call: ++this.#count, body: request as Json };
    const answer = await this.#calls.transfer(to, message, { timeoutMs: TIMEOUT_MS, ...transfer });
    if (answer === undefined) return undefined;
    return ('value' in answer.body ? answer.body.value : answer.bytes) as Answer<F> | null;
  }

  /** Asks as few of the servers as possible, in their order. The result can have fewer answers than are needed. */
  gather<F extends RequestName>(
    servers: readonly NodeId[],
    f: F,
    request: Request<F>,
    { wanted, needed, ...transfer }: GatherOptions,
  ): Promise<Map<NodeId, Answer<F>>> {
    const lateMs = LATE.ms + (transfer.bytes?.length ?? transfer.answerBytes ?? 0) / LATE.bytesPerMs;
    const unasked = servers.toSorted((a, b) => Number(this.#suspects.has(a)) - Number(this.#suspects.has(b)));
    const answers = new Map<NodeId, Answer<F>>();
    // The servers that have not responded yet, and those of them that are not late.
    const pending = new Set<NodeId>();
    const onTime = new Set<NodeId>();
    return new Promise((resolve) => {
      const proceed = (): void => {
        while (unasked.length > 0) {
          const goal = this.#suspects.has(unasked[0]) ? needed : wanted;
          if (answers.size + onTime.size >= goal) break;
          void askOne(unasked.splice(0, 1)[0]);
        }
        const isEnough = answers.size >= (onTime.size === 0 ? needed : wanted);
        if (!isEnough && pending.size > 0) return;
        // Late responses call `proceed` again, and must not cause further requests.
        unasked.length = 0;
        resolve(new Map(answers));
      };
      const askOne = async (server: NodeId): Promise<void> => {
        pending.add(server);
        onTime.add(server);
        const cancel = this.#context.timers.after(rarely('take an answer for late') ? 0 : lateMs, () => {
          onTime.delete(server);
          void this.#suspect(server);
          proceed();
        });
        const answer = await this.ask(server, f, request, transfer);
        cancel();
        pending.delete(server);
        onTime.delete(server);
        if (answer !== null && answer !== undefined) answers.set(server, answer);
        proceed();
      };
      proceed();
    });
  }

  /** Reads from one of the servers, and from this node if possible. Undefined if none has the bytes intact. */
  async read(servers: readonly NodeId[], request: Request<'read'>): Promise<Uint8Array | undefined> {
    const gathering = { wanted: 1, needed: 1, answerBytes: request.range.length };
    const { id, random } = this.#context;
    const ordered = random.shuffle(servers).sort((a, b) => Number(b === id) - Number(a === id));
    const [bytes] = (await this.gather(ordered, 'read', request, gathering)).values();
    return bytes;
  }

  async #suspect(server: NodeId): Promise<void> {
    if (this.#suspects.has(server)) return;
    this.#suspects.add(server);
    await this.ask(server, 'ping', null, { timeoutMs: Infinity });
    this.#suspects.delete(server);
  }

  async #handle(
    from: NodeId,
    message: JsonObject,
    bytes: Uint8Array,
  ): Promise<JsonObject | WithBytes | undefined> {
    const { f, call, body } = message as { f: string; call: number; body: Json };
    const handler = this.#handlers[f] as Handler | undefined;
    const name = `${from}/${call}`;
    if (handler === undefined || this.#handling.has(name)) return undefined;
    this.#handling.add(name);
    const value = await handler(body, from, bytes);
    this.#handling.delete(name);
    return value instanceof Uint8Array ? new WithBytes({}, value) : { value };
  }
}
