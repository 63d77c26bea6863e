/**
 * Distinguishes mistakes in a user's target from the effects of faults. A correct client may throw now and then, and a
 * node may lack a handler while it runs another version. But if all operations of a kind fail in such a way from the
 * start, while no fault is active, the test would tell us nothing about the target. Then the run stops early and names
 * the line to fix.
 */
import { getOrInsert } from '../base/collections.ts';
import { UsageError } from '../base/errors.ts';
import { NANOS_PER_MS, type Time } from '../base/time.ts';

/**
 * How long and how often operations of a kind must look like mistakes before the run stops. A cluster that has just
 * started has no leader yet, so even a correct client may throw, and correct nodes may refuse everything.
 */
export const LEAST_MS = 2000;
export const LEAST_TIMES = 3;

/** Operations of one kind whose outcome looked like a mistake while no fault was active. */
interface Suspicion {
  readonly since: number;
  times: number;
}

export interface TargetBugWatch {
  readonly time: Pick<Time, 'now'>;
  /** Whether no fault is active. */
  readonly isCalm: () => boolean;
  /** Called once, with an error that explains the mistake. */
  readonly found: (mistake: UsageError) => void;
}

/** Tracks the outcomes of the target's operations, by their `f`. */
export class TargetBugDetector {
  readonly #watch: TargetBugWatch;
  /** Each `f` that has succeeded at least once, and each that has ended at least once without a mistake. */
  readonly #succeeded = new Set<string>();
  readonly #ended = new Set<string>();
  readonly #suspicions = new Map<string, Suspicion>();
  #isFound = false;

  constructor(watch: TargetBugWatch) {
    this.#watch = watch;
  }

  /** Records an outcome that is normal for a correct target, including failures. */
  clear(f: string, succeeded: boolean): void {
    this.#ended.add(f);
    if (succeeded) this.#succeeded.add(f);
  }

  /**
   * Records an outcome that looks like a mistake in the target.
   *
   * @param isCertain whether it certainly is one, such as a misspelt name; then it counts even if other nodes refuse
   * the same operation properly
   */
  suspect(f: string, isCertain: boolean, words: () => string): void {
    if (this.#isFound || (isCertain ? this.#succeeded : this.#ended).has(f)) return;
    const { time, isCalm, found } = this.#watch;
    if (!isCalm()) {
      this.#suspicions.delete(f);
      return;
    }
    const suspicion = getOrInsert(this.#suspicions, f, () => ({ since: time.now(), times: 0 }));
    suspicion.times++;
    if (suspicion.times < LEAST_TIMES || time.now() - suspicion.since < LEAST_MS * NANOS_PER_MS) return;
    this.#isFound = true;
    found(new UsageError(`every operation '${f}' fails because of a bug in the target: ${words()}`));
  }
}
