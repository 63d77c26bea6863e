/**
 * Waits for the system to recover. Faults overlap, so a system that needs some seconds to recover might never serve
 * again, and further faults would test nothing. In a *wait*, the nemesis heals everything, and the clients go on until
 * they are served again. A system that does not recover within the plan's *recovery limit* fails the run.
 *
 * A run waits after each stall (history/service/stalls.ts), and once more when its script has ended.
 */
import { type Interruption, NANOS_PER_MS, formatDuration } from '../../../base/time.ts';
import type { Lag, Wait } from '../../../history/recovery.ts';
import type { ServiceRecord } from '../../../history/service/record.ts';
import { type Stall, listOpenStalls, stallThresholdMs } from '../../../history/service/stalls.ts';
import type { Activity } from '../../../history/service/tally.ts';
import { describeExcessiveStall } from '../../checks/service.ts';
import { listRepeatable } from '../../target/define-workload.ts';
import type { LiveRun } from '../live-run.ts';

/**
 * A *short wait* lasts this share of the recovery limit. It is all that an operation gets if it has never succeeded, or
 * only looks damaged, because the full limit would then mostly be wasted.
 */
const SHORT_WAIT_SHARE = 0.25;
/**
 * An operation looks damaged if it has at least `MANY_ERRORS` errors in the run, and no more successes than errors. It
 * is healthy again when it has succeeded `min` times since the healing, and `perError` times for each new error.
 */
const MANY_ERRORS = 20;
const SUCCESSES_NEEDED = { min: 20, perError: 2 };

type WaitState = 'waiting' | 'recovered' | 'failed';

const isUnserved = ({ calls, successes }: Activity): boolean => calls > 0 && successes === 0;

export class Recovery {
  readonly stallMs: number;
  readonly #run: LiveRun;
  readonly #limitMs: number;
  /**
   * Whether waits now ignore the operations that have never succeeded, which they do after a short wait. The run cannot
   * pass with such an operation, but it goes on, because the other operations may still show a violation.
   */
  #ignoresUnserved = false;

  constructor(run: LiveRun) {
    const { plan } = run.request;
    this.#run = run;
    this.stallMs = plan.stallMs ?? stallThresholdMs(plan);
    this.#limitMs = plan.recoveryLimitMs ?? 0;
  }

  /** If a fault could not be healed, that fault may be why nothing succeeds, so a wait would prove nothing. */
  get canWait(): boolean {
    return this.#limitMs > 0 && this.#run.nemesis.failures.length === 0;
  }

  /** Whether a run that ends at this time has served too little for a verdict, and more time may change that. */
  needsMoreService(endMs: number): boolean {
    const { service, request } = this.#run;
    if (service.activities.some(isUnserved)) return !this.#ignoresUnserved;
    return describeExcessiveStall(service, request.plan, endMs * NANOS_PER_MS) !== undefined;
  }

  /** The stalls that call for a wait. A stall without an `activity` is one of all operations together. */
  listStalls(): Stall[] {
    return listOpenStalls(this.#run.service, this.stallMs).filter(({ activity }) =>
      activity === undefined ? this.#areClientsActive : this.#isExpected(activity),
    );
  }

  /**
   * Heals all faults, and waits. Returns undefined if the wait has proved nothing, because it was interrupted or an
   * instance has crashed in it. That crash is the finding.
   *
   * @param isLast whether the wait goes on for a while if more operations could still show damage
   */
  async wait(ended: Interruption, { isLast }: { isLast: boolean }): Promise<Omit<Wait, 'limit'> | undefined> {
    const { service, instances, time, faults, ledger, earlyStopper } = this.#run;
    this.#run.announce(
      `${this.#describeReason()}: healing, and waiting for the system to recover`,
      'routine',
    );
    await faults.healAll();
    if (!this.canWait) return undefined;

