/**
 * Checks the invariants on an application's data: before the clients begin, again and again while they work, and when
 * all is over. The history gets one entry for each invariant, and checkers/standard/invariants.ts judges those. A check
 * that a fault prevents is skipped, but the last one must succeed.
 */
import { HarnessError, UsageError, messageOf } from '../../base/errors.ts';
import { type Json, defined } from '../../base/json.ts';
import { hidePasswords } from '../../base/passwords.ts';
import { Bell, NANOS_PER_MS, type Time } from '../../base/time.ts';
import type { DatabaseAddress } from '../../cluster/application.ts';
import type { InvariantOutcome } from '../../history/background.ts';
import { isClient } from '../../history/operation.ts';
import type { Recorder } from '../../history/recorder.ts';
import { type DataInvariant, type Look, lookAt } from '../../outside/app/invariant.ts';
import { PostgresSessions } from '../../outside/app/queries.ts';

/** The least pause between two checks. A slow check gets a longer one, so that it takes a fifth of the time at most. */
const PAUSE = { ms: 200, perMs: 4 };
const TIMEOUT_MS = { during: 3000, atEnds: 30_000 };
const ROWS_MAX = 5;
const TEXT_MAX = 200;

export interface InvariantOptions {
  readonly databases: readonly DatabaseAddress[];
  readonly recorder: Pick<Recorder, 'operations'>;
  readonly time: Time;
  /** How long the last check may wait for the database, and for an `eventually` to become true. */
  readonly limitMs: number;
  readonly record: (outcome: InvariantOutcome) => void;
  readonly mistake: (error: UsageError) => void;
}

export class InvariantWatch {
  readonly #name: string;
  readonly #invariant: DataInvariant;
  readonly #options: InvariantOptions;
  readonly #stop = new Bell();
  readonly #sessions = new PostgresSessions();
  #watching: Promise<void> | undefined;
  #initialDigest = '';
  #hasChanged = false;
  #checks = 0;
  #heldNs = 0;
  #isOver = false;

  constructor(name: string, invariant: DataInvariant, options: InvariantOptions) {
    this.#name = name;
    this.#invariant = invariant;
    this.#options = options;
  }

  /** Rejects with a UsageError if the invariant is wrong, or does not hold on the initial data. */
  async start(): Promise<void> {
    const { violations, digest } = await this.#look(TIMEOUT_MS.atEnds).catch((error: unknown) => {
      throw error instanceof UsageError ? this.#blame(error) : new HarnessError(this.#blame(error).message);
    });
    if (violations.length > 0 && !this.#isEventual)
      throw this.#blame(`it is violated before any operation, by ${JSON.stringify(toRow(violations[0]))}`);
    this.#initialDigest = digest;
    this.#watching = this.#watch();
  }

  async stop(): Promise<void> {
    await this.#stopWatching();
    this.#sessions.close();
  }

  async #stopWatching(): Promise<void> {
    this.#stop.ring();
    await this.#watching;
  }

  /** The last check. Call it when all faults are healed, and all work is done. */
  async finish(signal: AbortSignal): Promise<void> {
    const { time, limitMs } = this.#options;
    await this.#stopWatching();
    const deadline = time.now() + limitMs * NANOS_PER_MS;
    while (!this.#isOver && !signal.aborted) {
      const isLast = time.now() >= deadline;
      const error = await this.#check(TIMEOUT_MS.atEnds, isLast || !this.#isEventual);
      if (error === undefined || isLast) this.#conclude(defined({ error }));
      else await time.sleep(PAUSE.ms, signal);
    }
  }

  get #isEventual(): boolean {
    return typeof this.#invariant === 'object';
  }

  async #watch(): Promise<void> {
    const { time } = this.#options;
    // An `eventually` is only watched for a change of its data: a queue is empty at both ends of a run.
    for (let tookMs = 0; !this.#isOver && !(this.#isEventual && this.#hasChanged);) {
      await time.sleep(Math.max(PAUSE.ms, PAUSE.perMs * tookMs), this.#stop);
      if (this.#stop.aborted) return;
      const begunNs = time.now();
      const error = await this.#check(TIMEOUT_MS.during, !this.#isEventual);
      tookMs = error === undefined ? (time.now() - begunNs) / NANOS_PER_MS : 0;
    }
  }

  /** Returns why the invariant was not seen to hold. Never rejects. */
  async #check(timeoutMs: number, mustHold: boolean): Promise<string | undefined> {
    const begunNs = this.#options.time.now();
    try {
      const { violations, digest } = await this.#look(timeoutMs);
      this.#hasChanged ||= digest !== this.#initialDigest;
      if (violations.length === 0) {
        this.#checks++;
        if (!this.#isEventual) this.#heldNs = begunNs;
        return undefined;
      }
      const rows = violations.slice(0, ROWS_MAX).map(toRow);
      if (mustHold) this.#conclude({ broken: { rows, count: violations.length, heldNs: this.#heldNs } });
      return 'it does not hold';
    } catch (error) {
      if (error instanceof UsageError) {
        this.#isOver = true;
        this.#options.mistake(this.#blame(error));
      }
      return hidePasswords(messageOf(error));
    }
  }

  #look(timeoutMs: number): Promise<Look> {
    const { databases, recorder } = this.#options;
    const check = typeof this.#invariant === 'object' ? this.#invariant.eventually : this.#invariant;
    const succeeded =
      typeof check === 'string'
        ? []
        : recorder.operations.filter((entry) => entry.type === 'ok' && isClient(entry));
    return lookAt(check, {
      databases,
      succeeded,
      sessions: this.#sessions,
      wantsDigest: !this.#hasChanged,
      timeoutMs,
    });
  }

  #conclude(more: Pick<InvariantOutcome, 'broken' | 'error'>): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#options.record({ name: this.#name, checks: this.#checks, hasChanged: this.#hasChanged, ...more });
  }

  #blame(error: unknown): UsageError {
    return new UsageError(`the invariant "${this.#name}": ${messageOf(error)}`, { cause: error });
  }
}

/** A row for the report: short, and without passwords. */
function toRow(row: Json): Json {
  const text = JSON.stringify(row, (name, value: unknown) => {
    if (/passw|secret/i.test(name)) return '***';
    return typeof value === 'string' ? hidePasswords(value).slice(0, TEXT_MAX) : value;
  });
  return JSON.parse(text) as Json;
}
