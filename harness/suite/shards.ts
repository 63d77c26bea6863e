/**
 * Splits runs among machines that never talk to each other. Each computes the same split from the same plan and the
 * same file of durations. Seeds play no part, so shards with fresh seeds still fit together.
 */
import { z } from 'zod';
import { sum } from '../base/collections.ts';
import { UsageError } from '../base/errors.ts';
import { readJson } from '../base/files/json-file.ts';
import { LIMITS } from '../base/limits.ts';

export interface Shard {
  /** Counted from 1. */
  readonly index: number;
  readonly count: number;
}

export const WHOLE: Shard = { index: 1, count: 1 };

export function parseShard(text: string | undefined): Shard {
  if (text === undefined) return WHOLE;
  const [index, count] = /^(\d+)\/(\d+)$/.exec(text)?.slice(1).map(Number) ?? [0, 0];
  if (index >= 1 && index <= count && count <= LIMITS.shards.most) return { index, count };
  throw new UsageError(
    `--shard: expected <index>/<total>, such as 3/20 (a total of ${LIMITS.shards.most} at most), got "${text}"`,
  );
}

export interface Work {
  readonly runs: number;
  /** The real time of one run, or of all runs if `together` is set. */
  readonly costMs: number;
  /** All work with the same value here goes to one shard, with all its runs. */
  readonly together?: string | undefined;
}

export interface Share {
  readonly first: number;
  readonly count: number;
}

/**
 * The runs of each piece of work that this shard makes. Runs are assigned longest first, each to the shard with the
 * least load so far. That spreads each entry over all shards, so a wrong duration harms the balance little.
 */
export function assignShares(work: readonly Work[], shard: Shard): Share[] {
  // A group is one piece of work whose runs are assigned one by one, or several pieces that are assigned at once.
  const indexesByGroup = Map.groupBy(work.keys(), (index) => work[index].together ?? index);
  const groups = [...indexesByGroup.values()].map((indexes) => {
    const { runs, together } = work[indexes[0]];
    const costMs = sum(indexes.map((index) => work[index].costMs));
    return { indexes, assignments: together === undefined ? runs : 1, costMs };
  });
  const loadsMs = new Float64Array(shard.count);
  const thisShard = shard.index - 1;
  const shares: Share[] = [];
  for (const { indexes, assignments, costMs } of groups.sort((a, b) => b.costMs - a.costMs)) {
    // Each shard takes consecutive runs, so this shard's runs begin after those of all earlier shards.
    let toEarlierShards = 0;
    let toThisShard = 0;
    for (let assigned = 0; assigned < assignments; assigned++) {
      const idlest = findIdlestShard(loadsMs);
      loadsMs[idlest] += costMs;
      if (idlest < thisShard) toEarlierShards++;
      if (idlest === thisShard) toThisShard++;
    }
    for (const index of indexes) {
      const { runs, together } = work[index];
      if (together === undefined) shares[index] = { first: toEarlierShards, count: toThisShard };
      else shares[index] = { first: 0, count: toThisShard === 0 ? 0 : runs };
    }
  }
  return shares;
}

function findIdlestShard(loadsMs: Float64Array): number {
  let idlest = 0;
  for (let index = 1; index < loadsMs.length; index++) if (loadsMs[index] < loadsMs[idlest]) idlest = index;
  return idlest;
}

/** Reads the milliseconds of each entry by name, as a suite writes them. Throws a UsageError for another file. */
export function readDurations(file: string): ReadonlyMap<string, number> {
  const { data, error } = z.record(z.string(), z.number().positive()).safeParse(readJson(file));
  if (data !== undefined) return new Map(Object.entries(data));
  const where = [file, ...error.issues[0].path.map((name) => JSON.stringify(name))].join(': ');
  throw new UsageError(
    `${where}: expected an object that maps test names to milliseconds; copy the durations.json that a suite writes`,
  );
}
