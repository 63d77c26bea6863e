/**
 * Checks one data invariant: before the clients begin, repeatedly while they work, and at the end. A look without a
 * result is tolerated during the run, but the last check must have one. The history gets one entry for each invariant
 * (data-tally.ts), which checkers/standard/invariants.ts judges.
 */
import { HarnessError, UsageError, messageOf } from '../../base/errors.ts';
import { Bell, NANOS_PER_MS, type Time } from '../../base/time.ts';
import type { SystemAccess } from '../../cluster/access.ts';
import type { DatabaseAddress } from '../../cluster/application.ts';
import type { InvariantOutcome } from '../../history/external/background.ts';
import { isClient } from '../../history/operation.ts';
import type { Recorder } from '../../history/recorder.ts';
import type { RunFacts } from '../../store/running.ts';
import { type DataInvariant, InvariantReader, type Look, type LookOptions } from '../external/invariant.ts';
import { InvariantTally, hasResult, toReportedRow } from './data-tally.ts';

/** The pause between two checks. It lasts `factor` times as long as the last check, and at least `minMs`. */
const PAUSE = { minMs: 200, factor: 4 };
/** The timeout of a look. A look during the run can be skipped. The first and the last cannot, so they wait longer. */
const TIMEOUT_MS = { during: 3000, atEnds: 30_000 };

export interface InvariantOptions {
  readonly databases: readonly DatabaseAddress[];
  readonly runHook?: SystemAccess['runHook'];
  readonly recorder: Pick<Recorder, 'operations'>;
  readonly time: Time;
  /** How long the last check may wait for the database, and for an `eventually` to become true. */
  readonly limitMs: number;
  /** Whether a violation of the initial data is the system's bug, because its start was disturbed. */
  readonly wasStartDisturbed?: boolean;
  /** Adds the invariant's outcome to the history. Called at most once. */
  readonly record: (outcome: InvariantOutcome) => void;
  readonly note?: (facts: RunFacts) => void;
  /** Called if the invariant itself is wrong, as when it throws. */
  readonly onTargetBug: (error: UsageError) => void;
}

export class InvariantWatch {
  readonly isEventual: boolean;
  readonly #name: string;
  /** Whether the invariant is a query. Otherwise it is a function, which also gets the successful operations. */
  readonly #isQuery: boolean;
  readonly #reader: InvariantReader;
  readonly #options: InvariantOptions;
  readonly #stop = new Bell();
  readonly #tally: InvariantTally;
  /** Resolves when the repeated checks have ended. Undefined before `start`. */
  #watching: Promise<void> | undefined;
  /** Whether the outcome is recorded, or the invariant has turned out to be wrong. */
  #isOver = false;

  constructor(name: string, invariant: DataInvariant, options: InvariantOptions) {
    const check = typeof invariant === 'object' ? invariant.eventually : invariant;
    this.#name = name;
    this.isEventual = typeof invariant === 'object';
    this.#isQuery = typeof check === 'string';
    this.#reader = new InvariantReader(check, options.databases, options.runHook);
    this.#tally = new InvariantTally({ isEventual: this.isEventual });
    this.#options = options;
  }

