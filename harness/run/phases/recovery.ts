/**
 * Decides when the main phase of a run pauses its faults, and when it ends. Faults overlap, so a system that needs some
 * seconds to recover might never serve again, and further faults would test nothing.
 *
 * A *stall* is a long time in which clients try and nothing succeeds, for one *function* (the `f` of an operation, such
 * as `read`) or for all (history/stalls.ts). At a stall, a *wait* begins: the nemesis heals everything, and the clients
 * go on until they are served again. The rest of the schedule and the time limit then move by the time that was lost. A
 * system that does not recover within the plan's *recovery limit* fails the run.
 *
 * The same wait follows the time limit, so that every run shows whether the system recovers from its last faults. If
 * too little has succeeded for a verdict by then, the run gets an *overtime* with the rest of its schedule.
 *
 * drive/live-run.ts feeds in the history, and the main phase calls `updateDeadline` before each operation. There is no
 * timer, so a simulated run repeats exactly. All times are in nanoseconds on the test's clock.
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
const EXTENSION_FACTOR_MAX = 2;
/**
 * The length of an overtime, as a share of the time limit. It exceeds the share without stalls that a verdict needs.
 */
const OVERTIME_SHARE = 0.5;
/**
 * A function that has never succeeded, or mostly ends in errors, is awaited only for this share of the recovery limit.
 */
const SHORT_WAIT_SHARE = 0.25;
/** A function with mostly errors is healthy again after this many successes, and this many successes for each error. */
const SUCCESSES_MIN = 20;
const SUCCESSES_PER_ERROR_MIN = 2;
/** A first response within this time does not delay the schedule of a cold application. */
const COLD_START_GRACE_NS = 500 * NANOS_PER_MS;
/** A wait is checked after every event, and at least this often. */
const POLL_NS = 1000 * NANOS_PER_MS;

/** Default time that a system gets to serve again. It is generous, because a busy machine must not fail a run. */
export function defaultRecoveryMs(operationTimeoutMs: number): number {
  return Math.max(60_000, 2 * operationTimeoutMs);
}

export interface RecoveryOptions {
  readonly plan: TestPlan;
  /** The workload's functions that even a healthy system may refuse. */
  readonly mayFail: readonly string[] | undefined;
  readonly nemesis: Pick<Nemesis, 'records' | 'inForce' | 'failures'>;
  readonly pace?: Pick<Pace, 'victims' | 'toLatestNs'>;
  /**
   * Whether the schedule waits for the first response, for at most the length of a stall. A real application may need
   * seconds to compile code or fill its pools, and faults would meet no traffic in that time.
   */
  readonly startsCold?: boolean;
  /**
   * Present for an application, of which each instance must recover. A `Lag` is what an instance has not done again.
   */
  readonly instances?: Pick<Instances, 'findLags' | 'needsMoreAttempts'> | undefined;
  /** Whether a function worked before the faults, so that refusing it is a failure. Absent in runs without an audit. */
  readonly isOwed?: ((f: string, node?: string) => boolean) | undefined;
  /** Starts the members that healed faults have left down, and lets instances that lag get work. Never rejects. */
  readonly startMembers: (lags: readonly Lag[]) => Promise<unknown>;
  /** Adds the outcome of a wait to the history. */
  readonly record: (wait: Wait) => void;
  /** Shows a line to the user. */
  readonly report: (line: string) => void;
}

/** The numbers of successes and errors, by function. */
type OutcomeCounts = Map<string, { ok: number; errors: number }>;

interface CurrentWait {
  /** When the stall began. Undefined for the wait after the time limit. */
  readonly stalledNs: number | undefined;
  /** When the last fault was healed. Undefined while a fault is active. */
  healedNs?: number;
  /** When members were last started in this wait. */
  membersStartedNs?: number;
  /** Outcomes of the operations that began after the healing. */
  readonly counts: OutcomeCounts;
}

