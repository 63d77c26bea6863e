/**
 * The order of a shard's runs. The most important come first, because the budget may end at any time: the replays of
 * regressions, one run of every entry, the neighbours of regressions, the variants that are not caught yet, and then an
 * equal share of every entry. The seed breaks ties.
 */
import { fnv1a } from '../base/fnv.ts';
import type { EntryKind } from './journal.ts';
import type { Share } from './shards.ts';

export interface Queued {
  readonly name: string;
  readonly kind: EntryKind;
  readonly share: Share;
  readonly runMs: number;
  /** The entry uses a cluster that exists only once, so no two such runs overlap. */
  readonly isExclusive: boolean;
}

export interface QueuedRun {
  readonly entry: number;
  /** The run's number, counted over all shards. */
  readonly run: number;
}

interface EntryProgress extends Queued {
  readonly entry: number;
  begunRuns: number;
  endedRuns: number;
  spentMs: number;
  isClosed: boolean;
}

/** A lower number goes first. An entry's first run precedes all later runs. */
const FIRST_RUN_PRIORITY = { regression: 0, caught: 1, test: 1 };
const LATER_RUN_PRIORITY = { regression: 2, caught: 3, test: 4 };

export class RunQueue {
  readonly #entries: readonly EntryProgress[];
  readonly #shuffled: readonly EntryProgress[];

  constructor(entries: readonly Queued[], seed: string) {
    const start = { begunRuns: 0, endedRuns: 0, spentMs: 0, isClosed: false };
    this.#entries = entries.map((queued, entry) => ({ ...queued, ...start, entry }));
    const hash = ({ name }: EntryProgress): number => fnv1a(`${name}\n${seed}\n${name}`);
    this.#shuffled = this.#entries.toSorted((a, b) => hash(a) - hash(b));
  }

  /** The next run, if one can begin now with this much of the budget left. */
  take(leftMs: number): QueuedRun | undefined {
    const isClusterBusy = this.#entries.some(
      ({ isExclusive, begunRuns, endedRuns }) => isExclusive && begunRuns > endedRuns,
    );
    let best: EntryProgress | undefined;
    for (const candidate of this.#shuffled) {
      const mustWait = candidate.isExclusive && isClusterBusy;
      if (countRunsLeft(candidate) === 0 || mustWait || leftMs <= estimateNeededMs(candidate)) continue;
      if (best === undefined || rankNextRun(candidate) < rankNextRun(best)) best = candidate;
    }
    if (best === undefined) return undefined;
    const run = best.share.first + best.begunRuns;
    best.begunRuns++;
    return { entry: best.entry, run };
  }

  end({ entry }: QueuedRun, ms: number, isLast: boolean): void {
    const progress = this.#entries[entry];
    progress.endedRuns++;
    progress.spentMs += ms;
    progress.isClosed ||= isLast;
  }

  get left(): number[] {
    return this.#entries.map(countRunsLeft);
  }
}

function countRunsLeft({ isClosed, share, begunRuns }: EntryProgress): number {
  return isClosed ? 0 : share.count - begunRuns;
}

/** The budget that the entry's next run needs. A first run, or one that must catch a variant, may always begin. */
function estimateNeededMs({ kind, begunRuns, endedRuns, spentMs, runMs }: EntryProgress): number {
  if (begunRuns === 0 || kind === 'caught') return 0;
  return endedRuns === 0 ? runMs : spentMs / endedRuns;
}

/** Among entries of one priority, the entry that has begun the smallest part of its runs goes first. */
function rankNextRun({ kind, begunRuns, share }: EntryProgress): number {
  return begunRuns === 0 ? FIRST_RUN_PRIORITY[kind] : LATER_RUN_PRIORITY[kind] + begunRuns / share.count;
}
