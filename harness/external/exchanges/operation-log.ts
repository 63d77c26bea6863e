/** The exchanges of one operation while it runs. The observers in http.ts and traffic.ts fill them in. */
import { CUT, type Exchange, type OperationExchanges } from '../../history/external/exchange.ts';
import type { NodeId } from '../../node/program.ts';

export type OpenExchange = { -readonly [Field in keyof Exchange]: Exchange[Field] };

export interface LogContext {
  /** Nanoseconds since the start of the test. */
  now(): number;
  /** The node that has this address, `host:port`. */
  findNode(address: string): NodeId | undefined;
  noteSent(exchange: Exchange): void;
}

/** The most characters that are kept of a body, a path or an error. */
export const TEXT_MAX = 500;
/** An operation that retries for long keeps its first and its last exchanges, half of this number each. */
const EXCHANGES_MAX = 10;

export class OperationLog {
  readonly context: LogContext;
  /** The history's index of the invocation. Undefined if the history does not get this operation. */
  readonly operation: number | undefined;
  readonly node: string | undefined;
  readonly exchanges: OpenExchange[] = [];
  omitted = 0;
  /** Run by `settle`. They update the exchanges whose changes no event announces, such as counts of received bytes. */
  readonly #updates: (() => void)[] = [];

  constructor(context: LogContext, operation?: number, node?: string) {
    this.context = context;
    this.node = node;
    this.operation = operation;
  }

  begin(address: string, method?: string, path?: string): OpenExchange {
    const node = this.context.findNode(address);
    // All fields are there from the start, because V8 is slow with objects of many shapes.
    const exchange: OpenExchange = {
      node,
      address: node === undefined ? address : undefined,
      start: this.context.now(),
      end: undefined,
      method,
      path: path && cutText(path),
      headers: undefined,
      body: undefined,
      status: undefined,
      response: undefined,
      error: undefined,
      isSent: false,
      traffic: undefined,
    };
    this.exchanges.push(exchange);
    if (this.exchanges.length > EXCHANGES_MAX) {
      this.exchanges.splice(EXCHANGES_MAX / 2, 1);
      this.omitted++;
    }
    return exchange;
  }

  /** Call when the request has a connection. */
  markSent(exchange: OpenExchange): void {
    exchange.isSent = true;
    this.context.noteSent(exchange);
  }

  end(exchange: OpenExchange, error?: string): void {
    exchange.end ??= this.context.now();
    exchange.error ??= error && cutText(error);
  }

  onReturn(update: () => void): void {
    this.#updates.push(update);
  }

  /** Call when the client's function has returned or thrown. */
  settle(): void {
    if (this.#updates.length > 0) for (const update of this.#updates.splice(0)) update();
  }

  /** The line of a run's file. */
  format(): string {
    const { operation = -1, exchanges, omitted } = this;
    return JSON.stringify({
      operation,
      exchanges,
      omitted: omitted || undefined,
    } satisfies OperationExchanges);
  }
}

export function cutText(text: string): string {
  return text.length > TEXT_MAX ? text.slice(0, TEXT_MAX) + CUT : text;
}
