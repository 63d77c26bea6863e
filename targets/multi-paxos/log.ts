/**
 * The commands that an acceptor has accepted. Each slot holds the one from the highest ballot. There can be
 * gaps, because slots are decided independently. Slots up to the base are chosen, applied and compacted away.
 */
import type { Ballot } from '../lib/replicated-log/ballots.ts';
import type { Command } from '../lib/replicated-log/state-machine.ts';

export type Accepted = {
  readonly ballot: Ballot;
  /** Null is a no-op, with which a leader fills a gap. */
  readonly command: Command | null;
};

/** Slots are numbered from 1. */
export class SlotLog {
  readonly #slots = new Map<number, Accepted>();
  #base = 0;
  #last = 0;

  get base(): number {
    return this.#base;
  }

  /** The last slot with an accepted command, or the base if that is later. */
  get last(): number {
    return this.#last;
  }

  /** Undefined in a gap, and up to the base. */
  at(slot: number): Accepted | undefined {
    return this.#slots.get(slot);
  }

  /** The accepted commands from one slot to another, both included, but only up to the first gap. */
  run(from: number, to: number): readonly Accepted[] {
    const run: Accepted[] = [];
    for (let slot = from; slot <= to; slot++) {
      const accepted = this.#slots.get(slot);
      if (accepted === undefined) break;
      run.push(accepted);
    }
    return run;
  }

  *from(slot: number): Iterable<readonly [slot: number, accepted: Accepted]> {
    for (let at = Math.max(slot, this.#base + 1); at <= this.#last; at++) {
      const accepted = this.#slots.get(at);
      if (accepted !== undefined) yield [at, accepted];
    }
  }

  /** Fills successive slots, and skips those up to the base. */
  write(from: number, entries: readonly Accepted[]): void {
    entries.forEach((accepted, offset) => {
      if (from + offset > this.#base) this.#slots.set(from + offset, accepted);
    });
    this.#last = Math.max(this.#last, from + entries.length - 1);
  }

  compact(slot: number): void {
    for (let at = this.#base + 1; at <= slot; at++) this.#slots.delete(at);
    this.#base = Math.max(this.#base, slot);
    this.#last = Math.max(this.#last, this.#base);
  }
}
