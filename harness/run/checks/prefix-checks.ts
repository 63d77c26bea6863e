/**
 * Lets checkers without an `online` check follow a run: from time to time, they check the history so far. That is sound
 * only for `prefixClosed` checkers. Each prefix is 1.5 times as long as the last, so all checks together cost at most
 * three times as much as the final one. Only the number of entries triggers a check, so simulations repeat.
 */
import { within } from '../../base/settle.ts';
import { messageOf } from '../../base/errors.ts';
import type { CheckContext, Checker, Verdict } from '../../history/checker.ts';
import { requireEvidence } from '../../history/examined.ts';
import type { Operation } from '../../history/operation.ts';
import { formatList } from '../../base/words.ts';
import type { Found } from './online-checks.ts';

const FIRST_ENTRIES = 64;
const GROWTH = 1.5;
/** Time for one check. The checker is asked to stop after half of it. */
const LIMIT_MS = 60_000;

export class PrefixChecks {
  /** Sentences about the checkers that judge only at the end of the run. */
  readonly notes: string[] = [];
  readonly #checkers = new Set<Checker>();
  /** The checkers that have asked for the nodes' logs, which are collected only after the run. */
  readonly #needLogs = new Set<Checker>();
  readonly #entries: Operation[] = [];
  #dueAt = FIRST_ENTRIES;

  /** Leaves out the checkers that have an `online` check. Never rejects. */
  static async start(checkers: readonly Checker[]): Promise<PrefixChecks> {
    const checks = new PrefixChecks();
    const late: string[] = [];
    for (const checker of checkers.filter((each) => each.online === undefined)) {
      // A dry run on an empty history shows which checkers need logs.
      if (checker.prefixClosed === true) await checks.#verdictOf(checker, []).catch(() => undefined);
      if (checker.prefixClosed === true && !checks.#needLogs.has(checker)) checks.#checkers.add(checker);
      else late.push(`"${checker.name}"`);
    }
    if (late.length > 0) {
      const what =
        late.length === checkers.length ? 'cannot stop this run early' : 'cannot stop at every violation';
      const judge = late.length === 1 ? 'checks' : 'check';
      checks.notes.push(
        `--fail-fast ${what}, because ${formatList(late)} ${judge} the history only after the run.`,
      );
    }
    return checks;
  }

  /** Takes the next entry. Returns true if it is time to call `check`. */
  add(entry: Operation): boolean {
    if (this.#checkers.size === 0 || this.#entries.push(entry) < this.#dueAt) return false;
    this.#dueAt *= GROWTH;
    return true;
  }

  /** The first violation in the entries so far. Never rejects: a checker that fails is left to the final check. */
  async check(): Promise<Found | undefined> {
    const prefix = [...this.#entries];
    const { index } = prefix[prefix.length - 1];
    for (const checker of this.#checkers) {
      try {
        if (checker.applies?.(prefix) === false) continue;
        const { valid, problems } = await this.#verdictOf(checker, prefix);
        if (this.#needLogs.has(checker)) throw new Error("it reads the nodes' logs");
        if (valid !== false) continue;
        const key = problems.at(0)?.key;
        return { checker: checker.name, index, ...(key !== undefined && { key }) };
      } catch (error) {
        this.#checkers.delete(checker);
        this.notes.push(
          `The check "${checker.name}" checked the run live only up to history entry ${index}: ${messageOf(error)}.`,
        );
      }
    }
    return undefined;
  }

  async #verdictOf(checker: Checker, prefix: readonly Operation[]): Promise<Verdict> {
    const asked = (): undefined => void this.#needLogs.add(checker);
    const logs: CheckContext['logs'] = new Proxy({}, { get: asked, ownKeys: () => (asked(), []) });
    return requireEvidence(await within(LIMIT_MS, checker.check(prefix, { logs, timeoutMs: LIMIT_MS / 2 })));
  }
}
