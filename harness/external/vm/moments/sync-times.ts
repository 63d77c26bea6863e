/** How long the syncs of one node take while no fault is active. */
import { type Random, logBetween } from '../../../base/random.ts';
import { filePattern } from '../../../cluster/file-calls.ts';
import { type SimSettings, drawMs } from '../../../simulator/options.ts';

/** A file is rarely synced if it has had less than this share of the node's syncs. */
const RARE_SHARE = 0.1;
/** Long enough for other threads to commit a few writes, and too short for most systems to elect another leader. */
const STALL_MS = { low: 100, high: 500 };

/** Returns a function that picks the time of the next sync. */
export function createSyncTimes(
  { syncMs, stalls = 0 }: SimSettings,
  random: Random,
): (file: string) => number {
  const counts = new Map<string, number>();
  let total = 0;
  return (file) => {
    const pattern = filePattern(file);
    const count = (counts.get(pattern) ?? 0) + 1;
    counts.set(pattern, count);
    const isRare = count < RARE_SHARE * ++total;
    return isRare && random.chance(stalls) ? logBetween(random, STALL_MS) : drawMs(syncMs, random);
  };
}
