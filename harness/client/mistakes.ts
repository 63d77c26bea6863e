/**
 * Distinguishes bugs in a user's target from the effects of faults. A correct client may throw now and then, and a node
 * may lack a handler while it runs another version. But if all operations of a kind fail in such a way from the start,
 * while no fault is active, the test would show nothing. The run then stops early and names the line to fix.
 */
import { UsageError } from '../base/errors.ts';
import { NANOS_PER_MS, type Time } from '../base/time.ts';

/**
 * How long and how often operations of a kind must look like bugs before the run stops. A cluster that has just
 * started has no leader yet, so even a correct client may throw, and correct nodes may refuse everything.
 */
export const LEAST_MS = 2000;
export const LEAST_TIMES = 3;

interface Suspicion {
  readonly sinceNs: number;
  times: number;
}

export interface TargetBugWatch {
  readonly time: Pick<Time, 'now'>;
  /** Whether no fault is active. */
  readonly isCalm: () => boolean;
  /** Called once, with an error that explains the bug. */
  readonly found: (bug: UsageError) => void;
}

export class TargetBugDetector {
  readonly #watch: TargetBugWatch;
  readonly #succeeded = new Set<string>();
  /** Each `f` that has ended at least once with an outcome that did not look like a bug. */
  readonly #endedNormally = new Set<string>();
  readonly #suspicions = new Map<string, Suspicion>();
  #isFound = false;

  constructor(watch: TargetBugWatch) {
    this.#watch = watch;
  }

  /** Records an outcome that is normal for a correct target, including failures. */
  clear(f: string, succeeded: boolean): void {
    this.#endedNormally.add(f);
    if (succeeded) this.#succeeded.add(f);
  }

  /**
   * Records an outcome that looks like a bug in the target.
   *
   * @param isCertain whether it certainly is one, such as a misspelt name. It then counts even if other nodes refuse
   * the same operation properly, and only a success disproves it.
   */
  suspect(f: string, isCertain: boolean, describe: () => string): void {
    const isDisproved = isCertain ? this.#succeeded.has(f) : this.#endedNormally.has(f);
    if (this.#isFound || isDisproved) return;
    const { time, isCalm, found } = this.#watch;
    if (!isCalm()) {
      this.#suspicions.delete(f);
      return;
    }
    const suspicion = this.#suspicions.getOrInsert(f, { sinceNs: time.now(), times: 0 });
    suspicion.times++;
    if (suspicion.times < LEAST_TIMES || time.now() - suspicion.sinceNs < LEAST_MS * NANOS_PER_MS) return;
    this.#isFound = true;
    found(new UsageError(`every operation '${f}' fails because of a bug in the target: ${describe()}`));
  }
}
