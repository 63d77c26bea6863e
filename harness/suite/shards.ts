/**
 * Splits runs among machines that never talk to each other. Each computes the same split from the same plan and the
 * same file of durations. Seeds play no part, so shards with fresh seeds still fit together.
 */
import { z } from 'zod';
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
  /** Real time of one run. If `together` is set, of all runs. */
  readonly costMs: number;
  /** Work with the same value goes to one shard, with all its runs. */
  readonly together?: string | undefined;
}

/** The runs `first`, `first + 1`, … of an entry. */
export interface Share {
  readonly first: number;
  readonly count: number;
}

/**
 * The runs of each piece of work that this shard makes. Runs are assigned longest first, each to the shard with the
 * least load so far. That spreads each entry over all shards, so a wrong duration harms the balance little.
 */
export function sharesOf(work: readonly Work[], { index, count }: Shard): Share[] {
  const units = [...Map.groupBy(work.keys(), (place) => work[place].together ?? place).values()].map(
    (places) => ({
      places,
      pieces: work[places[0]].together === undefined ? work[places[0]].runs : 1,
      costMs: places.reduce((sum, place) => sum + work[place].costMs, 0),
    }),
  );
  const loads = new Float64Array(count);
  const shares: Share[] = [];
  for (const { places, pieces, costMs } of units.sort((left, right) => right.costMs - left.costMs)) {
    let [before, own] = [0, 0];
    for (let piece = 0; piece < pieces; piece++) {
      const least = leastOf(loads);
      loads[least] += costMs;
      if (least < index - 1) before++;
      if (least === index - 1) own++;
    }
    for (const place of places) {
      const { runs, together } = work[place];
      shares[place] =
        together === undefined ? { first: before, count: own } : { first: 0, count: own * runs };
    }
  }
  return shares;
}

function leastOf(loads: Float64Array): number {
  let least = 0;
  for (let place = 1; place < loads.length; place++) if (loads[place] < loads[least]) least = place;
  return least;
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
