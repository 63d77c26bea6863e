/**
 * Sums up the looks at one invariant during a run, for its entry in the history. The counts let the checker tell an
 * invariant that was really tested from an invariant that passed only because it saw nothing.
 */
import { type Json, defined } from '../../base/json.ts';
import { hideSecrets } from '../../base/passwords.ts';
import type { Look, LookWithResult, LookWithoutResult } from '../external/invariant.ts';
import type { InvariantOutcome, SomeChecks } from '../../history/external/background.ts';

/** The history keeps this many offending rows, and this many characters of each text, to keep reports short. */
const ROWS_MAX = 5;
const TEXT_MAX = 200;

export function hasResult(look: Look): look is LookWithResult {
  return look.outcome === 'held' || look.outcome === 'violated';
}

export class InvariantTally {
  readonly #isEventual: boolean;
  /** A digest of the data before the clients began. Undefined until the first look. */
  #initialDigest: string | undefined;
  #hasChanged = false;
  #heldCount = 0;
  /** When the latest check began in which the invariant held. It stays 0 for an `eventually` invariant. */
  #heldNs = 0;
  /** The checks that had no result because a database was unreachable. */
  #skipped: SomeChecks | undefined;
  /** The checks in which the invariant seemed violated at first, and then held. */
  #refuted: SomeChecks | undefined;
  /** The reason why the first unclear check neither held nor proved a violation. */
  #unclear: string | undefined;
  /**
   * True from a look that found a database unreachable until the next result. Unclear looks in that time also count as
   * skipped, because a driver that the invariant has opened itself may reconnect later than the harness's driver.
   */
  #wasUnreachable = false;

  constructor({ isEventual }: { isEventual: boolean }) {
    this.#isEventual = isEventual;
  }

  /** Whether the data has ever differed from the first look. An invariant on unchanged data has tested nothing. */
  get hasChanged(): boolean {
    return this.#hasChanged;
  }

  /** The first look does not count as a check, because no client has done anything yet. */
  addFirstLook({ digest }: LookWithResult): void {
    this.#initialDigest = digest;
  }

  addResult({ outcome, digest, unprovenViolation }: LookWithResult, begunNs: number): void {
    this.#wasUnreachable = false;
    if (digest !== this.#initialDigest) this.#hasChanged = true;
    if (outcome !== 'held') return;
    this.#heldCount++;
    if (this.#isEventual) return;
    this.#heldNs = begunNs;
    if (unprovenViolation !== undefined) this.#refuted = countCheck(this.#refuted, unprovenViolation);
  }

  /** The lack of a result counts only with `mustHold`, which says that a violation would have been a failure. */
  addMissingResult({ outcome, why }: LookWithoutResult, { mustHold }: { mustHold: boolean }): void {
    if (outcome === 'unreachable') this.#wasUnreachable = true;
    if (!mustHold) return;
    if (this.#wasUnreachable) this.#skipped = countCheck(this.#skipped, why);
    else this.#unclear ??= why;
  }

  describeViolation({ violations }: LookWithResult): NonNullable<InvariantOutcome['broken']> {
    return {
      rows: violations.slice(0, ROWS_MAX).map(toReportedRow),
      count: violations.length,
      heldNs: this.#heldNs,
    };
  }

  toOutcome(name: string): InvariantOutcome {
    return {
      name,
      checks: this.#heldCount,
      hasChanged: this.#hasChanged,
      ...defined({ skipped: this.#skipped, refuted: this.#refuted, unclear: this.#unclear }),
    };
  }
}

function countCheck(earlier: SomeChecks | undefined, why: string): SomeChecks {
  return { count: (earlier?.count ?? 0) + 1, why: earlier?.why ?? why.slice(0, TEXT_MAX) };
}

export function toReportedRow(row: Json): Json {
  const shorten = (_: string, value: unknown): unknown =>
    typeof value === 'string' ? value.slice(0, TEXT_MAX) : value;
  return JSON.parse(JSON.stringify(hideSecrets(row), shorten)) as Json;
}
