/**
 * Cached partitions in a worker's memory, as objects. The least recently used ones make room for new ones, but not for
 * a partition of their own dataset: a scan would otherwise evict each partition just before it is needed. A
 * partition that is not here is computed again from its lineage.
 */
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { Task } from '../batch/driver.ts';
import type { Count } from '../batch/protocol.ts';
import { sizeOf } from '../batch/records.ts';

class CachedPartition {
  readonly records: readonly unknown[];
  /** Accumulator counts. Each task that uses the partition reports them, in case the attempt that made it was lost. */
  readonly counts: readonly Count[];
  readonly bytes: number;

  constructor(records: readonly unknown[], counts: readonly Count[]) {
    this.records = records;
    this.counts = counts;
    this.bytes = sizeOf(records);
  }
}

type Place = Pick<Task, 'job' | 'partition' | 'memory'>;

export function findPartition(
  { job, partition, memory }: Place,
  dataset: number,
): CachedPartition | undefined {
  const name = `${job}/${dataset}/${partition}`;
  const found = memory.get(name) as CachedPartition | undefined;
  // Moves the entry to the end of the map, which is ordered by last use.
  if (memory.delete(name)) memory.set(name, found);
  return found;
}

export function keepPartition(
  { job, partition, memory, cacheBytes }: Place & Pick<Task, 'cacheBytes'>,
  dataset: number,
  { records, counts }: Omit<CachedPartition, 'bytes'>,
): void {
  const kept = new CachedPartition(records, counts);
  const prefix = `${job}/${dataset}/`;
  const held = [...memory].flatMap(([name, entry]) =>
    entry instanceof CachedPartition ? { name, bytes: entry.bytes } : [],
  );
  let excess = held.reduce((sum, { bytes }) => sum + bytes, kept.bytes - cacheBytes);
  const evicted: string[] = [];
  for (const { name, bytes } of held) {
    if (excess <= 0 || name.startsWith(prefix)) continue;
    evicted.push(name);
    excess -= bytes;
  }
  if (excess > 0) return;
  for (const name of evicted) memory.delete(name);
  memory.set(`${prefix}${partition}`, kept);
  sometimes(evicted.length > 0, 'the cache evicts a partition');
  const remaining = memory.values().filter((entry) => entry instanceof CachedPartition);
  const remainingBytes = remaining.reduce((sum, { bytes }) => sum + bytes, 0);
  // One byte is allowed for rounding, because the sizes are estimates with fractions.
  always(remainingBytes < cacheBytes + 1, 'the cache is within its capacity');
}
