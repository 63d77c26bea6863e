/**
 * Sends a client's request to one particular node, and retries while that node is down. Such a retry is safe, because
 * nothing was sent. Once the request may have arrived, the client stops, because the effect must not happen twice.
 */
import type { ClientContext } from '../../harness/client/client.ts';
import type { Reply } from '../../harness/cluster/cluster.ts';
import type { JsonObject } from '../../harness/base/json.ts';
import type { NodeId } from '../../harness/node/program.ts';

/** Without a pause, a dead node would fill the history with failures and unknown outcomes. */
const PAUSE_MS = 100;

export async function callWhenUp(
  context: ClientContext,
  node: NodeId,
  path: string,
  body: JsonObject,
  timeoutMs: number,
): Promise<Reply> {
  const deadline = context.now() + timeoutMs;
  for (;;) {
    const reply = await context.call(node, path, body, Math.max(1, deadline - context.now()));
    const isDown = reply.kind === 'refused' && reply.unreachable === true;
    const gotThrough = reply.kind !== 'lost' && !isDown;
    if (gotThrough || context.now() + PAUSE_MS >= deadline) return reply;
    // A lost request gets the pause too, but is not sent again.
    await context.sleep(PAUSE_MS);
    if (!isDown) return reply;
  }
}
