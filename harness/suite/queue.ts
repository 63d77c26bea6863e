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
  /** Expected real time of one run. */
  readonly runMs: number;
  /** The entry uses a cluster that exists only once, so no two such runs overlap. */
  readonly isExclusive: boolean;
}

export interface QueuedRun {
  readonly entry: number;
  /** The run's number, counted over all shards. */
  readonly run: number;
}

interface Progress extends Queued {
  readonly entry: number;
  begun: number;
  ended: number;
  spentMs: number;
  isClosed: boolean;
}

export class RunQueue {
  readonly #entries: readonly Progress[];
  readonly #rotated: readonly Progress[];

  constructor(entries: readonly Queued[], seed: string) {
    const start = { begun: 0, ended: 0, spentMs: 0, isClosed: false };
    this.#entries = entries.map((queued, entry) => ({ ...queued, ...start, entry }));
    const rotationOf = ({ name }: Progress): number => fnv1a(`${name}\n${seed}\n${name}`);
    this.#rotated = this.#entries.toSorted((left, right) => rotationOf(left) - rotationOf(right));
  }

  /** The next run, if one can begin now with this much of the budget left. */
  take(leftMs: number): QueuedRun | undefined {
    const isTaken = this.#entries.some(({ isExclusive, begun, ended }) => isExclusive && begun > ended);
    let best: Progress | undefined;
    for (const one of this.#rotated) {
      if (leftOf(one) === 0 || (one.isExclusive && isTaken) || leftMs <= neededMs(one)) continue;
      if (best === undefined || rankOf(one) < rankOf(best)) best = one;
    }
    return best && { entry: best.entry, run: best.share.first + best.begun++ };
  }

  /** `isLast`: the entry needs no more runs. */
  end({ entry }: QueuedRun, ms: number, isLast: boolean): void {
    const one = this.#entries[entry];
    one.ended++;
    one.spentMs += ms;
    one.isClosed ||= isLast;
  }

  /** For each entry, the runs that it still needs. */
  get left(): number[] {
    return this.#entries.map(leftOf);
  }
}

function leftOf({ isClosed, share, begun }: Progress): number {
  return isClosed ? 0 : share.count - begun;
}

/** The budget that the entry's next run needs. A first run, or one that must catch a variant, may always begin. */
function neededMs({ kind, begun, ended, spentMs, runMs }: Progress): number {
  if (begun === 0 || kind === 'caught') return 0;
  return ended === 0 ? runMs : spentMs / ended;
}

function rankOf({ kind, begun, share }: Progress): number {
  if (begun === 0) return kind === 'regression' ? 0 : 1;
  return { regression: 2, caught: 3, test: 4 }[kind] + begun / share.count;
}
