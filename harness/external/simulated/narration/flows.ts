/**
 * One direction of a connection, from program to program. The proxies in between may delay, split and cut the bytes,
 * but leave no hole. So a message has arrived when as many bytes have arrived as were sent up to its end.
 */
import { defined } from '../../../base/json.ts';
import type { ClientOperation } from '../../../client/caller.ts';
import type { Link } from '../../../cluster/cluster.ts';
import { readRequestLine, readStatus } from '../../../simulator/application/message-names.ts';
import type { TurnCause } from '../../../simulator/guard/supervisor.ts';
import type { Segment } from '../../../simulator/builtins/network/stream-end.ts';
import type { LossReason } from '../../../simulator/observer.ts';
import type { World } from '../../../simulator/world.ts';
import { type Message, readOutcome } from './words.ts';

const SIGNALS = { open: 'connect', refused: 'refusal', end: 'close', reset: 'reset' };

export interface Flow {
  /** Returns the type of the message that was sent, or undefined if the segment is not reported. */
  sent(segment: Segment): string | undefined;
  arrived?(segment: Segment): TurnCause | undefined;
  /** A proxy has dropped the message that ends at this position of the stream. */
  dropped?(position: number): void;
  /** The receiver is gone. */
  closed?(why?: LossReason): void;
}

export interface FlowContext {
  readonly world: World;
  /** The same number for the same message, and unique in the run. */
  getId(message: object): number;
}

/** From an instance to a database or another instance, or back. */
export class MessageFlow implements Flow {
  readonly #context: FlowContext;
  readonly #link: Link;
  readonly #decode: (bytes: Buffer) => Message[];
  /** The messages in transit. Data has its end position in the stream, and a signal such as `open` has its name. */
  readonly #pending = new Map<Message, number | string>();
  #sentBytes = 0;
  #arrivedBytes = 0;
  #isClosed = false;

  constructor(context: FlowContext, link: Link, decode: (bytes: Buffer) => Message[]) {
    this.#context = context;
    this.#link = link;
    this.#decode = decode;
  }

  sent(segment: Segment): string | undefined {
    const { world } = this.#context;
    const isSignal = typeof segment === 'string';
    if (isSignal && this.#isClosed) return undefined;
    const messages: Message[] = isSignal ? [{ message: { type: SIGNALS[segment] } }] : this.#decode(segment);
    if (!isSignal) this.#sentBytes += segment.length;
    const end = isSignal ? segment : this.#sentBytes;
    for (const decoded of messages) {
      const replyTo = decoded.replyTo && this.#context.getId(decoded.replyTo);
      this.#pending.set(decoded, end);
      world.note({
        what: 'send',
        ...this.#createEventFields(decoded),
        message: decoded.message,
        ...defined({ replyTo }),
      });
    }
    if (this.#isClosed) this.closed();
    return messages[0].message.type;
  }

  arrived(segment: Segment): TurnCause | undefined {
    if (typeof segment !== 'string') this.#arrivedBytes += segment.length;
    const messages = this.#take((end) =>
      typeof end === 'number' ? end <= this.#arrivedBytes : end === segment,
    );
    for (const decoded of messages)
      this.#context.world.note({ what: 'deliver', ...this.#createEventFields(decoded) });
    return messages.length === 0
      ? undefined
      : { what: 'message', from: this.#link.from, message: messages[0].message };
  }

  dropped(position: number): void {
    for (const decoded of this.#take((end) => end === position))
      this.#context.world.note({ what: 'drop', ...this.#createEventFields(decoded), why: 'lost' });
  }

  closed(why: LossReason = 'reset'): void {
    this.#isClosed = true;
    for (const decoded of this.#take(() => true))
      this.#context.world.note({ what: 'drop', ...this.#createEventFields(decoded), why });
  }

  #take(matches: (end: number | string) => boolean): Message[] {
    const taken = [...this.#pending].filter(([, end]) => matches(end)).map(([decoded]) => decoded);
    for (const decoded of taken) this.#pending.delete(decoded);
    return taken;
  }

  #createEventFields(decoded: Message): Link & { time: number; id: number } {
    return { time: this.#context.world.now, id: this.#context.getId(decoded), ...this.#link };
  }
}

interface Request extends ClientOperation {
  readonly http: string | undefined;
  end: number;
}

/**
 * From the harness to an instance. A request is named after the operation that makes it, so any protocol will do.
 * What no operation sends is a probe, or controls a fault.
 */
export class RequestFlow implements Flow {
  /** Set once the connection has passed the clients' proxy. `callsFunctions`: it serves what `start` has returned. */
  instance = { node: '', callsFunctions: false };
  /** The operation that has written last. */
  operation: ClientOperation | undefined;
  readonly #context: FlowContext;
  readonly #findOperation: () => ClientOperation | undefined;
  readonly #pending: Request[] = [];
  #unanswered: Request | undefined;
  #sentBytes = 0;
  #arrivedBytes = 0;

  constructor(context: FlowContext, findOperation: () => ClientOperation | undefined) {
    this.#context = context;
    this.#findOperation = findOperation;
  }

  sent(segment: Segment): string | undefined {
    if (typeof segment === 'string') return undefined;
    const operation = this.#findOperation();
    const http = readRequestLine(segment);
    const last = this.#pending.at(-1) ?? this.#unanswered;
    this.#sentBytes += segment.length;
    const end = this.#sentBytes;
    const continuesLastRequest = http === undefined && last !== undefined && operation === this.operation;
    if (continuesLastRequest) last.end = end;
    else if (operation !== undefined) this.#pending.push({ ...operation, http, end });
    this.operation = operation;
    return operation?.invocation.f;
  }

  arrived(segment: Segment): TurnCause | undefined {
    if (typeof segment !== 'string') this.#arrivedBytes += segment.length;
    let cause: TurnCause | undefined;
    while (this.#pending.length > 0 && this.#pending[0].end <= this.#arrivedBytes) {
      const [request] = this.#pending.splice(0, 1);
      const { invocation, process, invokedNs } = request;
      const http = this.instance.callsFunctions ? undefined : request.http;
      const body = defined({ http, key: invocation.key, value: invocation.value });
      this.#unanswered = request;
      this.#context.world.note({ what: 'request', ...this.#createEventFields(request), body });
      cause ??= { what: 'request', path: invocation.f, body: { process, invokedNs } };
    }
    return cause;
  }

  readonly responses: Flow = {
    sent: (segment) => {
      const request = this.#unanswered;
      if (request === undefined) return undefined;
      this.#unanswered = undefined;
      const { world } = this.#context;
      const fields = { what: 'reply', ...this.#createEventFields(request) } as const;
      if (typeof segment === 'string')
        world.note({ ...fields, kind: 'lost', answer: 'the connection ended' });
      else {
        const answer = this.instance.callsFunctions
          ? readOutcome(segment)
          : defined({ status: readStatus(segment), bytes: segment.length });
        world.note({ ...fields, kind: 'answer', answer });
      }
      return request.invocation.f;
    },
  };

  #createEventFields(request: Request): { time: number; id: number; node: string; path: string } {
    const time = this.#context.world.now;
    return { time, id: this.#context.getId(request), node: this.instance.node, path: request.invocation.f };
  }
}
