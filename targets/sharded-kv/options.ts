/** Options of the sharded store. Those of the Raft groups are given as a whole, and Raft checks them. */
import { isJsonObject, type JsonObject } from '../../harness/base/json.ts';
import {
  count,
  createOptionParser,
  defaultValues,
  natural,
  option,
  type OptionValues,
} from '../lib/options.ts';

const raftOptions = { expected: 'an object with Raft options', accepts: isJsonObject };

const OPTIONS = {
  shards: option(count, 12),
  /** Number of groups that hold shards. */
  groups: option(count, 3),
  /** Every group passes half of its shards on to the next group this often. 0 means never. */
  rotateMs: option(natural, 0),
  /** The most keys in one piece of a shard that moves. The bytes of a piece are limited too. */
  maxPiece: option(count, 65_536),
  raft: option<JsonObject>(raftOptions, {}),
};

export type ShardedOptions = OptionValues<typeof OPTIONS>;

export const DEFAULTS = defaultValues(OPTIONS);

export const shardedOptions = createOptionParser('sharded-kv', OPTIONS);
