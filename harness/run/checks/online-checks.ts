/**
 * Checks a run's history while it grows, so that follow.ts can stop the run at its first violation (`--fail-fast`). A
 * checker takes part in one of two ways:
 *
 * - Its *online check* is an incremental form of the checker that takes one entry at a time.
 * - Otherwise a `prefixClosed` checker is run on ever longer prefixes of the history. The number of entries triggers
 *   such a check, and never the time, so that a simulated run always stops at the same entry.
 *
 * These checks only save time, since the whole history is checked afterwards in any case. So a user's check that
 * throws, never starts or returns something invalid is dropped with a note, and the run goes on.
 */
import { messageOf } from '../../base/errors.ts';
import type { CheckContext, Checker, OnlineCheck, Verdict, Violation } from '../../history/checker.ts';
import type { History, Operation } from '../../history/operation.ts';
import { defined, isJsonObject } from '../../base/json.ts';
import { keyText } from '../../history/words.ts';
import { requireEvidence } from '../../history/examined.ts';
import { within } from '../../base/settle.ts';
import { formatList } from '../../base/words.ts';

export interface FoundViolation extends Violation {
  readonly checker: string;
}

const START_LIMIT_MS = 10_000;
/** The length of the first prefix. A smaller number stops a run sooner, at the cost of more checks. */
const FIRST_PREFIX_LENGTH = 64;
/** Each prefix is this much longer than the last, so all prefixes together are at most three times the history. */
const PREFIX_GROWTH = 1.5;
/** A checker that takes longer than this for one prefix is dropped. */
const PREFIX_LIMIT_MS = 60_000;
/** The checker is asked to stop after this time, so that it can return `unknown` well before it would be dropped. */
const CHECKER_TIMEOUT_MS = PREFIX_LIMIT_MS / 2;

const READS_LOGS = new Error("it reads the nodes' logs");
/** The logs are collected only after the run, so a checker that looks at them cannot follow it. */
const NO_LOGS: CheckContext['logs'] = new Proxy({}, { get: refuseLogs, ownKeys: refuseLogs });

function refuseLogs(): never {
  throw READS_LOGS;
}

/** Whether a violation in a prefix of a history stays a violation, whatever follows. True of all online checks. */
export function isPrefixClosed(checker: Checker): boolean {
  return checker.online !== undefined || checker.prefixClosed === true;
}

/** Returns a clause such as `key 7 fails the check "linearizable" up to index 412`. */
export function describeViolation({ checker, key, index }: FoundViolation, keyPrefix = ''): string {
  const subject = key === undefined ? 'the history' : `key ${keyPrefix}${keyText(key)}`;
  return `${subject} fails the check "${checker}" up to index ${index}`;
}

export class OnlineChecks {
  /** Sentences for the user about the checkers that cannot follow the run, or have stopped following it. */
  readonly notes: string[] = [];
  readonly #checks = new Map<string, OnlineCheck>();
  readonly #prefixCheckers = new Set<Checker>();
  /** The history so far, as long as a checker needs prefixes of it. */
  readonly #entries: Operation[] = [];
  #nextPrefixLength = FIRST_PREFIX_LENGTH;

  /** Resolves when every check has started or was dropped. Never rejects. */
  static async start(checkers: readonly Checker[], limitMs = START_LIMIT_MS): Promise<OnlineChecks> {
    const checks = new OnlineChecks();
    const unable: Checker[] = [];
    for (const checker of checkers) {
      if (checker.online !== undefined) await checks.#startCheck(checker, limitMs);
      else if (await canCheckPrefixes(checker)) checks.#prefixCheckers.add(checker);
      else unable.push(checker);
    }
    if (unable.length > 0) checks.notes.push(describeUnableToFollow(unable, checkers.length));
    return checks;
  }

  get isPrefixDue(): boolean {
    return this.#entries.length >= this.#nextPrefixLength;
  }

