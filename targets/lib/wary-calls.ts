/**
 * Requests of a client that can choose among nodes. A paused node accepts a request and does not answer. The client
 * must not send that write elsewhere, because it may still take effect. So the client first pings a node that has not
 * answered lately, and avoids the node for a while if the ping times out. A busy client needs no pings.
 */
import type { ClientContext } from '../../harness/client/client.ts';
import type { NodeId } from '../../harness/node/program.ts';

const PING_TIMEOUT_MS = 500;
/** How long an answer counts as a sign that the node is up, and silence as a sign that it is not. */
const TRUST_MS = 1000;

/** Like `context.call`, but a request to a silent node is not sent. The node is then `unreachable`. */
export function waryCalls(context: ClientContext): ClientContext['call'] {
  const liveness = new Map<NodeId, { readonly isSilent: boolean; readonly until: number }>();
  const remember = (node: NodeId, isSilent: boolean): void =>
    void liveness.set(node, { isSilent, until: context.now() + TRUST_MS });
  return async (node, path, body, timeoutMs) => {
    const deadline = context.now() + timeoutMs;
    // With a shorter ping, a slow node would be mistaken for a silent one.
    const hasTimeToPing = timeoutMs >= PING_TIMEOUT_MS;
    const last = liveness.get(node);
    if (last === undefined || context.now() >= last.until) {
      liveness.delete(node);
      if (hasTimeToPing) {
        const ping = await context.call(node, '_/status', {}, PING_TIMEOUT_MS);
        remember(node, ping.kind === 'lost');
      }
    }
    if (liveness.get(node)?.isSilent === true)
      return { kind: 'refused', error: `${node} is silent`, details: {}, unreachable: true };
    const reply = await context.call(node, path, body, Math.max(1, deadline - context.now()));
    if (reply.kind === 'lost') liveness.delete(node);
    else remember(node, false);
    return reply;
  };
}
