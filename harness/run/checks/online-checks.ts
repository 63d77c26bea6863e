/**
 * The checks that follow a history while it grows. They only save time, since the whole history is checked afterwards
 * in any case. Users write checks too, so one that throws, never starts or returns something invalid is dropped with a
 * note, and the run goes on.
 */
import { messageOf } from '../../base/errors.ts';
import { timerMs } from '../../base/time.ts';
import { ASSERTIONS } from '../../history/assertions.ts';
import type { Checker, OnlineCheck, Violation } from '../../history/checker.ts';
import { EXITED, UNCAUGHT } from '../../history/external/background.ts';
import { findCrashChecker } from '../../history/external/crashes.ts';
import type { History, Operation } from '../../history/operation.ts';
import { isJsonObject } from '../../base/json.ts';
import { collectCheckers } from './checkers.ts';
import { isClaimed } from './claims.ts';
import { familiesIn } from '../faults/nemesis-spec.ts';
import { decides, type TestPlan } from '../../store/results.ts';
import type { Target } from '../target/target.ts';
import type { Workload } from '../target/workload.ts';
import { keyText } from '../../history/words.ts';

export interface Found extends Violation {
  readonly checker: string;
}

/** Time that a check gets to start: to load its model, for example. */
const START_LIMIT_MS = 10_000;
/** A program's assertions are part of all its claims. After a crash, a node is missing from the rest of the run. */
const NEVER_WAITING = [ASSERTIONS, ...[UNCAUGHT, EXITED].map(findCrashChecker)];

type ClaimsPlan = Pick<TestPlan, 'nemesis' | 'claims'>;

/** The checkers of workload and target whose violation ends this run. */
export function selectStoppingCheckers(
  target: Pick<Target, 'checkers' | 'claims'>,
  workload: Pick<Workload, 'checkers'>,
  plan: ClaimsPlan,
): Checker[] {
  return collectCheckers(target, workload).filter(({ name }) => mayStop(name, target.claims, plan));
}

/**
 * Whether a violation of this check may end the run. The check must count for the verdict. One that no claim names
 * counts, but it must wait while the target has claims under the run's faults, because those need the rest of the run,
 * such as its final reads.
 */
function mayStop(checker: string, claims: Target['claims'], plan: ClaimsPlan): boolean {
  const families = familiesIn(plan.nemesis);
  const made = claims.map((claim) => ({
    checker: claim.checker,
    claimed: isClaimed(claim, families, plan.claims) ? ('yes' as const) : ('no' as const),
  }));
  const deciding = made.filter(({ claimed }) => claimed === 'yes');
  const mustWait = deciding.length > 0 && deciding.every((claim) => claim.checker !== checker);
  return decides(checker, made) && (!mustWait || NEVER_WAITING.includes(checker));
}

/**
 * Whether a failure that the harness itself sees, such as a broken invariant, ends this run. It does if `mayStop`
 * allows it. A broken variant that names another checker goes on, because it exists to show that this checker finds its
 * bug. So does a run whose failure may be excused, and one that keeps going.
 *
 * @param name the failure's name, if it is certain. With `failFast`, only a known failure of this name excuses it
 */
export function stopsAtFailure(
  checker: string,
  { claims, variants }: Pick<Target, 'claims' | 'variants'>,
  plan: Pick<TestPlan, 'nemesis' | 'claims' | 'variant' | 'known' | 'keepsGoing' | 'failFast'>,
  name?: string,
): boolean {
  const { known, keepsGoing, failFast } = plan;
  const isNew = failFast === true && name !== undefined && !known?.some((one) => one.startsWith(name));
  if (!isNew && (known !== undefined || keepsGoing === true)) return false;
  return (variants?.[plan.variant ?? '']?.caughtBy ?? checker) === checker && mayStop(checker, claims, plan);
}

/** Whether a violation in a prefix of a history stays a violation, whatever follows. True of all online checks. */
export function isPrefixClosed(checker: Checker): boolean {
  return checker.online !== undefined || checker.prefixClosed === true;
}

/** The violation in words: `key 7 fails the check "linearizable" up to index 412`. */
export function describeViolation({ checker, key, index }: Found, keyPrefix = ''): string {
  const what = key === undefined ? 'the history' : `key ${keyPrefix}${keyText(key)}`;
  return `${what} fails the check "${checker}" up to index ${index}`;
}

export class OnlineChecks {
  /** One sentence for each check that was dropped. */
  readonly notes: string[] = [];
  readonly #checks = new Map<string, OnlineCheck>();

  /** Resolves when every check has started or was dropped. Never rejects. */
  static async start(checkers: readonly Checker[], limitMs = START_LIMIT_MS): Promise<OnlineChecks> {
    const checks = new OnlineChecks();
    for (const checker of checkers) await checks.#start(checker, limitMs);
    return checks;
  }

  /** Shows the next entry to each check; returns the first violation that one of them finds. */
  add(entry: Operation): Found | undefined {
    for (const [checker, check] of this.#checks) {
      const found = this.#ask(checker, entry, () => check.add(entry));
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /** Like `add` for at least one entry, which saves some checks much work. A run calls only one of the two. */
  addBatch(entries: History): Found | undefined {
    const violations = [...this.#checks].flatMap(([checker, check]) => {
      if (check.addBatch !== undefined)
        return this.#ask(checker, entries[0], () => check.addBatch?.(entries)) ?? [];
      for (const entry of entries) {
        const found = this.#ask(checker, entry, () => check.add(entry));
        if (found !== undefined || !this.#checks.has(checker)) return found ?? [];
      }
      return [];
    });
    return violations.sort((a, b) => a.index - b.index).at(0);
  }

  #ask(checker: string, { index }: Operation, add: () => Violation | undefined): Found | undefined {
    try {
      const violation = add();
      if (violation === undefined) return undefined;
      requireViolation(violation);
      return { checker, ...violation };
    } catch (error) {
      this.#drop(checker, `failed at entry ${index}: ${messageOf(error)}`);
      return undefined;
    }
  }

  async #start(checker: Checker, limitMs: number): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(
        () => reject(new Error(`it was not ready after ${limitMs / 1000} s`)),
        timerMs(limitMs),
      );
    });
    try {
      const check = await Promise.race([checker.online?.(), late]);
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

/** An invalid answer must not stop a run. */
function requireViolation(answer: unknown): asserts answer is Violation {
  if (isJsonObject(answer) && Number.isInteger(answer['index'])) return;
  throw new TypeError(
    `expected the online check to return { index } or undefined; got ${JSON.stringify(answer)}`,
  );
}
