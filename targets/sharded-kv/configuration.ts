/** Which group owns which shard. A configuration is all that a client needs to find the group of a key. */
import { isJsonObject, type Json } from '../../harness/base/json.ts';
import { crc32OfValue } from '../lib/storage/checksum.ts';

/** The service on each node that replicates the configuration. */
export const CONFIGURATION = 'configuration';

/** The owner of a shard, and the epoch with which the shard came to it. */
export type Ownership = { readonly group: string; readonly since: number };

export type Configuration = { readonly epoch: number; readonly shards: readonly Ownership[] };

export type Move = { readonly shard: number; readonly to: string };

export function groupNames(groups: number): string[] {
  return Array.from({ length: groups }, (_, index) => `group-${index + 1}`);
}

export function firstConfiguration(shards: number, groups: readonly string[]): Configuration {
  const owned = (shard: number): Ownership => ({ group: groups[shard % groups.length], since: 1 });
  return { epoch: 1, shards: Array.from({ length: shards }, (_, shard) => owned(shard)) };
}

export function moved({ epoch, shards }: Configuration, moves: readonly Move[]): Configuration {
  const next = epoch + 1;
  const ownerOf = (shard: number): string | undefined => moves.find((move) => move.shard === shard)?.to;
  return {
    epoch: next,
    shards: shards.map((ownership, shard) => {
      const group = ownerOf(shard) ?? ownership.group;
      return group === ownership.group ? ownership : { group, since: next };
    }),
  };
}

export function shardOf(key: Json, shards: number): number {
  return crc32OfValue(key) % shards;
}

export function isConfiguration(value: Json | undefined): value is Configuration {
  if (!isJsonObject(value) || !Number.isSafeInteger(value.epoch) || !Array.isArray(value.shards))
    return false;
  const isOwnership = (item: Json): boolean =>
    isJsonObject(item) && typeof item.group === 'string' && Number.isSafeInteger(item.since);
  return value.shards.length > 0 && (value.shards as readonly Json[]).every(isOwnership);
}
