/**
 * The client of registers. Every node can perform its operations. It begins with its own node each time, and then asks
 * the others. So the clients stay spread over all nodes, and a frozen node cannot hold them all up.
 *
 * A write that was refused had no effect, and is tried again. One that got no answer may have taken effect, and must
 * not do so twice, so its outcome is unknown. A read has no effect and can be tried again in any case.
 */
import type { ClientFactory, Completion } from '../../harness/client/client.ts';
import { isJsonObject } from '../../harness/base/json.ts';
import { withLargeValues } from '../lib/large-values.ts';
import { waryCalls } from '../lib/wary-calls.ts';

const READ_TIMEOUT_MS = 1000;
const BACK_OFF_MS_MAX = 50;

export const registerClient: ClientFactory = withLargeValues((context) => {
  const call = waryCalls(context);
  return {
    async invoke({ f, key = null, value }, timeoutMs): Promise<Completion> {
      const deadline = context.now() + timeoutMs;
      const isRead = f === 'read';
      const body = isRead ? { key } : { key, value };
      const { nodes } = context;
      const first = Math.max(0, nodes.indexOf(context.node));
      for (let attempt = 0; ; attempt++) {
        const node = nodes[(first + attempt) % nodes.length];
        const leftMs = Math.max(1, deadline - context.now());
        const reply = await call(node, f, body, isRead ? Math.min(leftMs, READ_TIMEOUT_MS) : leftMs);
        if (reply.kind === 'answer') {
          const answer = isJsonObject(reply.body) ? reply.body : {};
          return { type: 'ok', value: isRead ? (answer.value ?? null) : value, node };
        }
        const { error } = reply;
        if (reply.kind === 'lost' && !isRead) return { type: 'info', error, node };
        const isHopeless = error.startsWith('bad-request') || context.now() + BACK_OFF_MS_MAX >= deadline;
        if (isHopeless) return { type: 'fail', error, node };
        await context.sleep(context.random.between(0, BACK_OFF_MS_MAX));
      }
    },
  };
});