export class Recovery {
  /** The time by which the waits so far have moved the schedule. */
  delayNs = 0;
  /** No fault begins before this time, even if it is overdue, so that the system can work after a wait. */
  quietUntilNs = 0;
  /** Whether a wait has ended although the system had not recovered. */
  hasGivenUp = false;
  /** Present while members are being started. No wait ends meanwhile. */
  startingMembers: Promise<unknown> | undefined;
  readonly #options: RecoveryOptions;
  readonly #stalls: Stalls;
  /** How long failures must last to be a stall. */
  readonly #stallNs: number;
  /** The recovery limit. 0 turns all waits off. */
  readonly #limitNs: number;
  /** The outcomes of the whole run. */
  readonly #counts: OutcomeCounts = new Map();
  /** When each function was last invoked. The key `undefined` has the last invocation of any function. */
  readonly #lastInvokedNs = new Map<string | undefined, number>();
  /**
   * The functions that have never succeeded, not even in a wait. Later waits ignore them. With such a function, the run
   * cannot pass, but it goes on because it may still find a violation.
   */
  readonly #neverSucceeded = new Set<string | undefined>();
  #currentWait: CurrentWait | undefined;
  /** Whether the schedule still waits for the first response; see `startsCold`. */
  #isCold: boolean;
  /** The schedule has been moved for all time lost before this time, so a stall counts only from here. */
  #resumedNs = 0;
  #overtimes = 0;
  #overtimeEndNs = 0;
  /** Whether the main phase must end. */
  #isOver = false;
  #workEndNs: number | undefined;
  /** When a crashed instance was last restarted. */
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
    return this.#currentWait !== undefined;
  }

  /** Replaces the time limit, as for a run in steps, which lasts as long as its steps take. */
  setWorkEnd(endNs: number): void {
    this.#workEndNs = endNs;
  }

  /** When the time for faults ends: the time limit, extended for stalls, held faults and overtimes. */
  get endNs(): number {
    if (this.#workEndNs !== undefined) return this.#workEndNs;
    const { timeLimitMs, toleratedMs = 0 } = this.#options.plan;
    const plannedNs = Math.round(timeLimitMs * NANOS_PER_MS);
    const lostNs = Math.max(0, this.delayNs - Math.round(toleratedMs * NANOS_PER_MS));
    const prolongedNs = Math.min(lostNs, Math.max(EXTENSION_FACTOR_MAX * plannedNs, this.#limitNs));
    const pacedNs = this.#options.pace?.toLatestNs(plannedNs) ?? plannedNs;
    return Math.max(pacedNs + prolongedNs, this.#overtimeEndNs);
  }

  /** Takes each entry of the history. */
  add(entry: Operation): void {
    if (this.#limitNs === 0) return;
    const invokedNs = this.#stalls.add(entry);
    if (!isClient(entry)) return;
    // `Stalls.add` returns a time only for a completion, so this entry is an invocation.
    if (invokedNs === undefined) {
      this.#lastInvokedNs.set(entry.f, entry.time).set(undefined, entry.time);
      return;
    }
    if (entry.type === 'ok' || isRefusal(entry)) this.#isCold = false;
    // A refusal that the application also gives without faults, such as "sold out", counts as a success.
    const outcome: Operation = this.#stalls.answers.has(entry) ? { ...entry, type: 'ok' } : entry;
    countOutcome(this.#counts, outcome);
    if (this.#currentWait?.healedNs !== undefined && invokedNs >= this.#currentWait.healedNs)
      countOutcome(this.#currentWait.counts, outcome);
  }

  /**
   * Call when a crashed instance is restarted. If a wait then fails, the crash is the finding, and not the wait.
   *
   * @param endsWork whether there have been so many crashes that the main phase should end
   */
  noteRestart(nowNs: number, endsWork: boolean): void {
    this.#restartedNs = nowNs;
    if (endsWork) this.#giveUp();
  }

  #giveUp(): void {
    this.#currentWait = undefined;
    this.#isOver = true;
    this.hasGivenUp = true;
  }

  /**
   * Begins or ends a wait if that is due. Returns the time until which the clients work, as far as it is known now.
   *
   * @param idleThreads the threads without an open operation
   */
  updateDeadline(nowNs: number, idleThreads: readonly Thread[]): number {
    if (this.#isCold && this.#lastInvokedNs.size > 0) this.#warmUp(nowNs);
    // If a fault could not be healed, that fault may be why nothing succeeds, so a wait would prove nothing.
    const canWait = this.#limitNs !== 0 && this.#options.nemesis.failures.length === 0;
    if (canWait) {
      if (this.#currentWait === undefined && !this.#isOver) this.#beginWaitIfDue(nowNs);
      if (this.#currentWait !== undefined)
        this.#checkWait(this.#currentWait, nowNs, idleThreads.includes('nemesis'));
    } else this.#currentWait = undefined;
    if (this.#isOver) return nowNs;
    return this.isWaiting ? nowNs + POLL_NS : this.endNs;
  }

  /** Moves the schedule by the time for which a cold application has not responded. */
  #warmUp(nowNs: number): void {
    this.delayNs = Math.max(0, Math.min(nowNs, this.#stallNs) - COLD_START_GRACE_NS);
    this.#resumedNs = this.delayNs;
    this.#isCold = nowNs < this.#stallNs;
  }

  #beginWaitIfDue(nowNs: number): void {
    const { plan, nemesis, report, pace } = this.#options;
    // A fault that waits for a failover expects a stall, and its wait moves the schedule already.
    if (pace?.victims !== undefined) {
      this.#resumedNs = nowNs;
      return;
    }
    const isTimeUp = nowNs >= this.endNs;
    // A plan without `stallMs` keeps the times of its faults, and waits only at the end.
    if (!isTimeUp && plan.stallMs === undefined) return;
    const stall = this.#listStalls(nowNs).at(0);
    const needsFinalWait = (): boolean => nemesis.records.length > 0 || this.#needsOvertime();
    const isDue = stall !== undefined || (isTimeUp && needsFinalWait());
    if (!isDue) return;
    const stalledNs = isTimeUp || stall === undefined ? undefined : Math.max(stall.since, this.#resumedNs);
    this.#currentWait = { stalledNs, counts: new Map() };
    const reason = stall === undefined ? 'time is up' : describeStall(stall);
    report(`${reason}: healing, and waiting for the system to recover`);
  }

  /** Ends the wait if the system has recovered, or if its time is up. */
  #checkWait(currentWait: CurrentWait, nowNs: number, isNemesisIdle: boolean): void {
    const { nemesis, instances } = this.#options;
    if (isNemesisIdle && nemesis.inForce.length === 0) currentWait.healedNs ??= nowNs;
    const { healedNs } = currentWait;
    if (healedNs === undefined || this.startingMembers !== undefined) return;
    const isShortWaitOver = nowNs - healedNs >= SHORT_WAIT_SHARE * this.#limitNs;
    if (isShortWaitOver) this.#markNeverSucceeded(nowNs);
    const lags = instances?.findLags(healedNs, nowNs) ?? [];
    const stuck = this.#findStuckFunctions(currentWait, nowNs, healedNs);

    const hasRecovered = stuck === undefined && lags.length === 0;
    if (hasRecovered) {
      // The last wait of a run goes on for a while if more operations could still show damage.
      const mayGoOn = currentWait.stalledNs === undefined && !isShortWaitOver;
      if (!mayGoOn || !this.#needsMoreEvidence(currentWait, nowNs, healedNs))
        this.#endWait(currentWait, nowNs, { healed: healedNs });
      return;
    }
    const hasTimedOut = nowNs - healedNs >= this.#limitNs || (isShortWaitOver && !this.#stalls.hasSucceeded);
    if (hasTimedOut) {
      if (this.#restartedNs >= healedNs) this.#giveUp();
      else
        this.#endWait(currentWait, nowNs, { healed: healedNs, ...this.#describeTimeout(stuck ?? [], lags) });
    } else if (nowNs - (currentWait.membersStartedNs ?? healedNs) >= this.#stallNs)
      this.#startMembers(currentWait, nowNs, lags);
  }

  #markNeverSucceeded(nowNs: number): void {
    for (const { f } of this.#listStalls(nowNs))
      if (f !== undefined && this.#counts.get(f)?.ok === 0) this.#neverSucceeded.add(f);
  }

  #needsMoreEvidence(currentWait: CurrentWait, nowNs: number, healedNs: number): boolean {
    const { nemesis, instances } = this.#options;
    return (
      this.#hasSuspectFunction(currentWait, nowNs) ||
      instances?.needsMoreAttempts(healedNs, nowNs, nemesis.records) === true
    );
  }

  #describeTimeout(stuck: readonly string[], lags: readonly Lag[]): Pick<Wait, 'stuck' | 'lags' | 'isOwed'> {
    const isOwed = this.#hasWorkedBefore(stuck, lags);
    return { stuck, ...(lags.length > 0 && { lags }), ...(isOwed && { isOwed }) };
  }

  /** Whether anything that has not recovered worked before the faults. An empty `stuck` stands for all functions. */
  #hasWorkedBefore(stuck: readonly string[], lags: readonly Lag[]): boolean {
    const { isOwed = () => false } = this.#options;
    if (lags.length > 0) return lags.some(({ f, node }) => isOwed(f, node));
    const functions = stuck.length > 0 ? stuck : [...this.#counts.keys()];
    return functions.some((f) => isOwed(f));
  }

  /**
   * Starts the members that are down. A change of members can take effect after its fault has ended, and so add a node
   * that faults have left down. The system is not to blame if it needs that node.
   */
  #startMembers(currentWait: CurrentWait, nowNs: number, lags: readonly Lag[]): void {
    currentWait.membersStartedNs = nowNs;
    this.startingMembers = this.#options.startMembers(lags).then(() => (this.startingMembers = undefined));
  }

  /** The current stalls of functions that clients still invoke, except the functions in `#neverSucceeded`. */
  #listStalls(nowNs: number): Streak[] {
    return this.#stalls.present.filter(
      ({ f }) => this.#wasInvokedRecently(f, nowNs) && !this.#neverSucceeded.has(f),
    );
  }

  /**
   * The functions that are still stalled. The list is empty if nothing at all has succeeded since the healing.
   * Undefined if the system has recovered, or if the clients have stopped trying.
   */
  #findStuckFunctions({ counts }: CurrentWait, nowNs: number, healedNs: number): string[] | undefined {
    const hasServed = [...counts.values()].some(({ ok }) => ok > 0);
    if (!hasServed) {
      if (nowNs - healedNs < this.#stallNs) return [];
      return this.#wasInvokedRecently(undefined, nowNs) && this.#stalls.open.length > 0 ? [] : undefined;
    }
    const stuck = this.#listStalls(nowNs).flatMap(({ f }) => f ?? []);
    return stuck.length > 0 ? stuck : undefined;
  }

  /** Whether a function keeps failing or mostly ends in errors. Only waiting shows whether the faults caused that. */
  #hasSuspectFunction({ counts }: CurrentWait, nowNs: number): boolean {
    return [...this.#counts].some(([f, total]) => {
      if (!this.#wasInvokedRecently(f, nowNs) || this.#neverSucceeded.has(f)) return false;
      const sinceHealing = counts.get(f) ?? { ok: 0, errors: 0 };
      const keepsFailing = sinceHealing.ok === 0 && this.#stalls.isFailing(f);
      if (total.ok === 0 || keepsFailing) return true;
      const hasMostlyErrors = total.errors >= Math.max(SUCCESSES_MIN, total.ok);
      const successesNeeded = Math.max(SUCCESSES_MIN, SUCCESSES_PER_ERROR_MIN * sinceHealing.errors);
      return hasMostlyErrors && sinceHealing.ok < successesNeeded;
    });
  }

  #wasInvokedRecently(f: string | undefined, nowNs: number): boolean {
    return nowNs - (this.#lastInvokedNs.get(f) ?? -Infinity) < this.#stallNs;
  }

  /** Whether the run would get no verdict if it ended now, and more time may change that. */
  #needsOvertime(): boolean {
    const { plan } = this.#options;
    if (this.#overtimes >= (plan.overtimes ?? 0) || this.#neverSucceeded.size > 0) return false;
    const isUntested = [...this.#counts.values()].some(({ ok }) => ok === 0);
    return isUntested || findExcessiveStall(this.#stalls, plan, this.endNs) !== undefined;
  }

  /** Records the wait's outcome, and decides whether the main phase goes on. */
  #endWait({ stalledNs }: CurrentWait, nowNs: number, wait: Omit<Wait, 'limit'>): void {
    const { plan, record, report } = this.#options;
    const continues = stalledNs !== undefined && wait.stuck === undefined;
    this.hasGivenUp = wait.stuck !== undefined;
    if (continues) this.delayNs += nowNs - stalledNs;
    this.#currentWait = undefined;
    this.#resumedNs = nowNs;
    this.quietUntilNs = nowNs + this.#stallNs;
    this.#isOver = !continues || nowNs >= this.endNs;
    const wouldEndNormally = this.#isOver && !this.hasGivenUp;
    if (wouldEndNormally && this.#needsOvertime()) {
      this.#isOver = false;
      this.#overtimes++;
      this.#overtimeEndNs = nowNs + Math.round(OVERTIME_SHARE * plan.timeLimitMs * NANOS_PER_MS);
    }
    record({ ...wait, limit: this.endNs });
    if (!this.#isOver)
      report(
        `extending the run until ${formatDuration(this.endNs / NANOS_PER_MS)}, to make up for the stall`,
      );
  }
}

function countOutcome(counts: OutcomeCounts, entry: Operation): void {
  const count = getOrInsert(counts, entry.f, () => ({ ok: 0, errors: 0 }));
  if (entry.type === 'ok') count.ok++;
  else if (isError(entry)) count.errors++;
}

function describeStall({ f = 'operation', since, until }: Streak): string {
  return `no ${f} has succeeded for ${formatDuration((until - since) / NANOS_PER_MS)}`;
}
