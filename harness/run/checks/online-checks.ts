/**
 * Feeds a run's growing history to the checkers that have an *online check*: an incremental form of the checker that
 * takes one entry at a time. follow.ts uses this to stop a run at its first violation (`--fail-fast`).
 *
 * Online checks only save time, since the whole history is checked afterwards in any case. So a user's check that
 * throws, never starts or returns something invalid is dropped with a note, and the run goes on.
 */
import { messageOf } from '../../base/errors.ts';
import { timerMs } from '../../base/time.ts';
import type { Checker, OnlineCheck, Violation } from '../../history/checker.ts';
import type { History, Operation } from '../../history/operation.ts';
import { isJsonObject } from '../../base/json.ts';
import { keyText } from '../../history/words.ts';

/** A violation, with the name of the checker that has found it. */
export interface FoundViolation extends Violation {
  readonly checker: string;
}

/** The time that a check gets to start, for example to load its model. */
const START_LIMIT_MS = 10_000;

/** Whether a violation in a prefix of a history stays a violation, whatever follows. True of all online checks. */
export function isPrefixClosed(checker: Checker): boolean {
  return checker.online !== undefined || checker.prefixClosed === true;
}

/** Returns a clause such as `key 7 fails the check "linearizable" up to index 412`. */
export function describeViolation({ checker, key, index }: FoundViolation, keyPrefix = ''): string {
  const subject = key === undefined ? 'the history' : `key ${keyPrefix}${keyText(key)}`;
  return `${subject} fails the check "${checker}" up to index ${index}`;
}

/** The online checks of one run. Checkers without an online check are ignored. */
export class OnlineChecks {
  /** One sentence for each check that was dropped. */
  readonly notes: string[] = [];
  /** The checks that are still active, by the name of their checker. */
  readonly #checks = new Map<string, OnlineCheck>();

  /** Resolves when every check has started or was dropped. Never rejects. */
  static async start(checkers: readonly Checker[], limitMs = START_LIMIT_MS): Promise<OnlineChecks> {
    const checks = new OnlineChecks();
    for (const checker of checkers) await checks.#startCheck(checker, limitMs);
    return checks;
  }

  /** Shows the next entry to each check; returns the first violation that one of them finds. */
  add(entry: Operation): FoundViolation | undefined {
    for (const [checker, check] of this.#checks) {
      const found = this.#callCheck(checker, entry, () => check.add(entry));
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /**
   * Shows several entries to each check, which saves some checks much work. Returns the earliest violation. `entries`
   * must not be empty, and a run must use either this method or `add`.
   */
  addBatch(entries: History): FoundViolation | undefined {
    const violations = [...this.#checks].flatMap(
      ([checker, check]) => this.#addBatchTo(checker, check, entries) ?? [],
    );
    return violations.sort((a, b) => a.index - b.index).at(0);
  }

  #addBatchTo(checker: string, check: OnlineCheck, entries: History): FoundViolation | undefined {
    if (check.addBatch !== undefined)
      return this.#callCheck(checker, entries[0], () => check.addBatch?.(entries));
    for (const entry of entries) {
      const found = this.#callCheck(checker, entry, () => check.add(entry));
      const wasDropped = !this.#checks.has(checker);
      if (found !== undefined || wasDropped) return found;
    }
    return undefined;
  }

  /** Returns the violation that `call` reports for this entry. Drops the check if it throws or returns nonsense. */
  #callCheck(
    checker: string,
    entry: Operation,
    call: () => Violation | undefined,
  ): FoundViolation | undefined {
    try {
      const violation = call();
      if (violation === undefined) return undefined;
      assertViolation(violation);
      return { checker, ...violation };
    } catch (error) {
      this.#drop(checker, `failed at entry ${entry.index}: ${messageOf(error)}`);
      return undefined;
    }
  }

  async #startCheck(checker: Checker, limitMs: number): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise<never>((_, reject) => {
      timer = setTimeout(
        () => reject(new Error(`it was not ready after ${limitMs / 1000} s`)),
        timerMs(limitMs),
      );
    });
    try {
      const check = await Promise.race([checker.online?.(), timeout]);
      if (check !== undefined) this.#checks.set(checker.name, check);
    } catch (error) {
      this.#drop(checker.name, `could not begin: ${messageOf(error)}`);
    } finally {
      clearTimeout(timer);
    }
  }

  #drop(checker: string, why: string): void {
    this.#checks.delete(checker);
    this.notes.push(`The check "${checker}" stopped checking the run live, because it ${why}.`);
  }
}

/** Throws a TypeError unless an online check has returned a well-formed violation. */
function assertViolation(result: unknown): asserts result is Violation {
  if (isJsonObject(result) && Number.isInteger(result['index'])) return;
  throw new TypeError(
    `expected the online check to return { index } or undefined; got ${JSON.stringify(result)}`,
  );
}