  /** Returns the earliest violation. With `batch`, a check may take all entries at once. Never change the mode. */
  add(entries: History, mode?: 'batch'): FoundViolation | undefined {
    if (this.#prefixCheckers.size > 0) for (const entry of entries) this.#entries.push(entry);
    let earliest: FoundViolation | undefined;
    for (const [checker, check] of this.#checks) {
      // If the check throws, the note names this entry. A batch is named by its first entry.
      let { index } = entries[0];
      try {
        let violation: Violation | undefined;
        if (mode === 'batch' && check.addBatch !== undefined) violation = check.addBatch(entries);
        else
          for (const entry of entries) {
            index = entry.index;
            violation = check.add(entry);
            if (violation !== undefined) break;
          }
        if (violation === undefined) continue;
        assertViolation(violation);
        if (earliest === undefined || violation.index < earliest.index) earliest = { checker, ...violation };
      } catch (error) {
        this.#drop(checker, `failed at entry ${index}: ${messageOf(error)}`);
      }
    }
    return earliest;
  }

  /** Checks each prefix that the history has outgrown, and returns the first violation. Never rejects. */
  async checkDuePrefixes(): Promise<FoundViolation | undefined> {
    while (this.isPrefixDue) {
      const prefix = this.#entries.slice(0, Math.ceil(this.#nextPrefixLength));
      this.#nextPrefixLength *= PREFIX_GROWTH;
      const { index } = prefix[prefix.length - 1];
      for (const checker of this.#prefixCheckers) {
        try {
          if (checker.applies?.(prefix) === false) continue;
          const { valid, problems } = await checkPrefix(checker, prefix);
          if (valid === false)
            return { checker: checker.name, index, ...defined({ key: problems.at(0)?.key }) };
        } catch (error) {
          this.#prefixCheckers.delete(checker);
          this.notes.push(
            `The check "${checker.name}" checked the run live only up to history entry ${index}: ${messageOf(error)}.`,
          );
        }
      }
    }
    return undefined;
  }

  async #startCheck(checker: Checker, limitMs: number): Promise<void> {
    try {
      const check = await within(limitMs, checker.online?.());
      if (check !== undefined) this.#checks.set(checker.name, check);
    } catch (error) {
      this.#drop(checker.name, `could not begin: ${messageOf(error)}`);
    }
  }

  #drop(checker: string, why: string): void {
    this.#checks.delete(checker);
    this.notes.push(`The check "${checker}" stopped checking the run live, because it ${why}.`);
  }
}

async function checkPrefix(checker: Checker, prefix: History): Promise<Verdict> {
  const verdict = checker.check(prefix, { logs: NO_LOGS, timeoutMs: CHECKER_TIMEOUT_MS });
  return requireEvidence(await within(PREFIX_LIMIT_MS, verdict));
}

/** A dry run on an empty history shows whether the checker reads logs. Any other outcome is of no interest. */
async function canCheckPrefixes(checker: Checker): Promise<boolean> {
  if (checker.prefixClosed !== true) return false;
  const outcome = await checkPrefix(checker, []).catch((error: unknown) => error);
  return outcome !== READS_LOGS;
}

function describeUnableToFollow(checkers: readonly Checker[], totalCount: number): string {
  const canAnyFollow = checkers.length < totalCount;
  const limitation = canAnyFollow ? 'cannot stop at every violation' : 'cannot stop this run early';
  const names = formatList(checkers.map(({ name }) => `"${name}"`));
  const verb = checkers.length === 1 ? 'checks' : 'check';
  return `--fail-fast ${limitation}, because ${names} ${verb} the history only after the run.`;
}

function assertViolation(result: unknown): asserts result is Violation {
  if (isJsonObject(result) && Number.isInteger(result['index'])) return;
  const got = JSON.stringify(result);
  throw new TypeError(`expected the online check to return { index } or undefined; got ${got}`);
}
