/**
 * Wrong on purpose: the store sends each invalidation once, and assumes that it arrived.
 *
 * If the network loses one, the cache server keeps the old value, and later answers of the store make it look fresh.
 */
import type { NodeId } from '../../../harness/node/program.ts';
import type { Changed } from '../messages.ts';
import { cacheProgram } from '../program.ts';
import { Store } from '../store.ts';

class SentOnce extends Store {
  readonly #sent = new Map<NodeId, number>();

  protected override changedAfter(since: number, server: NodeId): Changed {
    const from = Math.max(since, this.#sent.get(server) ?? 0);
    const changed = super.changedAfter(from, server);
    if (changed !== 'all') this.#sent.set(server, Math.max(from, ...Object.values(changed)));
    return changed;
  }
}

export const node = cacheProgram({ Store: SentOnce });
