/**
 * Checks the invariants on an application's data: before the clients begin, again and again while they work, and when
 * all is over. The history gets one entry for each invariant, and checkers/standard/invariants.ts judges those. A check
 * is skipped only if a database is unreachable, and the last one must succeed.
 */
import { HarnessError, UsageError, messageOf } from '../../base/errors.ts';
import { type Json, defined } from '../../base/json.ts';
import { hidePasswords, hideSecrets } from '../../base/passwords.ts';
import { Bell, NANOS_PER_MS, type Time } from '../../base/time.ts';
import type { DatabaseAddress } from '../../cluster/application.ts';
import type { InvariantOutcome, SomeChecks } from '../../history/external/background.ts';
import { isClient } from '../../history/operation.ts';
import type { Recorder } from '../../history/recorder.ts';
import type { RunFacts } from '../../store/running.ts';
import {
  type DataInvariant,
  InvariantReader,
  type Look,
  type LookOptions,
} from '../../external/invariants/invariant.ts';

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
  /** Whether a violation of the initial data is the system's bug, because its start was disturbed. */
  readonly wasStartDisturbed?: boolean;
  readonly record: (outcome: InvariantOutcome) => void;
  readonly note?: (facts: RunFacts) => void;
  readonly mistake: (error: UsageError) => void;
}

export class InvariantWatch {
  readonly isEventual: boolean;
  readonly #name: string;
  readonly #isQuery: boolean;
  readonly #reader: InvariantReader;
  readonly #options: InvariantOptions;
  readonly #stop = new Bell();
  #watching: Promise<void> | undefined;
  #initialDigest = '';
  #hasChanged = false;
  #checks = 0;
  #skipped: SomeChecks | undefined;
  #refuted: SomeChecks | undefined;
  #unclear: string | undefined;
  /** From an unreachable database until the next answer. A driver of the invariant's own reconnects later than ours. */
  #isCutOff = false;
  #heldNs = 0;
  #isOver = false;

  constructor(name: string, invariant: DataInvariant, options: InvariantOptions) {
    const check = typeof invariant === 'object' ? invariant.eventually : invariant;
    this.#name = name;
    this.isEventual = typeof invariant === 'object';
    this.#isQuery = typeof check === 'string';
    this.#reader = new InvariantReader(check, options.databases);
    this.#options = options;
  }

  /** Rejects with a UsageError if the invariant is wrong, or does not hold on the initial data. */
  async start(): Promise<void> {
    const look = await this.#look('first').catch((error: unknown) => {
      throw this.#blame(error);
    });
    if (look.outcome === 'unreachable') throw new HarnessError(this.#blame(look.why).message);
    if ('why' in look) throw this.#blame(look.why);
    if (look.outcome === 'violated' && !this.isEventual && this.#options.wasStartDisturbed !== true)
      throw this.#blame(
        `it is violated before any operation, by ${JSON.stringify(toRow(look.violations[0]))}`,
      );
    this.#initialDigest = look.digest;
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

  /** The last check. Call it when all faults are healed, and all work is done. */
  async finish(signal: AbortSignal): Promise<void> {
    const { time, limitMs } = this.#options;
    await this.#stopWatching();
    const deadline = time.now() + limitMs * NANOS_PER_MS;
    while (!this.#isOver && !signal.aborted) {
      const isLast = time.now() >= deadline;
      const look = await this.#check('last', isLast || !this.isEventual);
      if (look?.outcome === 'held') {
        const { isSilent, emptyTables } = look;
        this.#conclude({ ...(isSilent && { isSilent }), ...(emptyTables.length > 0 && { emptyTables }) });
      } else if (isLast && look !== undefined && 'why' in look) this.#conclude({ error: look.why });
      else if (!isLast) await time.sleep(PAUSE.ms, signal);
    }
  }

  async #watch(): Promise<void> {
    const { time } = this.#options;
    // An `eventually` is only watched for a change of its data: a queue is empty at both ends of a run.
    for (let tookMs = 0; !this.#isOver && !(this.isEventual && this.#hasChanged);) {
      await time.sleep(Math.max(PAUSE.ms, PAUSE.perMs * tookMs), this.#stop);
      if (this.#stop.aborted) return;
      const begunNs = time.now();
      const look = await this.#check('during', !this.isEventual);
      tookMs = look?.outcome === 'held' ? (time.now() - begunNs) / NANOS_PER_MS : 0;
    }
  }

  /** Undefined if the invariant is wrong. Never rejects. */
  async #check(phase: LookOptions['phase'], mustHold: boolean): Promise<Look | undefined> {
    const begunNs = this.#options.time.now();
    let look: Look;
    try {
      look = await this.#look(phase);
    } catch (error) {
      this.#isOver = true;
      this.#options.mistake(this.#blame(error));
      return undefined;
    }
    if ('why' in look) {
      this.#isCutOff ||= look.outcome === 'unreachable';
      if (this.#isCutOff && mustHold) this.#skipped = addCheck(this.#skipped, look.why);
      else if (mustHold) this.#unclear ??= look.why;
      return look;
    }
    const { outcome, violations, digest, doubt } = look;
    this.#isCutOff = false;
    this.#hasChanged ||= digest !== this.#initialDigest;
    if (outcome === 'held') {
      this.#checks++;
      if (!this.isEventual) this.#heldNs = begunNs;
      if (!this.isEventual && doubt !== undefined)
        this.#refuted = addCheck(this.#refuted, hidePasswords(doubt));
    } else if (mustHold) {
      const rows = violations.slice(0, ROWS_MAX).map(toRow);
      this.#options.note?.({ violated: { name: this.#name, reads: look.reads } });
      this.#conclude({ broken: { rows, count: violations.length, heldNs: this.#heldNs } });
    }
    return look;
  }

  async #look(phase: LookOptions['phase']): Promise<Look> {
    const { operations } = this.#options.recorder;
    const succeeded = this.#isQuery
      ? []
      : operations.filter((entry) => entry.type === 'ok' && isClient(entry));
    const timeoutMs = phase === 'during' ? TIMEOUT_MS.during : TIMEOUT_MS.atEnds;
    const look = await this.#reader.look({ succeeded, wantsDigest: !this.#hasChanged, phase, timeoutMs });
    return 'why' in look ? { ...look, why: hidePasswords(look.why) } : look;
  }

  #conclude(more: Partial<InvariantOutcome>): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#options.record({
      name: this.#name,
      checks: this.#checks,
      hasChanged: this.#hasChanged,
      ...defined({ skipped: this.#skipped, refuted: this.#refuted, unclear: this.#unclear }),
      ...more,
    });
  }

  #blame(error: unknown): UsageError {
    return new UsageError(`the invariant "${this.#name}": ${hidePasswords(messageOf(error))}`, {
      cause: error,
    });
  }
}

function addCheck(earlier: SomeChecks | undefined, why: string): SomeChecks {
  return { count: (earlier?.count ?? 0) + 1, why: earlier?.why ?? why.slice(0, TEXT_MAX) };
}

/** A row for the report: short, and without secrets. */
function toRow(row: Json): Json {
  const shorten = (_: string, value: unknown): unknown =>
    typeof value === 'string' ? value.slice(0, TEXT_MAX) : value;
  return JSON.parse(JSON.stringify(hideSecrets(row), shorten)) as Json;
}