    const healedNs = time.now();
    using sinceHealing = service.openWindow();
    let state = 'waiting' as WaitState;
    const updateState = (): boolean => {
      state = this.#advanceWait(sinceHealing, healedNs, { isLast });
      return state !== 'waiting';
    };
    while (!(await this.#run.until(updateState, ended, { limitMs: this.stallMs }))) {
      if (ended.aborted) return undefined;
      // A change of members can take effect after its fault has ended, and so add a node that faults have left down.
      // If a start fails, the closing phase tries again and reports it.
      await ledger.settleMembers(0).catch(() => undefined);
      await instances?.delayOtherInstances(this.#findLags(healedNs), time);
    }
    if (state === 'recovered') return { healed: healedNs };
    if (earlyStopper.restartedNs >= healedNs) return undefined;
    return { healed: healedNs, ...this.#describeFailedWait(sinceHealing, this.#findLags(healedNs)) };
  }

  #describeReason(): string {
    const stall = this.listStalls().at(0);
    if (stall === undefined) return 'time is up';
    const duration = formatDuration((stall.untilNs - stall.sinceNs) / NANOS_PER_MS);
    return `no ${stall.activity?.f ?? 'operation'} has succeeded for ${duration}`;
  }

  #advanceWait(sinceHealing: ServiceRecord, healedNs: number, { isLast }: { isLast: boolean }): WaitState {
    const waitedMs = (this.#run.time.now() - healedNs) / NANOS_PER_MS;
    const isShortWaitOver = waitedMs >= SHORT_WAIT_SHARE * this.#limitMs;
    // The short wait for operations that have never succeeded is granted only once in a run.
    if (isShortWaitOver) this.#ignoresUnserved = true;
    if (this.#isServing(sinceHealing, waitedMs) && this.#findLags(healedNs).length === 0) {
      const goesOn = isLast && !isShortWaitOver && this.#needsMoreEvidence(sinceHealing, healedNs);
      return goesOn ? 'waiting' : 'recovered';
    }
    const hasEverServed = this.#run.service.total.successes > 0;
    const isTimeUp = hasEverServed ? waitedMs >= this.#limitMs : isShortWaitOver;
    return isTimeUp ? 'failed' : 'waiting';
  }

  /** The activities that have not recovered at single instances of an application. */
  #findLags(healedNs: number): Lag[] {
    return this.#run.instances?.findLags(healedNs, this.#run.time.now()) ?? [];
  }

  /** `isOwed` says that a failing operation worked before the faults, so the checker must not excuse its refusals. */
  #describeFailedWait(sinceHealing: ServiceRecord, lags: Lag[]): Omit<Wait, 'limit' | 'healed'> {
    const { activities } = this.#run.service;
    const servesAnything = sinceHealing.total.successes > 0;
    const stuck = servesAnything ? this.listStalls().flatMap(({ activity }) => activity ?? []) : [];
    const functions = [...new Set(stuck.map(({ f }) => f))];
    if (lags.length > 0) {
      const isOwed = lags.some(({ f, node }) =>
        activities.some((activity) => activity.f === f && this.#hasStopped(activity, node)),
      );
      return { stuck: functions, lags, ...(isOwed && { isOwed }) };
    }
    const isOwed = (stuck.length > 0 ? stuck : activities).some((activity) => this.#hasStopped(activity));
    return { stuck: functions, ...(isOwed && { isOwed }) };
  }

  #isServing(sinceHealing: ServiceRecord, waitedMs: number): boolean {
    const hasStalledOperation = this.listStalls().some(({ activity }) => activity !== undefined);
    if (sinceHealing.total.successes > 0) return !hasStalledOperation;
    // After the length of a stall, a lack of successes counts against the system only if clients try and fail.
    const areClientsFailing = this.#areClientsActive && listOpenStalls(this.#run.service, 0).length > 0;
    return waitedMs >= this.stallMs && !areClientsFailing;
  }

  /** Whether an operation looks damaged although it has not stalled, or an instance has had too few operations. */
  #needsMoreEvidence(sinceHealing: ServiceRecord, healedNs: number): boolean {
    const { service, instances, time } = this.#run;
    const looksDamaged = (activity: Activity): boolean => {
      const { f, isRead, successes, errors, failing } = activity;
      const since = sinceHealing.activities.find((other) => other.f === f && other.isRead === isRead);
      const { successes: newSuccesses = 0, errors: newErrors = 0 } = since ?? {};
      const isStillFailing = newSuccesses === 0 && failing !== undefined;
      if (isUnserved(activity) || isStillFailing) return true;
      const successesNeeded = Math.max(SUCCESSES_NEEDED.min, SUCCESSES_NEEDED.perError * newErrors);
      return errors >= Math.max(MANY_ERRORS, successes) && newSuccesses < successesNeeded;
    };
    const expected = service.activities.filter((activity) => this.#isExpected(activity));
    return expected.some(looksDamaged) || instances?.needsMoreAttempts(healedNs, time.now()) === true;
  }

  /** Whether the operation has worked, at this node or at any, and has been failing abnormally since. */
  #hasStopped(activity: Activity, node?: string): boolean {
    const { service, request } = this.#run;
    const { served, failing } = (node === undefined ? activity : activity.nodes.get(node)) ?? {};
    if (!service.faults.hasHadFault || served === undefined || failing === undefined) return false;
    const mustAlwaysSucceed = activity.isRead || listRepeatable(request.workload).includes(activity.f);
    return mustAlwaysSucceed || !service.isNormalRefusal(failing.latest.completion);
  }

  #isExpected(activity: Activity): boolean {
    return this.#isInUse(activity) && !(this.#ignoresUnserved && activity.successes === 0);
  }

  get #areClientsActive(): boolean {
    return this.#run.service.activities.some((activity) => this.#isInUse(activity));
  }

  #isInUse({ invokedNs }: Activity): boolean {
    return this.#run.time.now() - invokedNs < this.stallMs * NANOS_PER_MS;
  }
}
