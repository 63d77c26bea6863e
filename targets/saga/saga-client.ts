/**
 * The client for users' programs, which starts sagas and reads their outcomes. It repeats a request whose response is
 * lost. That is safe, because every copy has the same id and ticket.
 */
import type { Plan } from '../../checkers/commit/saga/plan.ts';
import { received, type Json, type JsonObject } from '../../harness/base/json.ts';
import type { ClientContext } from '../../harness/client/client.ts';
import { connect, type Addresses } from '../../harness/client/connection.ts';
import type { SagaOutcome } from './daemon.ts';
import type { Step } from './request.ts';

const TIMEOUT_MS = 30_000;
/** The pause between two requests. It doubles each time. */
const PAUSE_MS = { first: 10, longest: 500 };

/** A saga to start. In each step, `at` selects one of the steps given to `sagaNode`, and defaults to `step`. */
export type NewSaga = {
  /** A unique name for the saga. Starting it again with the same id and plan has no effect. */
  readonly id: string;
  /** The steps, and the order in which they run. */
  readonly plan: Plan<Omit<Step, 'at'> & { readonly at?: string }>;
  /** Set to true to lock each `item` of this saga's steps against other sagas until this saga ends. Default: false. */
  readonly isolated?: boolean;
  /**
   * A ticket from `SagaClient.ticket()`, with which the node rejects a late duplicate of the saga. If you may retry
   * this saga much later, store the ticket together with `id`. Default: a new ticket.
   */
  readonly ticket?: string;
};

/**
 * A client for a saga orchestrator. Every method rejects if the node rejects the request or does not respond within
 * `timeoutMs` (default: 30,000).
 */
export interface SagaClient {
  /** Starts the saga and waits for it to finish. The returned state is `running` if the timeout expires first. */
  run(saga: NewSaga, timeoutMs?: number): Promise<SagaOutcome>;
  /** Resolves as soon as the saga is certain to run. A second call with the same id and plan has no effect. */
  start(saga: NewSaga, timeoutMs?: number): Promise<void>;
  /** Returns the current state of the saga with this ID. */
  outcome(id: string, timeoutMs?: number): Promise<SagaOutcome>;
  /** Returns a ticket, which lets the node reject a duplicate saga even after it has purged the saga's ID. */
  ticket(timeoutMs?: number): Promise<string>;
}

/**
 * Creates a client for a saga orchestrator, which must be the first node in `addresses`.
 *
 * @example await connectSagas(addresses).run({ id: 'order 7', plan: { step: 'charge', input: 30 } })
 */
export function connectSagas(addresses: Addresses): SagaClient {
  return sagaClient(connect(addresses));
}

export function sagaClient(context: ClientContext): SagaClient {
  const [node] = context.nodes;
  const deadlineAfter = (timeoutMs = TIMEOUT_MS): number => context.now() + timeoutMs;

  /** Repeats the request until an answer is final. At the deadline, returns the latest response if there is one. */
  async function ask<Answer extends Json>(
    path: string,
    body: JsonObject,
    deadline: number,
    isFinal: (answer: Answer) => boolean = () => true,
  ): Promise<Answer> {
    let answer: Answer | undefined;
    for (let pauseMs = PAUSE_MS.first; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS.longest)) {
      const reply = await context.call(node, path, body, Math.max(1, deadline - context.now()));
      if (reply.kind === 'refused' && !isTemporary(reply))
        throw new Error(`${node} refused "${path}": ${reply.error}`);
      if (reply.kind === 'answer') answer = reply.body as Answer;
      const isLate = context.now() + pauseMs >= deadline;
      if (answer !== undefined && (isLate || isFinal(answer))) return answer;
      if (isLate && reply.kind !== 'answer')
        throw new Error(`${node} did not respond to the request "${path}": ${reply.error}`);
      await context.sleep(pauseMs);
    }
  }

  async function start(saga: NewSaga, deadline: number): Promise<number> {
    // Copied first, because the caller may change its plan. A plan that is not JSON fails here, before any request.
    const copy = received(saga) as JsonObject;
    const ticket = saga.ticket ?? (await ask<string>('ticket', {}, deadline));
    return (await ask<{ number: number }>('start', { ...copy, ticket }, deadline)).number;
  }

  return {
    async run(saga, timeoutMs) {
      const deadline = deadlineAfter(timeoutMs);
      const { id } = saga;
      const number = await start(saga, deadline);
      return ask<SagaOutcome>('outcome', { id, number }, deadline, ({ state }) => state !== 'running');
    },
    async start(saga, timeoutMs) {
      await start(saga, deadlineAfter(timeoutMs));
    },
    outcome: (id, timeoutMs) => ask('outcome', { id }, deadlineAfter(timeoutMs)),
    ticket: (timeoutMs) => ask('ticket', {}, deadlineAfter(timeoutMs)),
  };
}

/** Whether the node may accept the same request later: it is down, starting or busy. */
function isTemporary({ error }: { readonly error: string }): boolean {
  return !/^(bad-request|forgotten):/.test(error);
}
