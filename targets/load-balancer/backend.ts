/**
 * A backend. It works on each request for a while, and is faster if it knows the key from earlier requests. So it pays
 * to send a key to the same backend again. Its answer has the body of the request, so a client can tell its own.
 *
 * The balancer repeats a request until it has an answer. The backend recognises a request that it is working on by its
 * id, and does not begin again.
 */
import { getOrInsert } from '../../harness/base/collections.ts';
import type { Json, JsonObject } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext } from '../../harness/node/program.ts';
import { pause, type CallHandler } from '../lib/calls.ts';
import { beginningOf } from '../lib/large-values.ts';

/** How long a request takes if its key is cached, if it is not, and on a rare path. */
const WORK_MS = { cached: 40, fresh: 100, rare: 450 };

export type Work = { readonly key: string; readonly body?: Json };

/** A message from a balancer: a request to work on, or the question whether the backend is up. */
type BackendCall = (Work & { readonly f: 'work'; readonly id: string }) | { readonly f: 'health' };

export function backend({ timers, failPoint, log, options }: NodeContext): CallHandler {
  /** The least recently used key comes first. */
  const cache = new Set<string>();
  const underWay = new Map<string, Promise<JsonObject>>();
  const work = async (id: string, { key, body }: Work): Promise<JsonObject> => {
    const cached = cache.has(key);
    always(!underWay.has(id), 'a backend works on a request once at a time');
    const usualMs = cached ? WORK_MS.cached : WORK_MS.fresh;
    await pause(timers, rarely('work slowly') ? WORK_MS.rare : usualMs);
    failPoint('work-done');
    cache.delete(key);
    const [leastRecentlyUsed] = cache.add(key);
    if (cache.size > Number(options.keysMax)) cache.delete(leastRecentlyUsed);
    always(
      cache.has(key) && cache.size <= Number(options.keysMax),
      'a backend caches the last key within its limit',
    );
    sometimes(!cache.has(leastRecentlyUsed), 'a backend forgets a key');
    underWay.delete(id);
    if (body === undefined) return { cached };
    // The checker `own-answer` takes this as the proof that the body reached a backend.
    log.info('worked', { body: beginningOf(body) });
    return { cached, body };
  };
  return (_from, request) => {
    const call = request as BackendCall;
    if (call.f === 'health') return {};
    sometimes(underWay.has(call.id), 'a request arrives again during its work');
    return getOrInsert(underWay, call.id, () => work(call.id, call));
  };
}
