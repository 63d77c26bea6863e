import type { Observation } from '../observation.ts';

/** One serves a whole search: all pairs, all starting states, and fresh starts whose ids differ. */
export class Noise {
  /**
   * Takes two runs of the same serial order from the same state, and learns what differs as noise, if it can be noise.
   * Returns what differs beyond that, as a clause: "it left 1 row in `payment`, and then none".
   *
   * @param anyNumber whether a plain number may be noise too; a cache must have been ruled out by then
   */
  compare(_first: Observation, _again: Observation, _anyNumber = false): string | undefined {
    throw new Error('not written yet');
  }

  /** Leaves out a table that changes while no request runs. */
  ignore(_service: string, _table: string): void {
    throw new Error('not written yet');
  }

  /** Whether the run has changed anything but noise. */
  hasEffect(_run: Observation): boolean {
    throw new Error('not written yet');
  }

  /** As `table.column`, or `table.*`. */
  get columns(): string[] {
    throw new Error('not written yet');
  }
}
