/**
 * Decides in which threads `splitbrain check` runs its jobs. The calling thread needs no start-up time. But it cannot
 * be killed at the time limit, cannot update the progress line while it computes, and crashes the command if its heap
 * runs out. So it gets only jobs that are certain to fit.
 */
import { statSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { MIB, memoryLeft } from '../../base/threads/memory.ts';
import { STANDARD_INPUT, isGzip, readFirstBytes } from '../../history/formats/input.ts';
import type { CheckJob } from './files.ts';
import type { CheckOptions } from './property.ts';
import { getPropertyName, PROPERTIES } from './properties.ts';

export interface Placement {
  /** How many threads to start; 0 if the calling thread does everything. */
  readonly count: number;
  /** Whether each of them needs a process of its own, because the memory may run out. */
  readonly needsOwnProcess: boolean;
}

/** Up to this total size, one thread checks all histories. Starting another takes a tenth of a second. */
const SMALL_BYTES = 4 * MIB;
/** From this size on, a check may compute for seconds. */
const LONG_BYTES = 16 * MIB;
/** Generous estimates: the bytes of memory for each byte of a history, and the compression ratio of gzip. */
const MEMORY_PER_BYTE = 50;
const GZIP_RATIO = 300;
/** The default of `--memory`. */
const SEARCH_BYTES = 1024 * MIB;

export function choosePlacement(
  jobs: readonly CheckJob[],
  options: CheckOptions,
  showsProgress: boolean,
): Placement {
  const largestBytes = jobs.reduce((most, job) => Math.max(most, job.bytes, estimateTextBytes(job.path)), 0);
  const freeBytes = memoryLeft();
  const neededBytes = MEMORY_PER_BYTE * largestBytes + (options.memoryBytes ?? SEARCH_BYTES);
  const needsOwnProcess = neededBytes > Math.min(freeBytes, getHeapStatistics().heap_size_limit);
  const sizes = jobs.flatMap(({ kind, bytes }) => (kind === 'history' ? bytes : [])).sort((a, b) => b - a);
  if (sizes.length > 1 && sizes.reduce((sum, bytes) => sum + bytes) >= SMALL_BYTES) {
    const threadsThatFit = Math.max(1, Math.floor(freeBytes / (MEMORY_PER_BYTE * sizes[0])));
    return { count: Math.min(availableParallelism(), sizes.length, threadsThatFit), needsOwnProcess };
  }
  const { honoursTimeout = false } = PROPERTIES[getPropertyName(options) ?? 'linearizable'];
  const wouldBlockProgress = showsProgress && largestBytes >= LONG_BYTES;
  const needsThread = needsOwnProcess || !honoursTimeout || wouldBlockProgress;
  return { count: needsThread ? 1 : 0, needsOwnProcess };
}

/** An upper estimate of the uncompressed size. It is Infinity for a pipe, whose size cannot be known. */
function estimateTextBytes(path: string): number {
  if (path === STANDARD_INPUT) return Infinity;
  try {
    const found = statSync(path);
    if (found.isDirectory()) return estimateTextBytes(`${path}/history.jsonl`);
    if (!found.isFile()) return Infinity;
    return isGzip(readFirstBytes(path, 2)) ? found.size * GZIP_RATIO : found.size;
  } catch {
    // The reader says what is wrong with the file.
    return 0;
  }
}
