/**
 * Keeps the system working under faults. Faults overlap, so a system that needs some seconds to recover may
 * never serve again, and further faults test nothing. So when the clients stall (history/stalls.ts), the nemesis heals
 * everything and waits until they are served again. The rest of the schedule and the time limit then move by the time
 * that was lost. Faults injected during the stall are not repeated, so the system gets that time without faults.
 *
 * A real application may take seconds for its first requests, while it compiles code or fills its pools. Faults would
 * meet no traffic then, so its schedule waits for its first response.
 *
 * The same wait follows the time limit, so that every run shows whether the system recovers from its last faults. If
 * too little has succeeded by then for a verdict, the run goes on with the rest of its schedule (`TestPlan.overtimes`).
 *
 * Clients go on with their workload all the time. No timer is involved: every decision follows from the history, so a
 * simulated run repeats. A "function" here is the `f` of an operation, such as `read`.
 */
import { getOrInsert } from '../../base/collections.ts';
import type { Thread } from '../../generator/generator.ts';
import { type Operation, isClient } from '../../history/operation.ts';
import type { Lag, Wait } from '../../history/recovery.ts';
import { isError, isRefusal } from '../../history/errors.ts';
import { Stalls, type Streak, stallThresholdMs } from '../../history/stalls.ts';
import { NANOS_PER_MS, formatDuration } from '../../base/time.ts';
import type { Instances } from '../application/instances.ts';
import { findExcessiveStall } from '../checks/service.ts';
import type { Nemesis } from '../faults/nemesis.ts';
import type { Pace } from '../faults/pace.ts';
import type { TestPlan } from '../../store/results.ts';

/** Stalls prolong a run by at most this multiple of its time limit, or by the recovery limit if that is more. */
const PROLONGED_MAX = 2;
/** The length of an overtime, as a share of the time limit. It exceeds the share that a verdict needs. */
const OVERTIME = 0.5;
/** The share of the recovery limit to wait for a function that has never succeeded, or mostly ends in errors. */
const SHORT_SHARE = 0.25;
/** A function with mostly errors is healthy again after this many successes, if they are at least twice its errors. */
const SUCCESSES_MIN = 20;
/** A first response within this time moves nothing. */
const PROMPT_NS = 500 * NANOS_PER_MS;
/** A wait is checked after every event, and at least this often. */
const POLL_NS = 1000 * NANOS_PER_MS;

/** Default time that a system gets to serve again. It is generous, because a busy machine must not fail a run. */
export function defaultRecoveryMs(operationTimeoutMs: number): number {
  return Math.max(60_000, 2 * operationTimeoutMs);
}

export interface RecoveryOptions {
  readonly plan: TestPlan;
  readonly mayFail: readonly string[] | undefined;
  readonly nemesis: Pick<Nemesis, 'records' | 'inForce' | 'failures'>;
  readonly pace?: Pick<Pace, 'victims' | 'toLatestNs'>;
  /** Whether the schedule waits for the first response, for at most as long as a stall. */
  readonly startsCold?: boolean;
  /** Present for an application: each of its instances must recover. */
  readonly instances?: Pick<Instances, 'findLags' | 'needsMoreAttempts'> | undefined;
  /** Whether a function must succeed again although the system only refuses it. Absent in runs without an audit. */
  readonly isOwed?: ((f: string, node?: string) => boolean) | undefined;
  /** Starts the members that healed faults have left down, and lets instances that lag get work. Never rejects. */
  readonly startMembers: (lags: readonly Lag[]) => Promise<unknown>;
  readonly record: (wait: Wait) => void;
  readonly report: (line: string) => void;
}

type Tallies = Map<string, { ok: number; errors: number }>;

interface Waiting {
  /** The beginning of the stall. Undefined for the wait after the time limit. */
  readonly stalled: number | undefined;
  /** Undefined while a fault is active. */
  healed?: number;
  /** When members were last started in this wait. */
  started?: number;
  /** Outcomes of the operations that began after the healing. */
  readonly tallies: Tallies;
}

