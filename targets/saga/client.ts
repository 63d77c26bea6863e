/**
 * The client of both forms of sagas. An operation's value is the request for its saga. A choreographed saga is sent to
 * the service of its first step, every other one to the orchestrator. A `polled` one goes through saga-client.ts.
 */
import { transactionsOf, type Plan } from '../../checkers/commit/saga/plan.ts';
import {
  completionOf,
  type ClientContext,
  type ClientFactory,
  type Completion,
} from '../../harness/client/client.ts';
import { messageOf } from '../../harness/base/errors.ts';
import { isJsonObject, asList, type Json, type JsonObject } from '../../harness/base/json.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { callWhenUp } from '../lib/call-when-up.ts';
import { ORCHESTRATOR, SERVICES } from './roles.ts';
import { sagaClient, type NewSaga } from './saga-client.ts';

const POLL_MS = 100;
/** The part of the operation's time that is reserved for reading the ledgers. */
const READ_MS = 1000;

type Ask = (node: NodeId, path: string, body?: JsonObject) => Promise<Json>;

/** The parts of an answer to `ledger` that are split if they are large. */
type Piece = { readonly entries: readonly Json[]; readonly items: JsonObject; readonly next?: JsonObject };

export const client: ClientFactory = (context) => ({
  async invoke({ f, value }, timeoutMs) {
    if (f === 'audit') return audit(context, timeoutMs);
    if (f === 'ticket') return ticket(context, timeoutMs);
    const { choreographed = false, polled = false, ...request } = isJsonObject(value) ? value : {};
    if (polled === true) return poll(context, request as NewSaga, timeoutMs);
    const node =
      choreographed === true ? SERVICES[transactionsOf(request['plan'] as Plan)[0].at] : ORCHESTRATOR;
    const reply = await callWhenUp(context, node, 'saga', request, timeoutMs);
    // The node has not admitted this request, but an earlier copy of it may have run.
    if (reply.kind === 'refused' && reply.details['compensated'] !== true)
      return { type: 'fail', error: { notAdmitted: reply.error }, node };
    return completionOf(reply, node);
  },
});

async function ticket(context: ClientContext, timeoutMs: number): Promise<Completion> {
  return completionOf(await callWhenUp(context, ORCHESTRATOR, 'ticket', {}, timeoutMs), ORCHESTRATOR);
}

async function poll(context: ClientContext, saga: NewSaga, timeoutMs: number): Promise<Completion> {
  const node = ORCHESTRATOR;
  try {
    const outcome = await sagaClient(context).run(saga, timeoutMs);
    if (outcome.state === 'done') return { type: 'ok', value: outcome.results, node };
    if (outcome.state === 'compensated') return { type: 'fail', error: outcome.why, node };
    return { type: 'info', error: outcome.state, node };
  } catch (error) {
    return { type: 'info', error: messageOf(error), node };
  }
}

/** Waits until no saga is under way, and returns the ledger of each service. */
async function audit(context: ClientContext, timeoutMs: number): Promise<Completion> {
  const deadline = context.now() + timeoutMs;
  const ask: Ask = async (node, path, body = {}) => {
    const reply = await context.call(node, path, body, Math.max(1, deadline - context.now()));
    if (reply.kind === 'answer') return reply.body;
    throw new Error(`${node}: ${reply.error}`);
  };
  try {
    const unfinished = await waitForEnd(context, ask, deadline - READ_MS);
    if (unfinished.length > 0) return { type: 'fail', error: { unfinished } };
    const ledgers = Object.entries(SERVICES).map(async ([name, node]) => [name, await readLedger(ask, node)]);
    return { type: 'ok', value: Object.fromEntries(await Promise.all(ledgers)) as Json };
  } catch (error) {
    // An audit changes nothing.
    return { type: 'fail', error: messageOf(error) };
  }
}

async function readLedger(ask: Ask, node: NodeId, from: JsonObject = {}): Promise<Piece> {
  const { next, ...piece } = (await ask(node, 'ledger', from)) as Piece;
  if (next === undefined) return piece;
  const rest = await readLedger(ask, node, next);
  return { ...rest, entries: [...piece.entries, ...rest.entries], items: { ...piece.items, ...rest.items } };
}

/** Waits for all sagas to end, but not beyond `until`. Returns those that are still under way. */
async function waitForEnd(context: ClientContext, ask: Ask, until: number): Promise<readonly Json[]> {
  for (;;) {
    const lists = await Promise.all(context.nodes.map((node) => ask(node, 'unfinished')));
    const unfinished = lists.flatMap((list) => asList(list));
    if (unfinished.length === 0 || context.now() + POLL_MS > until) return unfinished;
    await context.sleep(POLL_MS);
  }
}
