/**
 * A backend. It works on each request for a while, and is faster if it has the key in its cache. Its response repeats
 * the request's body, so that a client can check that the response is for its own request.
 *
 * The balancer repeats a request until it has a response, so the backend recognises requests in progress by their id.
 */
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
  const inProgress = new Map<string, Promise<JsonObject>>();
  const work = async (id: string, { key, body }: Work): Promise<JsonObject> => {
    const cached = cache.has(key);
    always(!inProgress.has(id), 'a backend works on a request once at a time');
    const workMs = cached ? WORK_MS.cached : WORK_MS.fresh;
    await pause(timers, rarely('work slowly') ? WORK_MS.rare : workMs);
    failPoint('work-done');
    cache.delete(key);
    const [leastRecentlyUsed] = cache.add(key);
    const keysMax = Number(options.keysMax);
    if (cache.size > keysMax) cache.delete(leastRecentlyUsed);
    always(cache.has(key) && cache.size <= keysMax, 'a backend caches the last key within its limit');
    sometimes(!cache.has(leastRecentlyUsed), 'a backend forgets a key');
    inProgress.delete(id);
    if (body === undefined) return { cached };
    // The checker `own-answer` takes this as the proof that the body reached a backend.
    log.info('worked', { body: beginningOf(body) });
    return { cached, body };
  };
  return (_from, request) => {
    const call = request as BackendCall;
    if (call.f === 'health') return {};
    sometimes(inProgress.has(call.id), 'a request arrives again during its work');
    return inProgress.getOrInsertComputed(call.id, () => work(call.id, call));
  };
}