export class Recovery {
  /** Time by which the waits so far have moved the schedule. */
  delayNs = 0;
  /** No fault begins before this time, not even one that is overdue. */
  quietUntilNs = 0;
  /** Whether a wait has ended although the system had not recovered. */
  hasGivenUp = false;
  /** Present while members are being started. No wait ends meanwhile. */
  starting: Promise<unknown> | undefined;
  readonly #options: RecoveryOptions;
  readonly #stalls: Stalls;
  readonly #stallNs: number;
  readonly #limitNs: number;
  readonly #tallies: Tallies = new Map();
  /** When each function was last invoked. The key `undefined` has the last invocation of any function. */
  readonly #lastInvokedNs = new Map<string | undefined, number>();
  /** Functions that have never succeeded, not even in a wait. The run cannot pass, but may still fail. */
  readonly #neverSucceeded = new Set<string | undefined>();
  #waiting: Waiting | undefined;
  #isCold: boolean;
  #resumedNs = 0;
  #overtimes = 0;
  #overtimeEndNs = 0;
  #isOver = false;
  #workEndNs: number | undefined;
  #restartedNs = -Infinity;

  constructor(options: RecoveryOptions) {
    const { plan, mayFail } = options;
    const stallMs = plan.stallMs ?? stallThresholdMs(plan);
    this.#options = options;
    this.#isCold = options.startsCold === true && plan.stallMs !== undefined;
    this.#stalls = new Stalls(stallMs, mayFail);
    this.#stallNs = stallMs * NANOS_PER_MS;
    this.#limitNs = (plan.recoveryLimitMs ?? 0) * NANOS_PER_MS;
  }

  /** Whether the nemesis must heal its faults and begin no others. */
  get isWaiting(): boolean {
    return this.#waiting !== undefined;
  }

  /** Replaces the time limit. A run in steps lasts as long as its steps take. */
  setWorkEnd(endNs: number): void {
    this.#workEndNs = endNs;
  }

