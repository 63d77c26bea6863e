/** Options of the sharded store. Those of the Raft groups are given as a whole, and Raft checks them. */
import { isJsonObject, type JsonObject } from '../../harness/base/json.ts';
import { count, natural, optionsOf } from '../lib/options.ts';

export interface ShardedOptions {
  readonly shards: number;
  /** Number of groups that hold shards. */
  readonly groups: number;
  /** Every group passes half of its shards on to the next group this often. 0 means never. */
  readonly rotateMs: number;
  /** The most keys in one piece of a shard that moves. The bytes of a piece are limited too. */
  readonly maxPiece: number;
  /** Options of each Raft group. */
  readonly raft: JsonObject;
}

export const DEFAULTS: ShardedOptions = { shards: 12, groups: 3, rotateMs: 0, maxPiece: 65_536, raft: {} };

/** Merges the given options into the defaults. Throws a UsageError for an unknown or impossible option. */
export function shardedOptions(given: JsonObject): ShardedOptions {
  const raft = { expected: 'an object with options of Raft', accepts: isJsonObject };
  const settings = { shards: count, groups: count, rotateMs: natural, maxPiece: count, raft };
  return optionsOf<ShardedOptions>('sharded-kv', DEFAULTS, settings, given);
}
