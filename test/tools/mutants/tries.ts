/**
 * The tries of a row: command lines that a user could type. Each has its own fixed seeds, so that a row, or any single
 * try, can be repeated.
 */
import { PROGRESS } from '../../../harness/history/progress.ts';
import type { Workload } from '../../../harness/run/target/workload.ts';
import type { Effort } from './effort.ts';
import { CORRECT, nameOf, type Row } from './row.ts';

export interface Try {
  /** Seed of the first run. */
  readonly seed: number;
  /** Without `--out` and `--json`, which do not change what the command tries. */
  readonly args: readonly string[];
}

/** A search for a variant has a limit in real time. */
const SEARCH = ['--budget', '60s', '--jobs', '2', '--no-shrink'];
/** A search of a correct target continues after a failure, so that it counts all failures. */
const CORRECT_SEARCH = ['--jobs', '2', '--no-shrink', '--keep-going'];
/** A tenth of its runs are long, because some workloads send their heaviest input only after the usual 20 s. */
const LONG_RUNS = { share: 0.1, limit: ['--time-limit', '60s'] };
const VARIANT_TEST_LIMIT = '60s';
const CORRECT_TEST_LIMIT = '30s';
/** The only way to find variants that are safe but stop making progress. */
const PROGRESS_LIMIT = ['--progress-limit', '10s'];
/** More seeds than a search can use. */
const SEEDS_EACH = 100_000;

/** `faultsOf` names the fault families for the nth test in containers, counted from 1. */
export function triesOf(row: Row, effort: Effort, faultsOf: (nth: number) => readonly string[]): Try[] {
  const correct = nameOf(row).variant === CORRECT;
  if (row.runtime === 'sim') return correct ? correctSearches(row, effort) : variantSearches(row, effort);
  const workloads = effort.everyWorkload ? row.target.workloads.length : 0;
  const count = correct ? Math.max(effort.correctTests, workloads) : effort.tests;
  return Array.from({ length: count }, (_, index) => containerTest(row, index + 1, faultsOf(index + 1)));
}

function correctSearches({ target }: Row, { correctRuns }: Effort): Try[] {
  const long = Math.ceil(correctRuns * LONG_RUNS.share);
  const search = (seed: number, last: number, limit: readonly string[]): Try => ({
    seed,
    args: ['explore', target.name, '--seeds', `${seed}..${last}`, ...limit, ...CORRECT_SEARCH],
  });
  return [search(1, long, LONG_RUNS.limit), search(long + 1, correctRuns, [])];
}

function variantSearches(row: Row, { searches }: Effort): Try[] {
  const { name, workloads } = row.target;
  const suitable = suitableWorkloads(row);
  return Array.from({ length: searches }, (_, index) => {
    const seed = (index + 1) * SEEDS_EACH;
    const seeds = `${seed}..${seed + SEEDS_EACH - 1}`;
    // With all workloads, the checker of another workload might end the search first.
    const workload = suitable.length < workloads.length ? suitable[index % suitable.length] : undefined;
    return {
      seed,
      args: ['explore', name, ...variantArgs(row), ...workloadArgs(workload), '--seeds', seeds, ...SEARCH],
    };
  });
}

function containerTest(row: Row, nth: number, faults: readonly string[]): Try {
  const workloads = suitableWorkloads(row);
  const workload = workloads[(nth - 1) % workloads.length];
  const args = [
    'test',
    row.target.name,
    ...variantArgs(row),
    '--runtime',
    'docker',
    ...workloadArgs(workload),
    '--nemesis',
    faults.join(','),
    '--time-limit',
    row.broken === undefined ? CORRECT_TEST_LIMIT : VARIANT_TEST_LIMIT,
    '--seed',
    String(nth),
    ...(wantsProgress(row) && workload?.progressGenerator !== undefined ? PROGRESS_LIMIT : []),
    ...(stopsEarly(row) ? ['--fail-fast'] : []),
  ];
  return { seed: nth, args };
}

/** It costs time. So only variants that nothing else finds get it, and correct targets that claim progress. */
function wantsProgress({ target, broken }: Row): boolean {
  return broken === undefined
    ? target.claims.some(({ checker }) => checker === PROGRESS)
    : broken.caughtBy === PROGRESS;
}

function workloadArgs(workload: Workload | undefined): string[] {
  return workload === undefined ? [] : ['--workload', workload.name];
}

function variantArgs({ broken }: Row): string[] {
  return broken === undefined ? [] : ['--variant', broken.name];
}

/** The workloads with the checker that should find the variant. All workloads if the checker belongs to the target. */
function suitableWorkloads({ target, broken }: Row): readonly Workload[] {
  const judged = target.workloads.filter((workload) =>
    broken?.caughtBy === PROGRESS
      ? workload.progressGenerator !== undefined
      : workload.checkers.some(({ name }) => name === broken?.caughtBy),
  );
  return judged.length === 0 ? target.workloads : judged;
}

/**
 * Whether the first violation may end the test. Only if the right checker can follow a run: otherwise another checker
 * would end the test before it.
 */
function stopsEarly({ target, broken }: Row): boolean {
  const checkers = [...(target.checkers ?? []), ...target.workloads.flatMap((workload) => workload.checkers)];
  return checkers.some((checker) => checker.name === broken?.caughtBy && 'online' in checker);
}
