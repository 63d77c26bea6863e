/**
 * Decides which test files share a process. Timing has no say in that, because a file can leave something behind that
 * fails a later one, and such a failure must occur on every machine.
 *
 * Loading and optimising the tested code takes much of a unit test's time. So the files of one folder of test/unit,
 * such as `checkers`, run in batches. Every other file runs alone.
 */
import { type Shard, assignShares } from '../../../harness/suite/shards.ts';
import type { CpuTimes } from './cpu-times.ts';

const BATCH_FILES = 80;
/** The guess for a file without a recorded time. */
const NEW_FILE_MS = 1000;

const findArea = (file: string): string => /^test\/unit\/[^/]+\//.exec(file)?.[0] ?? file;

export function splitIntoBatches(files: readonly string[], size = BATCH_FILES): string[][] {
  return [...Map.groupBy(files, findArea).values()].flatMap((area) => [
    ...Map.groupBy(area, (_, index) => Math.floor(index / size)).values(),
  ]);
}

/** The batches of a shard. The costliest come first: otherwise one of them would run alone at the end. */
export function scheduleBatches(batches: readonly string[][], times: CpuTimes, shard: Shard): string[][] {
  const work = batches
    .map((files) => ({
      files,
      runs: 1,
      costMs: files.reduce((sum, file) => sum + (times[file] ?? NEW_FILE_MS), 0),
    }))
    .sort((a, b) => b.costMs - a.costMs);
  const shares = assignShares(work, shard);
  return work.filter((_, at) => shares[at].count > 0).map(({ files }) => files);
}
