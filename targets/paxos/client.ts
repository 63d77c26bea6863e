/**
 * The client of consensus. It asks one node after another, because every node can get a value chosen. Retries
 * are harmless: an instance chooses one value, however often values are proposed.
 *
 * Outcomes: `ok` with the chosen value; `fail` if every attempt was refused, because then none had an effect;
 * `info` if one may have had an effect. Reads have no effect, so a read without an answer is a `fail`.
 */
import type { ClientFactory, Completion } from '../../harness/client/client.ts';
import { isJsonObject } from '../../harness/base/json.ts';
import { withLargeValues } from '../lib/large-values.ts';

const ATTEMPT_TIMEOUT_MS = 800;
const BACK_OFF_MS_MAX = 50;

export const consensusClient: ClientFactory = withLargeValues((context) => {
  const { random } = context;
  let node = context.node;
  return {
    async invoke({ f, key = null, value }, timeoutMs): Promise<Completion> {
      const deadline = context.now() + timeoutMs;
      let uncertain = false;
      let error = 'timed out';
      for (let leftMs = timeoutMs; leftMs > 0; leftMs = deadline - context.now()) {
        const body = f === 'read' ? { key } : { key, value };
        const reply = await context.call(node, f, body, Math.min(leftMs, ATTEMPT_TIMEOUT_MS));
        if (reply.kind === 'answer' && isJsonObject(reply.body)) {
          return { type: 'ok', value: reply.body.value ?? null, node };
        }
        if (reply.kind !== 'refused') uncertain = true;
        error = `${node}: ${reply.kind === 'answer' ? 'the answer is no object' : reply.error}`;
        // Every node would refuse a malformed request.
        if (reply.kind === 'refused' && reply.error.startsWith('bad-request')) break;
        const { nodes } = context;
        node = nodes[(nodes.indexOf(node) + 1) % nodes.length];
        await context.sleep(
          Math.min(random.between(0, BACK_OFF_MS_MAX), Math.max(0, deadline - context.now())),
        );
      }
      return { type: uncertain && f !== 'read' ? 'info' : 'fail', error, node };
    },
  };
});
