/**
 * Tracks whether each instance of an application has recovered from the faults by itself. Healthy instances hide an
 * instance whose connection pool or worker is dead, and a kill would revive that instance. So the wait for recovery
 * (phases/recovery.ts) lasts until every instance has done again all that it did before, and the nemesis does not kill
 * an instance that has yet to show this. drive/live-run.ts feeds in the history.
 *
 * An *activity* is one kind of operation, such as `checkout`, or one recurring background event, such as "a job ran",
 * on one instance. A *lag* is an activity that has not recovered. One success is not enough, because a pool with a
 * single live connection has some successes. So the rate of errors must also be low again.
 *
 * A *refusal* is a response that rejects an operation. A *normal* refusal, such as "sold out", shows that the instance
 * works, and counts as a success. A *mild* fault only slows instances down, and so cannot break anything.
 */
import { getOrInsert } from '../../base/collections.ts';
import { NANOS_PER_MS, type Time } from '../../base/time.ts';
import type { Application } from '../../cluster/application.ts';
import { type Holding, MILD_FAULTS, roleOf } from '../../history/external/background.ts';
import type { AllowedErrors } from '../../history/checker.ts';
import {
  Answers,
  type Ending,
  USUAL_ERRORS,
  findAllowedShare,
  isError,
  isRefusal,
  refusalKind,
} from '../../history/errors.ts';
import { type Operation, isClient } from '../../history/operation.ts';
import type { Lag } from '../../history/recovery.ts';
import { MAY_FAIL } from '../../history/stalls.ts';
import type { NodeId } from '../../node/program.ts';
import type { FaultRecord } from '../../store/results.ts';
import type { Workload } from '../target/workload.ts';
import { Activity } from './activity.ts';

/** An instance need not recover an operation that it has not been sent for this long, plus one operation timeout. */
const RECENT_NS = 10_000 * NANOS_PER_MS;

/** This many attempts in a row without an error show that an instance is healthy. Pools often have ten connections. */
const CLEAN_ATTEMPTS_MIN = 15;

/** The disturbance with which `delayOtherInstances` slows down the statements of healthy instances, and its length. */
const HANDICAP = { ms: 2000, trouble: { kind: 'delay', share: 0.5, delayMs: 150 } } as const;

export class Instances {
  readonly #application: Pick<Application, 'instances' | 'databases' | 'disturb'>;
  /** Maps each background event that an instance must show again to the words for its absence: "ran no job". */
  readonly #recurring: Readonly<Record<string, string>>;
  /** The operations that even a healthy instance may refuse. */
  readonly #mayFail: readonly string[];
  readonly #allowedErrors: AllowedErrors | undefined;
  readonly #normalRefusals = new Answers();
  /** How long an attempt counts as recent. */
  readonly #recentNs: number;
  /** When each process has invoked its latest operation. */
  readonly #invokedNs = new Map<number, number>();
  /** The activities of each instance, by the `f` of the operation or event. */
  readonly #activities = new Map<NodeId, Map<string, Activity>>();

  constructor(
    application: Pick<Application, 'instances' | 'databases' | 'disturb'>,
    { background, mayFail = [] }: Pick<Workload, 'background' | 'mayFail'>,
    operationTimeoutMs: number,
    allowedErrors?: AllowedErrors,
  ) {
    this.#allowedErrors = allowedErrors;
    this.#application = application;
    this.#recurring = background?.recurring ?? {};
    this.#mayFail = [...MAY_FAIL, ...mayFail];
    this.#recentNs = RECENT_NS + operationTimeoutMs * NANOS_PER_MS;
  }

  /** Takes each entry of the history. */
  add(entry: Operation): void {
    if (!isClient(entry)) this.#addEvent(entry);
    else if (entry.type === 'invoke') this.#invokedNs.set(entry.process, entry.time);
    else this.#addCompletion(entry, this.#invokedNs.get(entry.process) ?? entry.time);
  }

  #addEvent(entry: Operation): void {
    const { f, time, node } = entry;
    this.#normalRefusals.add(entry);
    if (node === undefined || !this.#isRecurring(f)) return;
    // The instances of a role run the same code, so an event at one instance is expected of all.
    const peers = this.#application.instances.filter((instance) => roleOf(instance) === roleOf(node));
    for (const peer of peers) this.#getActivity(peer, f).expectEvent();
    this.#getActivity(node, f).addEvent(time);
  }

