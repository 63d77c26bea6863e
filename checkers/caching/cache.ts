/**
 * The description of a cache that its checkers share. They judge only by what clients saw: the `node` of a completed
 * read is the store if the client had to go there, and otherwise a cache server.
 */
import type { Json } from '../../harness/base/json.ts';
import type { CheckContext } from '../../harness/history/checker.ts';
import type { Call } from '../../harness/history/operation.ts';

export interface Cache {
  /** The node behind the cache. */
  readonly store: string;
  /** The time to live of a key's cached values, in milliseconds. Undefined if it outlasts the run. */
  readonly ttlOf: (key: Json) => number | undefined;
  /** How long a client that missed holds the key's lease: the sole right to fetch the value and to cache it. */
  readonly leaseMs: number;
  /** How long a cache server may serve a value without hearing from the store. */
  readonly maxStalenessMs: number;
  /** Whether the run's limits let the cache keep all values. If not, any miss can be right. Default: they do. */
  readonly hasRoom?: (logs: CheckContext['logs']) => boolean;
}

/** The clocks of clients and cache servers may differ in their rates by this factor. */
export const DRIFT = 1.02;

export function isChange({ invoke: { f }, completion }: Call): boolean {
  return (f === 'write' || f === 'delete') && completion?.type !== 'fail';
}

/** When the call completed, in nanoseconds. A call with an unknown outcome may continue for ever. */
export function endOf({ completion }: Call): number {
  return completion === undefined || completion.type === 'info' ? Infinity : completion.time;
}
