/** Options of a node: the limits of a move, and those of Raft for the group that decides on the members. */
import type { JsonObject } from '../../harness/base/json.ts';
import { count, optionsOf } from '../lib/options.ts';

export interface MoveLimits {
  /** The most keys that an old member lists in one answer. They must also fit into one piece. */
  readonly keysPerPage: number;
  /** The most keys that are read at the same time. Their values must also fit into one piece together. */
  readonly keysAtOnce: number;
}

export const DEFAULTS: MoveLimits = { keysPerPage: Infinity, keysAtOnce: 64 };

/** Throws a UsageError that names an impossible limit. Raft checks the other options. */
export function ringOptions(given: JsonObject): { readonly limits: MoveLimits; readonly raft: JsonObject } {
  const part = (isOwn: boolean): JsonObject =>
    Object.fromEntries(Object.entries(given).filter(([name]) => Object.hasOwn(DEFAULTS, name) === isOwn));
  const limits = optionsOf('hash-ring', DEFAULTS, { keysPerPage: count, keysAtOnce: count }, part(true));
  return { limits, raft: part(false) };
}
