/** The recipes of "ZooKeeper Recipes and Solutions". They differ only in which earlier node blocks a client. */
import type { Json } from '../../harness/base/json.ts';
import type { ChildStat } from './requests.ts';

export interface Place extends ChildStat {
  readonly kind: string;
  /** The number that the parent node assigned. */
  readonly number: number;
}

export interface Recipe {
  readonly kind: string;
  /** Tells the holder what the lock allows; absent if it allows everything. */
  readonly mode?: 'read' | 'write';
  /** The last node that blocks a client, given the nodes before its own. Undefined if the client holds the lock. */
  blocker(before: readonly Place[]): Place | undefined;
}

/** Section "Locks": the first in line holds the lock, and every other client watches the node just before its own. */
export const lock: Recipe = { kind: 'lock', blocker: (before) => before.at(-1) };

/** Section "Shared Locks": a writer waits for everything before it. */
export const writeLock: Recipe = { ...lock, kind: 'write', mode: 'write' };

/** A reader waits only for the last writer before it, so all readers between two writers wake together. */
export const readLock: Recipe = {
  kind: 'read',
  mode: 'read',
  blocker: (before) => before.findLast(({ kind }) => kind === writeLock.kind),
};

/** Section "Leader Election": the first in line leads, and other clients can ask for the leader. */
export const candidate: Recipe = { ...lock, kind: 'candidate' };

/** Both fields are null while there is no leader. */
export type Leader = { readonly leader: Json; readonly token: number | null };

export function leaderOf(line: readonly Place[]): Leader {
  const first = line.at(0);
  return { leader: first?.data ?? null, token: first?.czxid ?? null };
}
