/**
 * Decides where `splitbrain check` works. The calling thread costs nothing, but it cannot be ended, shows no progress
 * while it computes, and takes the command with it if its heap runs out. So it gets only jobs that surely fit.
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
  readonly isApart: boolean;
}

/** Up to this total size, one thread checks all histories. Starting another takes a tenth of a second. */
const SMALL_BYTES = 4 * MIB;
/** From this size on, a check may compute for seconds. */
const LONG_BYTES = 16 * MIB;
/** The memory for one byte of a history, and the bytes of a history for one of gzip. Both are generous. */
const GROWTH = { check: 50, gzip: 300 };
/** The default of `--memory`. */
const SEARCH_BYTES = 1024 * MIB;

export function choosePlacement(
  jobs: readonly CheckJob[],
  options: CheckOptions,
  showsProgress: boolean,
): Placement {
  const largest = jobs.reduce((most, job) => Math.max(most, job.bytes, estimateTextBytes(job.path)), 0);
  const left = memoryLeft();
  const needed = GROWTH.check * largest + (options.memoryBytes ?? SEARCH_BYTES);
  const isApart = needed > Math.min(left, getHeapStatistics().heap_size_limit);
  const sizes = jobs.flatMap(({ kind, bytes }) => (kind === 'history' ? bytes : [])).sort((a, b) => b - a);
  if (sizes.length > 1 && sizes.reduce((sum, bytes) => sum + bytes) >= SMALL_BYTES) {
    const fitting = Math.max(1, Math.floor(left / (GROWTH.check * sizes[0])));
    return { count: Math.min(availableParallelism(), sizes.length, fitting), isApart };
  }
  const { honoursTimeout: keepsTime = false } = PROPERTIES[getPropertyName(options) ?? 'linearizable'];
  return { count: isApart || !keepsTime || (showsProgress && largest >= LONG_BYTES) ? 1 : 0, isApart };
}

/** How long the text of a history may be. A pipe has no limit. */
function estimateTextBytes(path: string): number {
  if (path === STANDARD_INPUT) return Infinity;
  try {
    const found = statSync(path);
    if (found.isDirectory()) return estimateTextBytes(`${path}/history.jsonl`);
    return found.isFile() ? found.size * (isGzip(readFirstBytes(path, 2)) ? GROWTH.gzip : 1) : Infinity;
  } catch {
    // The reader says what is wrong with the file.
    return 0;
  }
}