  #addCompletion(entry: Operation, invokedNs: number): void {
    const { f, time, node } = entry;
    if (node === undefined) return;
    const activity = this.#getActivity(node, f);
    const isAllowedFailure = !isError(entry) && this.#mayFail.includes(f);
    const isServed = entry.type === 'ok' || isAllowedFailure || this.#normalRefusals.has(entry);
    // A refusal that is not known to be normal may or may not show a problem.
    if (!isServed && isRefusal(entry)) activity.addUnclearAttempt(time);
    else activity.addAttempt({ invokedNs, endedNs: time, isServed });
  }

  /**
   * Returns the kind of this refusal, if this is the first proof that the kind is a normal response, such as "sold
   * out". A kind is normal if it occurs before any fault that could break something, or if the workload lists the
   * operation in `mayFail`. history/errors.ts calls such a refusal an *answer*.
   */
  findNewNormalRefusal(completion: Ending, faults: readonly FaultRecord[]): string | undefined {
    if (!isRefusal(completion) || this.#normalRefusals.has(completion)) return undefined;
    const isNormalRefusal = faults.every(isMild) || this.#mayFail.includes(completion.f);
    return isNormalRefusal ? refusalKind(completion) : undefined;
  }

  /** Whether an instance that still gets operations has had too few since `sinceNs` to show its rate of errors. */
  needsMoreAttempts(sinceNs: number, nowNs: number, faults: readonly FaultRecord[]): boolean {
    return [...this.#activities.values()].some((activities) => {
      const attempts = [...activities.values()].flatMap((activity) => activity.attempts);
      const errors = attempts.filter(({ isServed }) => !isServed);
      const isBeyondSuspicion = errors.length === 0 && faults.every(isMild);
      const isInUse = attempts.some(({ endedNs }) => nowNs - endedNs < this.#recentNs);
      if (isBeyondSuspicion || !isInUse) return false;
      const cleanAttempts = attempts.filter(
        ({ invokedNs }) => invokedNs >= sinceNs && errors.every((error) => error.invokedNs < invokedNs),
      );
      return cleanAttempts.length < CLEAN_ATTEMPTS_MIN;
    });
  }

  /** The activities that have not succeeded since `sinceNs`, or that still have too many errors. */
  findLags(sinceNs: number, nowNs: number): Lag[] {
    const recentAfterNs = nowNs - this.#recentNs;
    const lags: Lag[] = [];
    for (const [node, activities] of this.#activities) {
      for (const [f, activity] of activities) {
        if (!this.#hasWorkedAnywhere(f) || !activity.wasWantedAfter(recentAfterNs)) continue;
        if (!activity.wasServedSince(sinceNs)) {
          lags.push({ node, f, symptom: this.#isRecurring(f) ? this.#recurring[f] : `completed no ${f}` });
          continue;
        }
        // The target may raise the default share of errors with `allowedErrors`.
        const allowedShare = Math.max(USUAL_ERRORS.own, findAllowedShare(this.#allowedErrors, f) ?? 0);
        const rate = activity.findHighErrorRate({ sinceNs, recentAfterNs, allowedShare });
        if (rate !== undefined) lags.push({ node, f, symptom: `kept failing ${f}`, rate });
      }
    }
    return lags;
  }

  /** An operation that has never worked at any instance cannot be expected to recover. */
  #hasWorkedAnywhere(f: string): boolean {
    return this.#activities.values().some((activities) => activities.get(f)?.wasServedSince(0) === true);
  }

  #isRecurring(f: string): boolean {
    return Object.hasOwn(this.#recurring, f);
  }

  /**
   * Delays the other instances for a moment, so that an instance whose worker seems dead can get a job. If workers poll
   * in step, the same worker may win every job, and a healthy worker would look dead. Never rejects.
   */
  async delayOtherInstances(lags: readonly Lag[], time: Time): Promise<void> {
    const idle = lags.filter(({ f }) => this.#isRecurring(f)).map(({ node }) => node);
    const otherInstances = this.#application.instances.filter((node) => !idle.includes(node));
    if (idle.length === 0 || otherInstances.length === 0) return;
    const stopDisturbing = await this.#application
      .disturb({ ...HANDICAP.trouble, from: otherInstances })
      .catch(() => undefined);
    await time.sleep(HANDICAP.ms);
    await stopDisturbing?.().catch(() => undefined);
  }

  /**
   * The reason why these nodes must not be killed now. Undefined if they may be killed.
   *
   * @param restarts whether an earlier fault has ended the processes of its nodes
   */
  whyNotKill(
    nodes: readonly NodeId[],
    faults: readonly FaultRecord[],
    restarts: (fault: FaultRecord) => boolean,
    nowNs: number,
  ): string | undefined {
    const mustStillRecover = (node: NodeId): boolean => {
      const faultsByEnd = this.#listFaultsOf(node, faults).toSorted((a, b) => getEndNs(a) - getEndNs(b));
      const latest = faultsByEnd.at(-1);
      if (latest === undefined) return false;
      // If the latest fault has restarted the instance, the new process has nothing to recover from.
      if (restarts(latest) && latest.nodes.includes(node)) return false;
      return this.findLags(getEndNs(latest), nowNs).some((lag) => lag.node === node);
    };
    const recovering = nodes.filter(
      (node) => this.#application.instances.includes(node) && mustStillRecover(node),
    );
    if (recovering.length === 0) return undefined;
    return `${recovering.join(' ')} has not recovered yet, and a restart would hide that`;
  }

  /**
   * Until when a fault may have kept the instance from its databases, which would excuse a lost lock. Returns `active`
   * while such a fault lasts, then the time of its end, and undefined if there was no such fault.
   */
  findCutOff(node: NodeId, faults: readonly FaultRecord[]): Holding['cutOff'] {
    const severeFaults = this.#listFaultsOf(node, faults).filter((fault) => !isMild(fault));
    if (severeFaults.length === 0) return undefined;
    if (severeFaults.some(({ end }) => end === undefined)) return 'active';
    return severeFaults.reduce((latestNs, fault) => Math.max(latestNs, getEndNs(fault)), 0);
  }

  /** The faults of this instance or of a database. */
  #listFaultsOf(node: NodeId, faults: readonly FaultRecord[]): FaultRecord[] {
    return faults.filter(({ nodes }) =>
      nodes.some((affected) => affected === node || this.#application.databases.includes(affected)),
    );
  }

  #getActivity(node: NodeId, f: string): Activity {
    const activities = getOrInsert(this.#activities, node, () => new Map<string, Activity>());
    return getOrInsert(activities, f, () => new Activity());
  }
}

/** For a fault that is still active, this is its start. */
const getEndNs = ({ start, end }: FaultRecord): number => end ?? start;

export function isMild({ family, kind }: FaultRecord): boolean {
  return MILD_FAULTS.includes(`${family}:${kind}`);
}