  /**
   * Makes the first check, and starts the repeated checks. Rejects with a UsageError if the invariant is wrong or does
   * not hold on the initial data, and with a HarnessError if a database is unreachable.
   */
  async start(): Promise<void> {
    const look = await this.#look('first').catch((error: unknown) => {
      throw this.#toUsageError(error);
    });
    if (look.outcome === 'unreachable') throw new HarnessError(this.#toUsageError(look.why).message);
    if (!hasResult(look)) throw this.#toUsageError(look.why);
    const mustHoldInitially = !this.isEventual && this.#options.wasStartDisturbed !== true;
    if (look.outcome === 'violated' && mustHoldInitially)
      throw this.#toUsageError(
        `it is violated before any operation, by ${JSON.stringify(toReportedRow(look.violations[0]))}`,
      );
    this.#tally.addFirstLook(look);
    this.#watching = this.#watch();
  }

  async stop(): Promise<void> {
    await this.#stopWatching();
    this.#reader.close();
  }

  async #stopWatching(): Promise<void> {
    this.#stop.ring();
    await this.#watching;
  }

  /** Makes the last check, and retries it until `limitMs`. Call when all faults are healed and all work is done. */
  async finish(signal: AbortSignal): Promise<void> {
    const { time, limitMs } = this.#options;
    await this.#stopWatching();
    const deadlineNs = time.now() + limitMs * NANOS_PER_MS;
    while (!this.#isOver && !signal.aborted) {
      const isLastTry = time.now() >= deadlineNs;
      const look = await this.#check('last', { mustHold: isLastTry || !this.isEventual });
      // `#check` has already recorded a violation that counts. Any other look that has not held is tried again.
      if (look?.outcome === 'held') {
        const { isSilent, emptyTables } = look;
        this.#conclude({ ...(isSilent && { isSilent }), ...(emptyTables.length > 0 && { emptyTables }) });
      } else if (!isLastTry) {
        await time.sleep(PAUSE.minMs, signal);
      } else if (look !== undefined && !hasResult(look)) {
        this.#conclude({ error: look.why });
      }
    }
  }

  async #watch(): Promise<void> {
    const { time } = this.#options;
    // An `eventually` invariant is checked during the run only to see whether its data ever changes. The first and the
    // last look cannot show that, because both may find the same data, such as an empty queue.
    const needsWatching = (): boolean => !this.isEventual || !this.#tally.hasChanged;
    let tookMs = 0;
    while (!this.#isOver && needsWatching()) {
      await time.sleep(Math.max(PAUSE.minMs, PAUSE.factor * tookMs), this.#stop);
      if (this.#stop.aborted) return;
      const begunNs = time.now();
      const look = await this.#check('during', { mustHold: !this.isEventual });
      // A look without a result may have waited for its timeout, which says nothing about the load that it causes.
      tookMs = look?.outcome === 'held' ? (time.now() - begunNs) / NANOS_PER_MS : 0;
    }
  }

  /**
   * Makes one look, and counts its outcome. With `mustHold`, a violation is recorded as the invariant's outcome.
   * Returns undefined if the invariant itself is wrong. Never rejects.
   */
  async #check(phase: LookOptions['phase'], { mustHold }: { mustHold: boolean }): Promise<Look | undefined> {
    const begunNs = this.#options.time.now();
    let look: Look;
    try {
      look = await this.#look(phase);
    } catch (error) {
      this.#isOver = true;
      this.#options.onTargetBug(this.#toUsageError(error));
      return undefined;
    }
    if (hasResult(look)) this.#tally.addResult(look, begunNs);
    else this.#tally.addMissingResult(look, { mustHold });
    if (look.outcome === 'violated' && mustHold) {
      const broken = this.#tally.describeViolation(look);
      this.#options.note?.({ violated: { name: this.#name, reads: look.reads } });
      this.#conclude({ broken });
    }
    return look;
  }

  async #look(phase: LookOptions['phase']): Promise<Look> {
    const { operations } = this.#options.recorder;
    const succeeded = this.#isQuery
      ? []
      : operations.filter((entry) => entry.type === 'ok' && isClient(entry));
    const timeoutMs = phase === 'during' ? TIMEOUT_MS.during : TIMEOUT_MS.atEnds;
    return await this.#reader.look({ succeeded, wantsDigest: !this.#tally.hasChanged, phase, timeoutMs });
  }

  #conclude(details: Partial<InvariantOutcome>): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#options.record({ ...this.#tally.toOutcome(this.#name), ...details });
  }

  #toUsageError(error: unknown): UsageError {
    return new UsageError(`the invariant "${this.#name}": ${messageOf(error)}`, { cause: error });
  }
}
