/**
 * Decides when the main phase of a run pauses its faults, and when it ends. Faults overlap, so a system that needs some
 * seconds to recover might never serve again, and further faults would test nothing.
 *
 * In a *wait*, the nemesis heals everything, and the clients go on until they are served again. A system that does not
 * recover within the plan's *recovery limit* fails the run. A wait has one of two causes:
 *
 * - A *stall*, which is a long time without a success (client-outcomes.ts). After the wait, the rest of the schedule
 *   and the time limit move by the time that was lost.
 * - The time limit (time-limit.ts). So every run shows whether the system recovers from its last faults.
 *
 * drive/live-run.ts feeds in the history, and the main phase calls `updateDeadline` before each operation. There is no
 * timer, so a simulated run repeats exactly. All times are on the test's clock.
 */
import type { Thread } from '../../generator/generator.ts';
import type { Operation } from '../../history/operation.ts';
import type { Lag, Wait } from '../../history/recovery.ts';
import { type Streak, stallThresholdMs } from '../../history/stalls.ts';
import { NANOS_PER_MS, formatDuration } from '../../base/time.ts';
import type { Instances } from '../application/instances.ts';
import { findExcessiveStall } from '../checks/service.ts';
import type { Nemesis } from '../faults/nemesis.ts';
import type { Pace } from '../faults/pace.ts';
import type { TestPlan } from '../../store/results.ts';
import { ClientOutcomes, type Health } from './client-outcomes.ts';
import { TimeLimit } from './time-limit.ts';

/**
 * A *short wait* lasts this share of the recovery limit. It is all that an operation gets if it has never succeeded, or
 * only looks damaged, because the full limit would then mostly be wasted.
 */
const SHORT_WAIT_SHARE = 0.25;
/** A first response within this time does not delay the schedule of an application that starts cold. */
const COLD_START_GRACE_NS = 500 * NANOS_PER_MS;
/** A wait is checked after every event, and at least this often. */
const POLL_NS = 1000 * NANOS_PER_MS;

/** Default time that a system gets to serve again. It is generous, because a busy machine must not fail a run. */
export function defaultRecoveryMs(operationTimeoutMs: number): number {
  return Math.max(60_000, 2 * operationTimeoutMs);
}

export interface RecoveryOptions {
  readonly plan: TestPlan;
  /** The operations, by their `f`, that even a healthy system may refuse. */
  readonly mayFail: readonly string[] | undefined;
  readonly nemesis: Pick<Nemesis, 'records' | 'inForce' | 'failures'>;
  readonly pace?: Pick<Pace, 'victims' | 'toLatestNs'>;
  /**
   * Whether the schedule waits for the first response, for at most the length of a stall. A real application may need
   * seconds to compile code or fill its pools, and faults would meet no traffic in that time.
   */
  readonly startsCold?: boolean;
  /** Present for an application, of which each instance must recover. A `Lag` is work that one has not resumed. */
  readonly instances?: Pick<Instances, 'findLags' | 'needsMoreAttempts'> | undefined;
  /** Whether the operation `f` worked before the faults, and has been failing since. Absent without an audit. */
  readonly hasStoppedWorking?: ((f: string, node?: string) => boolean) | undefined;
  /** Starts the members that healed faults have left down, and lets instances that lag get work. Never rejects. */
  readonly startMembers: (lags: readonly Lag[]) => Promise<unknown>;
  /** Adds the outcome of a wait to the history. */
  readonly record: (wait: Wait) => void;
  /** Shows a line to the user. */
  readonly report: (line: string) => void;
}

interface CurrentWait {
  readonly cause: { readonly kind: 'stall'; readonly sinceNs: number } | { readonly kind: 'time-limit' };
  /** When the last fault was healed. Undefined while a fault is active. */
  healedNs?: number;
  /** When members were last started in this wait. */
  membersStartedNs?: number;
}

/** What the history records about a wait. `stuck` is present if the system has not recovered. */
type WaitOutcome = Omit<Wait, 'limit'>;

export class Recovery {
  /** No fault begins before this time, even if it is overdue, so that the system can work after a wait. */
  quietUntilNs = 0;
  /** Whether the main phase has ended although the system had not recovered. */
  hasGivenUp = false;
  /** Present while members are being started. No wait ends meanwhile. */
  startingMembers: Promise<unknown> | undefined;
  readonly #options: RecoveryOptions;
  readonly #outcomes: ClientOutcomes;
  readonly #timeLimit: TimeLimit;
  /** How long failures must last to be a stall. */
  readonly #stallNs: number;
  readonly #recoveryLimitNs: number;
  /** A plan without a recovery limit has no waits. */
  readonly #hasWaits: boolean;
  #currentWait: CurrentWait | undefined;
  /** Whether the schedule may still wait for the first response; see `startsCold`. */
  #isStartingCold: boolean;
  /** The schedule has been moved for all time lost before this time, so a stall counts only from here. */
  #resumedNs = 0;
  #isMainPhaseOver = false;
  /** When a crashed instance was last restarted. */
  #restartedNs: number | undefined;

