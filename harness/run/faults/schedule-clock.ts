/**
 * Converts the *planned* times of a fault schedule to the *actual* times of the test's clock, for pace.ts. The two
 * drift apart whenever the schedule has waited for something, such as a failover. For example, after a wait of 10 s
 * at the planned time 1 s, the planned time 3 s comes at 13 s.
 */
import type { Time } from '../../base/time.ts';

/** A planned time, and the actual time at which it came. */
interface Anchor {
  readonly plannedNs: number;
  readonly actualNs: number;
}

export class ScheduleClock {
  readonly #time: Time;
  #anchor: Anchor = { plannedNs: 0, actualNs: 0 };
  #stretch = 1;
  /** When the current pause began. Undefined while the clock runs. */
  #pausedSinceNs: number | undefined;

  /** @param time the test's clock */
  constructor(time: Time) {
    this.#time = time;
  }

  /** How many times as slowly as planned the time after the anchor passes. */
  get stretch(): number {
    return this.#stretch;
  }

  toActualNs(plannedNs: number): number {
    const afterAnchorNs = plannedNs - this.#anchor.plannedNs;
    const factor = afterAnchorNs > 0 ? this.#stretch : 1;
    return this.#anchor.actualNs + this.#pausedNs + Math.round(afterAnchorNs * factor);
  }

  /** Call when a wait has ended. All planned times then count from this anchor. */
  restart(anchor: Anchor, stretch: number): void {
    this.#anchor = anchor;
    this.#stretch = stretch;
  }

  /** Pauses a running clock, and resumes a paused clock. All planned times come later by the length of the pause. */
  togglePause(): void {
    if (this.#pausedSinceNs === undefined) {
      this.#pausedSinceNs = this.#time.now();
      return;
    }
    this.#anchor = { ...this.#anchor, actualNs: this.#anchor.actualNs + this.#pausedNs };
    this.#pausedSinceNs = undefined;
  }

  /** How long the current pause has lasted. */
  get #pausedNs(): number {
    return this.#pausedSinceNs === undefined ? 0 : this.#time.now() - this.#pausedSinceNs;
  }
}
