/** The client for a program outside the cluster. It retries at the next node only if a second copy does no harm. */
import type { JsonObject } from '../../harness/base/json.ts';
import type { ClientContext } from '../../harness/client/client.ts';
import type { Reply } from '../../harness/cluster/cluster.ts';
import { connect, type Addresses } from '../../harness/client/connection.ts';
import { waryCalls } from '../lib/wary-calls.ts';
import { RemoteFiles } from './remote.ts';

const TIMEOUT_MS = 30_000;
/** An upload is hidden until it is finished, and a piece fits at only one offset. */
const REPEATABLE: ReadonlySet<string> = new Set(['read', 'list', 'begin-upload', 'upload']);

/**
 * Connects to a `dfs` cluster at the addresses that `splitbrain up dfs` prints. An invalid operation, such as a write
 * to an existing path, rejects with a `Refusal` and has no effect. After any other error, the change may or may not
 * have happened.
 *
 * @example
 * const files = connectFiles(['http://127.0.0.1:41001', 'http://127.0.0.1:41002']);
 * await files.write('/notes/today', 'hello');
 * await files.readText('/notes/today'); // 'hello'
 */
export function connectFiles(addresses: Addresses): RemoteFiles {
  return new RemoteFiles(onAnyNode(connect(addresses)));
}

export function onAnyNode(context: ClientContext): (request: string, body: JsonObject) => Promise<Reply> {
  const call = waryCalls(context);
  const { nodes } = context;
  let first = 0;
  return async (request, body) => {
    const start = first;
    for (let tried = 1; ; tried++) {
      const reply = await call(nodes[(start + tried - 1) % nodes.length], request, body, TIMEOUT_MS);
      const neverArrived = reply.kind === 'refused' && reply.unreachable === true;
      if (reply.kind !== 'lost' && !neverArrived) return reply;
      first = (start + tried) % nodes.length;
      if (tried === nodes.length || !(neverArrived || REPEATABLE.has(request))) return reply;
    }
  };
}