  /** The time limit with its prolongation. */
  get endNs(): number {
    if (this.#workEndNs !== undefined) return this.#workEndNs;
    const { timeLimitMs, toleratedMs = 0 } = this.#options.plan;
    const plannedNs = Math.round(timeLimitMs * NANOS_PER_MS);
    const owedNs = Math.max(0, this.delayNs - Math.round(toleratedMs * NANOS_PER_MS));
    const prolongedNs = Math.min(owedNs, Math.max(PROLONGED_MAX * plannedNs, this.#limitNs));
    const pacedNs = this.#options.pace?.toLatestNs(plannedNs) ?? plannedNs;
    return Math.max(pacedNs + prolongedNs, this.#overtimeEndNs);
  }

  add(entry: Operation): void {
    if (this.#limitNs === 0) return;
    const invoked = this.#stalls.add(entry);
    if (!isClient(entry)) return;
    if (invoked === undefined) {
      this.#lastInvokedNs.set(entry.f, entry.time).set(undefined, entry.time);
      return;
    }
    if (entry.type === 'ok' || isRefusal(entry)) this.#isCold = false;
    const outcome: Operation = this.#stalls.answers.has(entry) ? { ...entry, type: 'ok' } : entry;
    countOutcome(this.#tallies, outcome);
    if (this.#waiting?.healed !== undefined && invoked >= this.#waiting.healed)
      countOutcome(this.#waiting.tallies, outcome);
  }

  /**
   * Notes that an instance has crashed and is restarted. A wait that this spoils gives no finding of its own.
   *
   * @param endsWork whether the clients have caused enough crashes
   */
  noteRestart(now: number, endsWork: boolean): void {
    this.#restartedNs = now;
    if (endsWork) this.#giveUp();
  }

  #giveUp(): void {
    this.#waiting = undefined;
    this.#isOver = this.hasGivenUp = true;
  }

  /** The time until which clients work, as far as it is known now. */
  until(now: number, idle: readonly Thread[]): number {
    if (this.#isCold && this.#lastInvokedNs.size > 0) this.#warmUp(now);
    // A fault that could not be healed may be the reason why nothing succeeds.
    if (this.#limitNs === 0 || this.#options.nemesis.failures.length > 0) this.#waiting = undefined;
    else {
      if (this.#waiting === undefined && !this.#isOver) this.#beginWaitIfDue(now);
      if (this.#waiting !== undefined) this.#checkWait(this.#waiting, now, idle.includes('nemesis'));
    }
    return this.#isOver ? now : this.isWaiting ? now + POLL_NS : this.endNs;
  }

  #warmUp(now: number): void {
    // A stall that follows counts from here, because the time so far has already moved the schedule.
    this.delayNs = this.#resumedNs = Math.max(0, Math.min(now, this.#stallNs) - PROMPT_NS);
    this.#isCold = now < this.#stallNs;
  }

  #beginWaitIfDue(now: number): void {
    const { plan, nemesis, report, pace } = this.#options;
    // A fault that waits for a failover expects a stall, and its wait moves the schedule already.
    if (pace?.victims !== undefined) {
      this.#resumedNs = now;
      return;
    }
    const isLast = now >= this.endNs;
    if (!isLast && plan.stallMs === undefined) return;
    const stall = this.#currentStalls(now).at(0);
    if (stall === undefined && !(isLast && (nemesis.records.length > 0 || this.#needsOvertime()))) return;
    const stalled = isLast || stall === undefined ? undefined : Math.max(stall.since, this.#resumedNs);
    this.#waiting = { stalled, tallies: new Map() };
    report(
      `${stall === undefined ? 'time is up' : describeStall(stall)}: healing, and waiting for the system to recover`,
    );
  }

  #checkWait(waiting: Waiting, now: number, isNemesisIdle: boolean): void {
    const { nemesis, instances } = this.#options;
    if (isNemesisIdle && nemesis.inForce.length === 0) waiting.healed ??= now;
    const { healed } = waiting;
    if (healed === undefined || this.starting !== undefined) return;
    const isShortOver = now - healed >= SHORT_SHARE * this.#limitNs;
    if (isShortOver)
      for (const { f } of this.#currentStalls(now))
        if (f !== undefined && this.#tallies.get(f)?.ok === 0) this.#neverSucceeded.add(f);
    const lags = instances?.findLags(healed, now) ?? [];
    const stuck = this.#findStuckFunctions(waiting, now, healed) ?? (lags.length > 0 ? [] : undefined);
    if (stuck === undefined) {
      const isInDoubt = (): boolean =>
        this.#hasSuspect(waiting, now) || instances?.needsMoreAttempts(healed, now, nemesis.records) === true;
      if (waiting.stalled !== undefined || isShortOver || !isInDoubt())
        this.#endWait(waiting, now, { healed });
    } else if (now - healed >= this.#limitNs || (isShortOver && !this.#stalls.hasSucceeded)) {
      const isOwed = this.#isOwed(stuck, lags);
      const findings = { stuck, ...(lags.length > 0 && { lags }), ...(isOwed && { isOwed }) };
      if (this.#restartedNs >= healed) this.#giveUp();
      else this.#endWait(waiting, now, { healed, ...findings });
    } else if (now - (waiting.started ?? healed) >= this.#stallNs) this.#startMembers(waiting, now, lags);
  }

  #isOwed(stuck: readonly string[], lags: readonly Lag[]): boolean {
    const { isOwed = () => false } = this.#options;
    if (lags.length > 0) return lags.some(({ f, node }) => isOwed(f, node));
    return (stuck.length > 0 ? stuck : [...this.#tallies.keys()]).some((f) => isOwed(f));
  }

  /**
   * A change of members can take effect after its fault has ended, and so make a member of a node that faults have left
   * down. The system is not to blame if it needs that node.
   */
  #startMembers(waiting: Waiting, now: number, lags: readonly Lag[]): void {
    waiting.started = now;
    this.starting = this.#options.startMembers(lags).then(() => (this.starting = undefined));
  }

  /** The current stalls of functions that clients still invoke and that are not in `#neverSucceeded`. */
  #currentStalls(now: number): Streak[] {
    return this.#stalls.present.filter(
      ({ f }) => this.#wasInvokedRecently(f, now) && !this.#neverSucceeded.has(f),
    );
  }

  /** The functions that are still stalled; empty if nothing succeeds. Undefined if recovered, or if clients idle. */
  #findStuckFunctions({ tallies }: Waiting, now: number, healed: number): string[] | undefined {
    const hasServed = [...tallies.values()].some(({ ok }) => ok > 0);
    if (!hasServed) {
      if (now - healed < this.#stallNs) return [];
      return this.#wasInvokedRecently(undefined, now) && this.#stalls.open.length > 0 ? [] : undefined;
    }
    const stuck = this.#currentStalls(now).flatMap(({ f }) => f ?? []);
    return stuck.length > 0 ? stuck : undefined;
  }

  /** Whether a function keeps failing or mostly ends in errors. Only waiting shows whether the faults caused that. */
  #hasSuspect({ tallies }: Waiting, now: number): boolean {
    return [...this.#tallies].some(([f, whole]) => {
      if (!this.#wasInvokedRecently(f, now) || this.#neverSucceeded.has(f)) return false;
      const { ok = 0, errors = 0 } = tallies.get(f) ?? {};
      if (whole.ok === 0 || (ok === 0 && this.#stalls.isFailing(f))) return true;
      return whole.errors >= Math.max(SUCCESSES_MIN, whole.ok) && ok < Math.max(SUCCESSES_MIN, 2 * errors);
    });
  }

  #wasInvokedRecently(f: string | undefined, now: number): boolean {
    return now - (this.#lastInvokedNs.get(f) ?? -Infinity) < this.#stallNs;
  }

  /** Whether the run would get no verdict if it ended now, and more time may change that. */
  #needsOvertime(): boolean {
    const { plan } = this.#options;
    if (this.#overtimes >= (plan.overtimes ?? 0) || this.#neverSucceeded.size > 0) return false;
    const isUntested = [...this.#tallies.values()].some(({ ok }) => ok === 0);
    return isUntested || findExcessiveStall(this.#stalls, plan, this.endNs) !== undefined;
  }

  #endWait({ stalled }: Waiting, now: number, wait: Omit<Wait, 'limit'>): void {
    const { plan, record, report } = this.#options;
    const continues = stalled !== undefined && wait.stuck === undefined;
    this.hasGivenUp = wait.stuck !== undefined;
    if (continues) this.delayNs += now - stalled;
    this.#waiting = undefined;
    this.#resumedNs = now;
    this.quietUntilNs = now + this.#stallNs;
    this.#isOver = !continues || now >= this.endNs;
    if (this.#isOver && wait.stuck === undefined && this.#needsOvertime()) {
      this.#isOver = false;
      this.#overtimes++;
      this.#overtimeEndNs = now + Math.round(OVERTIME * plan.timeLimitMs * NANOS_PER_MS);
    }
    record({ ...wait, limit: this.endNs });
    if (!this.#isOver)
      report(
        `extending the run until ${formatDuration(this.endNs / NANOS_PER_MS)}, to make up for the stall`,
      );
  }
}

function countOutcome(tallies: Tallies, entry: Operation): void {
  const tally = getOrInsert(tallies, entry.f, () => ({ ok: 0, errors: 0 }));
  if (entry.type === 'ok') tally.ok++;
  else if (isError(entry)) tally.errors++;
}

function describeStall({ f = 'operation', since, until }: Streak): string {
  return `no ${f} has succeeded for ${formatDuration((until - since) / NANOS_PER_MS)}`;
}
