/**
 * The time that a leader writes into its commands. Replicas read no clock, so all see a timeout at the same entry.
 *
 * The time is the leader's wall clock, but it never goes back. After a leader whose clock was ahead, it must not stand
 * still either: no attempt would time out. So it runs at half speed until the wall clock has caught up.
 */
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeClock } from '../../harness/node/program.ts';

const SLOWEST_RATE = 0.5;

export class QueueClock {
  readonly #clock: NodeClock;
  #time = -Infinity;
  #readAt = 0;

  constructor(clock: NodeClock) {
    this.#clock = clock;
  }

  /** @param applied the time of the last applied command, which another leader may have written */
  now(applied: number): number {
    const readAt = this.#clock.monotonic();
    const slowed = this.#time + SLOWEST_RATE * (readAt - this.#readAt);
    const wall = this.#clock.wall();
    const time = Math.max(wall, applied, slowed);
    sometimes(slowed > wall, 'the clock of the queue runs slowly');
    always(time >= this.#time && time >= applied, 'the clock of the queue never goes back');
    this.#time = time;
    this.#readAt = readAt;
    return Math.floor(this.#time);
  }
}
