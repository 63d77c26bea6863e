/**
 * The client of a cluster with transactions. It sends each operation to the coordinator as one transaction. An aborted
 * transaction has no effect, so it is a `fail`; without an answer, its outcome is unknown.
 *
 * Steps that begin with ["begin"] are an interactive transaction (interactive-client.ts). After the faults, `in-doubt`
 * asks all nodes for transactions that are open or whose outcome they do not know, until there are none.
 */
import {
  completionOf,
  type ClientContext,
  type ClientFactory,
  type Completion,
  type Invocation,
} from '../../../harness/client/client.ts';
import { isJsonObject, type Json } from '../../../harness/base/json.ts';
import { callWhenUp } from '../call-when-up.ts';
import { withLargeValues } from '../large-values.ts';
import { interact, isScript } from './interactive-client.ts';
import { coordinatorOf } from './roles.ts';
import { isRead, type Step } from './steps.ts';

export const ACCOUNTS: readonly string[] = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];

const POLL_TIMEOUT_MS = 300;
const POLL_PAUSE_MS = 100;

const account = (name: Json): Json => ['account', name];

function transactionOf({ f, value }: Invocation): readonly Step[] {
  if (f === 'transfer' && isJsonObject(value)) {
    const { from = null, to = null, amount } = value;
    return [
      ['add', account(from), -Number(amount)],
      ['add', account(to), Number(amount)],
    ];
  }
  if (f === 'read') return ACCOUNTS.map((name) => ['r', account(name), null]);
  return value as unknown as readonly Step[];
}

function resultOf({ f, value }: Invocation, steps: readonly Step[]): Json {
  if (f === 'transfer') return value;
  return f === 'read' ? Object.fromEntries(ACCOUNTS.map((name, index) => [name, steps[index][2]])) : steps;
}

async function transact(
  context: ClientContext,
  invocation: Invocation,
  timeoutMs: number,
): Promise<Completion> {
  const coordinator = coordinatorOf(context.nodes);
  const steps = transactionOf(invocation);
  const reply = await callWhenUp(context, coordinator, 'transact', { steps }, timeoutMs);
  const completion = completionOf(reply, coordinator);
  if (completion.type !== 'ok') {
    const hasNoEffect = completion.type === 'info' && steps.every(isRead);
    return hasNoEffect ? { ...completion, type: 'fail' } : completion;
  }
  const performed = isJsonObject(completion.value) ? completion.value['steps'] : undefined;
  return { ...completion, value: resultOf(invocation, performed as unknown as readonly Step[]) };
}

/**
 * Polls until no node has a transaction in doubt. At the timeout it fails, and lists those transactions by node. Null
 * stands for a node that does not answer.
 */
async function waitUntilNoneInDoubt(context: ClientContext, timeoutMs: number): Promise<Completion> {
  const deadline = context.now() + timeoutMs - context.nodes.length * POLL_TIMEOUT_MS - POLL_PAUSE_MS;
  for (;;) {
    const found: Record<string, Json> = {};
    for (const node of context.nodes) {
      const reply = await context.call(node, 'in-doubt', { open: true }, POLL_TIMEOUT_MS);
      const transactions = reply.kind === 'answer' ? reply.body : null;
      if (!Array.isArray(transactions) || transactions.length > 0) found[node] = transactions;
    }
    if (Object.keys(found).length === 0) return { type: 'ok', value: null };
    if (context.now() > deadline) return { type: 'fail', error: found };
    await context.sleep(POLL_PAUSE_MS);
  }
}

export const client: ClientFactory = withLargeValues((context) => ({
  invoke(invocation, timeoutMs) {
    const { f, value } = invocation;
    if (f === 'in-doubt') return waitUntilNoneInDoubt(context, timeoutMs);
    return isScript(value) ? interact(context, value, timeoutMs) : transact(context, invocation, timeoutMs);
  },
}));