  constructor(options: RecoveryOptions) {
    const { plan, mayFail, pace } = options;
    const stallMs = plan.stallMs ?? stallThresholdMs(plan);
    this.#options = options;
    this.#isStartingCold = options.startsCold === true && plan.stallMs !== undefined;
    this.#outcomes = new ClientOutcomes(stallMs, mayFail);
    this.#timeLimit = new TimeLimit(plan, pace);
    this.#stallNs = stallMs * NANOS_PER_MS;
    this.#recoveryLimitNs = (plan.recoveryLimitMs ?? 0) * NANOS_PER_MS;
    this.#hasWaits = this.#recoveryLimitNs !== 0;
  }

  /** Whether the nemesis must heal its faults and begin no others. */
  get isWaiting(): boolean {
    return this.#currentWait !== undefined;
  }

  /** The time by which the schedule has been moved so far. */
  get delayNs(): number {
    return this.#timeLimit.lostNs;
  }

  /** When the time for faults ends. */
  get endNs(): number {
    return this.#timeLimit.endNs;
  }

  /** Replaces the time limit, as for a run in steps, which lasts as long as its steps take. */
  setWorkEnd(endNs: number): void {
    this.#timeLimit.fixEnd(endNs);
  }

  /** Takes each entry of the history. */
  add(entry: Operation): void {
    if (this.#hasWaits) this.#outcomes.add(entry);
  }

  /** Call when a crashed instance is restarted, with whether there have been too many crashes to go on. */
  noteRestart(nowNs: number, endsMainPhase: boolean): void {
    this.#restartedNs = nowNs;
    if (endsMainPhase) this.#giveUpAfterCrash();
  }

  /**
   * Begins or ends a wait if that is due. Returns the time until which the clients work, as far as it is known now.
   *
   * @param idleThreads the threads without an open operation
   */
  updateDeadline(nowNs: number, idleThreads: readonly Thread[]): number {
    if (this.#isStartingCold && this.#outcomes.awaitsFirstResponse) this.#delayForColdStart(nowNs);
    // If a fault could not be healed, that fault may be why nothing succeeds, so a wait would prove nothing.
    const canWait = this.#hasWaits && this.#options.nemesis.failures.length === 0;
    if (canWait) {
      if (!this.isWaiting && !this.#isMainPhaseOver) this.#beginWaitIfDue(nowNs);
      if (this.#currentWait !== undefined) this.#continueWait(this.#currentWait, nowNs, idleThreads);
    } else this.#currentWait = undefined;
    if (this.#isMainPhaseOver) return nowNs;
    return this.isWaiting ? nowNs + POLL_NS : this.endNs;
  }

  #delayForColdStart(nowNs: number): void {
    const lostNs = Math.max(0, Math.min(nowNs, this.#stallNs) - COLD_START_GRACE_NS);
    this.#timeLimit.lostNs = lostNs;
    this.#resumedNs = lostNs;
    this.#isStartingCold = nowNs < this.#stallNs;
  }

  #beginWaitIfDue(nowNs: number): void {
    const { plan, nemesis, pace } = this.#options;
    // A fault that stays active until a failover is expected to cause a stall, and moves the schedule itself.
    const awaitsFailover = pace?.victims !== undefined;
    if (awaitsFailover) {
      this.#resumedNs = nowNs;
      return;
    }
    const isTimeUp = nowNs >= this.endNs;
    // A plan without `stallMs` keeps the times of its faults, and waits only at the end.
    if (!isTimeUp && plan.stallMs === undefined) return;
    const stall = this.#outcomes.listStalls(nowNs).at(0);
    if (isTimeUp) {
      const hasHadFaults = nemesis.records.length > 0;
      if (stall !== undefined) this.#beginWait({ kind: 'time-limit' }, describeStall(stall));
      // An overtime can begin only at the end of a wait.
      else if (hasHadFaults || this.#needsOvertime()) this.#beginWait({ kind: 'time-limit' }, 'time is up');
    } else if (stall !== undefined)
      this.#beginWait(
        { kind: 'stall', sinceNs: Math.max(stall.since, this.#resumedNs) },
        describeStall(stall),
      );
  }

  #beginWait(cause: CurrentWait['cause'], reason: string): void {
    this.#currentWait = { cause };
    this.#options.report(`${reason}: healing, and waiting for the system to recover`);
  }

  /** A wait has two stages: until the nemesis has healed all faults, and then until the system has recovered. */
  #continueWait(wait: CurrentWait, nowNs: number, idleThreads: readonly Thread[]): void {
    if (wait.healedNs === undefined) {
      const isHealed = idleThreads.includes('nemesis') && this.#options.nemesis.inForce.length === 0;
      if (!isHealed) return;
      wait.healedNs = nowNs;
      this.#outcomes.noteHealing(nowNs);
    }
    if (this.startingMembers === undefined) this.#checkRecovery(wait, wait.healedNs, nowNs);
  }

  /** Ends the wait if the system has recovered, or if its time is up. */
  #checkRecovery(wait: CurrentWait, healedNs: number, nowNs: number): void {
    const waitedNs = nowNs - healedNs;
    const isShortWaitOver = waitedNs >= SHORT_WAIT_SHARE * this.#recoveryLimitNs;
    if (isShortWaitOver) this.#outcomes.markHopelessFunctions(nowNs);
    const lags = this.#options.instances?.findLags(healedNs, nowNs) ?? [];
    const health = this.#outcomes.assessHealth(healedNs, nowNs);

    if (health.kind === 'recovered' && lags.length === 0) {
      // The last wait of a run goes on for a while if more operations could still show damage.
      const mayProlong = wait.cause.kind === 'time-limit' && !isShortWaitOver;
      if (mayProlong && this.#needsMoreEvidence(healedNs, nowNs)) return;
      this.#endWait(wait, nowNs, { healed: healedNs });
      return;
    }
    const hasTimedOut = this.#outcomes.stalls.hasSucceeded
      ? waitedNs >= this.#recoveryLimitNs
      : isShortWaitOver;
    const hasCrashedInWait = this.#restartedNs !== undefined && this.#restartedNs >= healedNs;
    if (!hasTimedOut) this.#startMembersIfDue(wait, healedNs, nowNs, lags);
    else if (hasCrashedInWait) this.#giveUpAfterCrash();
    else this.#endWait(wait, nowNs, this.#describeTimeout(healedNs, health, lags));
  }

  #needsMoreEvidence(healedNs: number, nowNs: number): boolean {
    const { nemesis, instances } = this.#options;
    return (
      this.#outcomes.hasSuspectFunction(nowNs) ||
      instances?.needsMoreAttempts(healedNs, nowNs, nemesis.records) === true
    );
  }

  /**
   * Starts the members that are down, each time that the wait has lasted as long as another stall. A change of members
   * can take effect after its fault has ended, and so add a node that faults have left down. The system is not to blame
   * if it needs that node.
   */
  #startMembersIfDue(wait: CurrentWait, healedNs: number, nowNs: number, lags: readonly Lag[]): void {
    if (nowNs - (wait.membersStartedNs ?? healedNs) < this.#stallNs) return;
    wait.membersStartedNs = nowNs;
    this.startingMembers = this.#options.startMembers(lags).then(() => (this.startingMembers = undefined));
  }

  #describeTimeout(healedNs: number, health: Health, lags: readonly Lag[]): WaitOutcome {
    const { hasStoppedWorking = () => false } = this.#options;
    const isPartial = health.kind === 'partly-stalled';
    const failingFunctions = isPartial ? health.stalledFunctions : this.#outcomes.functions;
    // The system owes whatever worked before the faults, so the checker then accepts no refusal as an excuse.
    const isOwed =
      lags.length > 0
        ? lags.some(({ f, node }) => hasStoppedWorking(f, node))
        : failingFunctions.some((f) => hasStoppedWorking(f));
    const stuck = isPartial ? health.stalledFunctions : [];
    return { healed: healedNs, stuck, ...(lags.length > 0 && { lags }), ...(isOwed && { isOwed }) };
  }

  /** Ends the main phase without recording a failed wait, because the crash is the finding. */
  #giveUpAfterCrash(): void {
    this.#currentWait = undefined;
    this.#isMainPhaseOver = true;
    this.hasGivenUp = true;
  }

  /** Whether the run would get no verdict if it ended now, and more time may change that. */
  #needsOvertime(): boolean {
    const outcomes = this.#outcomes;
    if (!this.#timeLimit.hasOvertimeLeft || outcomes.hasHopelessFunction) return false;
    if (outcomes.hasFunctionWithoutSuccess) return true;
    return findExcessiveStall(outcomes.stalls, this.#options.plan, this.endNs) !== undefined;
  }

  /** Records the wait's outcome, and decides whether the main phase goes on. */
  #endWait({ cause }: CurrentWait, nowNs: number, outcome: WaitOutcome): void {
    const { record, report } = this.#options;
    const hasRecovered = outcome.stuck === undefined;
    this.hasGivenUp = !hasRecovered;
    this.#currentWait = undefined;
    this.#resumedNs = nowNs;
    this.quietUntilNs = nowNs + this.#stallNs;

    const resumesSchedule = hasRecovered && cause.kind === 'stall';
    if (resumesSchedule) this.#timeLimit.lostNs += nowNs - cause.sinceNs;
    const hasTimeLeft = resumesSchedule && nowNs < this.endNs;
    const getsOvertime = hasRecovered && !hasTimeLeft && this.#needsOvertime();
    if (getsOvertime) this.#timeLimit.beginOvertime(nowNs);
    this.#isMainPhaseOver = !hasTimeLeft && !getsOvertime;

    record({ ...outcome, limit: this.endNs });
    if (!this.#isMainPhaseOver)
      report(
        `extending the run until ${formatDuration(this.endNs / NANOS_PER_MS)}, to make up for the stall`,
      );
  }
}

function describeStall({ f = 'operation', since, until }: Streak): string {
  return `no ${f} has succeeded for ${formatDuration((until - since) / NANOS_PER_MS)}`;
}
