/** The client. Each process prefers one balancer, and retries at the other. Requests are idempotent. */
import { completionOf, type ClientFactory, type Completion } from '../../harness/client/client.ts';
import { isJsonObject, type Json } from '../../harness/base/json.ts';
import { withLargeValues } from '../lib/large-values.ts';
import { BALANCERS } from './members.ts';

/** Timeout of a request to a balancer, which may have to wait for a dead backend first. */
const BALANCER_MS = 1500;
const PAUSE_MS = 100;

function bodyOf(answer: Json): Json {
  return isJsonObject(answer) && 'body' in answer ? answer.body : null;
}

export const client: ClientFactory = withLargeValues((context) => ({
  async invoke({ f, key = null, value }, timeoutMs) {
    const request = f === 'send' ? { key, body: value } : { key: value };
    const deadline = context.now() + timeoutMs;
    let unknownOutcome: Completion | undefined;
    for (let attempt = context.process; ; attempt++) {
      const balancer = BALANCERS[attempt % BALANCERS.length];
      const leftMs = Math.max(1, deadline - context.now());
      const reply = await context.call(balancer, 'request', request, Math.min(leftMs, BALANCER_MS));
      const completion = completionOf(reply, balancer);
      if (completion.type === 'ok')
        return f === 'send' ? { ...completion, value: bodyOf(completion.value) } : completion;
      // Once an outcome is unknown, it stays so: a later refusal does not mean that the request was not done.
      if (completion.type === 'info') unknownOutcome = completion;
      if (context.now() + PAUSE_MS >= deadline) return unknownOutcome ?? completion;
      await context.sleep(PAUSE_MS);
    }
  },
}));
