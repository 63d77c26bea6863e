/**
 * Lets a checker stop a run early (`--fail-fast`, see follow.ts) although it can only judge a complete history, and has
 * no incremental `online` check. From time to time, the checker is run on the history so far. That is sound only for a
 * `prefixClosed` checker, whose violations cannot be undone by later entries.
 *
 * The number of entries triggers a check, and never the time, so that a simulated run always stops at the same entry.
 */
import { within } from '../../base/settle.ts';
import { messageOf } from '../../base/errors.ts';
import type { CheckContext, Checker, Verdict } from '../../history/checker.ts';
import { requireEvidence } from '../../history/examined.ts';
import type { Operation } from '../../history/operation.ts';
import { formatList } from '../../base/words.ts';
import type { FoundViolation } from './online-checks.ts';

/** The length of the first prefix. A smaller number stops a run sooner, at the cost of more checks. */
const FIRST_PREFIX_LENGTH = 64;
/** Each prefix is this much longer than the last, so all prefixes together are at most three times the history. */
const PREFIX_GROWTH = 1.5;
/** A checker that takes longer than this for one prefix is dropped. */
const CHECK_LIMIT_MS = 60_000;
/** The checker is asked to stop after this time, so that it can return `unknown` well before it would be dropped. */
const CHECKER_TIMEOUT_MS = CHECK_LIMIT_MS / 2;

export class PrefixChecks {
  /** Sentences for the user about the checkers that cannot follow the run, or have stopped following it. */
  readonly notes: string[] = [];
  readonly #activeCheckers = new Set<Checker>();
  /** The checkers that have tried to read the nodes' logs. They cannot follow: logs are collected after the run. */
  readonly #checkersThatReadLogs = new Set<Checker>();
  readonly #entries: Operation[] = [];
  #nextPrefixLength = FIRST_PREFIX_LENGTH;

  /** Selects the checkers that can follow the run, apart from those with an `online` check. Never rejects. */
  static async start(checkers: readonly Checker[]): Promise<PrefixChecks> {
    const checks = new PrefixChecks();
    const unableToFollow: Checker[] = [];
    for (const checker of checkers) {
      if (checker.online !== undefined) continue;
      const canJudgePrefix = checker.prefixClosed === true;
      // A dry run on an empty history makes `#runChecker` find out whether the checker reads logs. Its outcome is of no
      // interest.
      if (canJudgePrefix) await checks.#runChecker(checker, []).catch(() => undefined);
      const canFollow = canJudgePrefix && !checks.#checkersThatReadLogs.has(checker);
      if (canFollow) checks.#activeCheckers.add(checker);
      else unableToFollow.push(checker);
    }
    if (unableToFollow.length > 0) checks.notes.push(describeUnableToFollow(unableToFollow, checkers.length));
    return checks;
  }

  /** Takes the next entry of the history. Returns true if it is time to call `check`. */
  add(entry: Operation): boolean {
    if (this.#activeCheckers.size === 0) return false;
    this.#entries.push(entry);
    if (this.#entries.length < this.#nextPrefixLength) return false;
    this.#nextPrefixLength *= PREFIX_GROWTH;
    return true;
  }

  /**
   * Checks the entries so far, and returns the first violation. Never rejects: a checker that throws is dropped with a
   * note, and runs again in the final check.
   */
  async check(): Promise<FoundViolation | undefined> {
    const prefix = [...this.#entries];
    const { index } = prefix[prefix.length - 1];
    for (const checker of this.#activeCheckers) {
      try {
        if (checker.applies?.(prefix) === false) continue;
        const { valid, problems } = await this.#runChecker(checker, prefix);
        // The dry run misses a checker that reads logs only for some histories. The `catch` below drops it.
        if (this.#checkersThatReadLogs.has(checker)) throw new Error("it reads the nodes' logs");
        if (valid !== false) continue;
        const key = problems.at(0)?.key;
        return { checker: checker.name, index, ...(key !== undefined && { key }) };
      } catch (error) {
        this.#activeCheckers.delete(checker);
        this.notes.push(
          `The check "${checker.name}" checked the run live only up to history entry ${index}: ${messageOf(error)}.`,
        );
      }
    }
    return undefined;
  }

  /** Runs the checker with empty logs, and records whether it has tried to read them. */
  async #runChecker(checker: Checker, prefix: readonly Operation[]): Promise<Verdict> {
    const logs = createWatchedEmptyLogs(() => this.#checkersThatReadLogs.add(checker));
    const verdict = checker.check(prefix, { logs, timeoutMs: CHECKER_TIMEOUT_MS });
    return requireEvidence(await within(CHECK_LIMIT_MS, verdict));
  }
}

/** Returns logs of no nodes, which call `onRead` when a node's log is looked up, or when the nodes are listed. */
function createWatchedEmptyLogs(onRead: () => void): CheckContext['logs'] {
  return new Proxy(
    {},
    {
      get() {
        onRead();
        return undefined;
      },
      ownKeys() {
        onRead();
        return [];
      },
    },
  );
}

function describeUnableToFollow(checkers: readonly Checker[], totalCount: number): string {
  const limitation =
    checkers.length === totalCount ? 'cannot stop this run early' : 'cannot stop at every violation';
  const names = formatList(checkers.map(({ name }) => `"${name}"`));
  const verb = checkers.length === 1 ? 'checks' : 'check';
  return `--fail-fast ${limitation}, because ${names} ${verb} the history only after the run.`;
}
