/**
 * Requests from one node to another, with an answer. The network loses, repeats and reorders messages, so a request is
 * sent again until its answer arrives or its time is up. The receiver may therefore handle a request several times, and
 * its handler must give the same effect and the same answer each time.
 *
 * A request without an answer tells the sender nothing: the receiver may have acted, may still act, or may be dead.
 */
import { isJsonObject, received, type Json, type JsonObject } from '../../harness/base/json.ts';
import { always, rarely } from '../../harness/node/assertions.ts';
import type { NodeContext, NodeId, NodeTimers } from '../../harness/node/program.ts';

/** The interval between retries doubles from the first to the longest, to spare a node that is slow. */
const FIRST_RETRY_MS = 100;
const LONGEST_RETRY_MS = 1000;
/** A large transfer is not repeated before it could have arrived at this rate. Early copies would only slow it down. */
const BYTES_PER_MS = 1000;
/** A duplicate that is sent within this time often arrives while the receiver still works on the request. */
const EARLY_DUPLICATE_MS = 5;

const NO_BYTES = new Uint8Array();

export class WithBytes {
  readonly body: JsonObject;
  readonly bytes: Uint8Array;

  constructor(body: JsonObject, bytes: Uint8Array = NO_BYTES) {
    this.body = body;
    this.bytes = bytes;
  }
}

type Answer = JsonObject | WithBytes | undefined;

/** Handles a request, whose binary part may be empty. If it returns undefined, the sender asks again later. */
export type CallHandler = (from: NodeId, request: JsonObject, bytes: Uint8Array) => Answer | Promise<Answer>;

export interface Transfer {
  readonly timeoutMs: number;
  readonly bytes?: Uint8Array;
  readonly answerBytes?: number;
}

export function pause(timers: NodeTimers, ms: number): Promise<void> {
  return new Promise((resolve) => void timers.after(ms, resolve));
}

export class Calls {
  readonly #context: NodeContext;
  readonly #handler: CallHandler;
  /** Unique to this start of the node, so that an answer to an earlier incarnation is never mistaken for a new one. */
  readonly incarnation: string;
  readonly #pending = new Map<string, (answer: JsonObject, bytes?: Uint8Array) => void>();
  #count = 0;

  constructor(context: NodeContext, handler: CallHandler) {
    this.#context = context;
    this.#handler = handler;
    this.incarnation = `${context.clock.wall()}/${context.random.next()}`;
    context.network.receive((from, message, bytes) => void this.#receive(from, message, bytes));
  }

  /** Resolves with the answer, or with undefined if none arrives in time. Without a limit, it asks for ever. */
  ask(to: NodeId, request: JsonObject, timeoutMs = Infinity): Promise<JsonObject | undefined> {
    return new Promise((resolve) => this.#call(to, request, { timeoutMs }, resolve));
  }

  transfer(to: NodeId, request: JsonObject, transfer: Transfer): Promise<WithBytes | undefined> {
    return new Promise((resolve) => {
      this.#call(to, request, transfer, (answer, bytes) => resolve(answer && new WithBytes(answer, bytes)));
    });
  }

  #call(
    to: NodeId,
    request: JsonObject,
    { timeoutMs, bytes, answerBytes = 0 }: Transfer,
    done: (answer?: JsonObject, bytes?: Uint8Array) => void,
  ): void {
    const { clock, random, timers } = this.#context;
    const id = `${this.incarnation}/${++this.#count}`;
    const deadline = clock.monotonic() + timeoutMs;
    const travelMs = ((bytes?.length ?? 0) + answerBytes) / BYTES_PER_MS;
    let retryMs = FIRST_RETRY_MS;
    let cancelRetry = (): void => undefined;
    const settle: typeof done = (...answer) => {
      cancelRetry();
      this.#pending.delete(id);
      done(...answer);
    };
    const send = (): void => {
      const leftMs = deadline - clock.monotonic();
      if (leftMs <= 0) {
        settle();
        return;
      }
      this.#send(to, { id, request }, bytes);
      cancelRetry = timers.after(Math.min(leftMs, retryMs + travelMs), send);
      retryMs = Math.min(2 * retryMs, LONGEST_RETRY_MS);
    };
    always(!this.#pending.has(id), 'no two open calls have the same id');
    this.#pending.set(id, settle);
    send();
    if (rarely('repeat a request early')) {
      timers.after(random.between(0, EARLY_DUPLICATE_MS) + travelMs, () => {
        if (this.#pending.has(id)) this.#send(to, { id, request }, bytes);
      });
    }
  }

  #send(to: NodeId, message: Json, bytes?: Uint8Array): void {
    const { id, network } = this.#context;
    if (to !== id) network.send(to, message, bytes);
    else void Promise.resolve(received(message)).then((copy) => this.#receive(id, copy, bytes));
  }

  async #receive(from: NodeId, message: Json, bytes: Uint8Array = NO_BYTES): Promise<void> {
    if (!isJsonObject(message) || typeof message.id !== 'string') return;
    const { id, request = null, answer = null } = message;
    if (isJsonObject(answer)) this.#pending.get(id)?.(answer, bytes);
    if (!isJsonObject(request)) return;
    const result = await this.#handler(from, request, bytes);
    if (result instanceof WithBytes) this.#send(from, { id, answer: result.body }, result.bytes);
    else if (result !== undefined) this.#send(from, { id, answer: result });
  }
}
