/**
 * Tracks whether each instance of an application has recovered from the faults by itself. Healthy instances hide an
 * instance whose connection pool or worker is dead, and a kill would revive that instance. So the wait for recovery
 * (drive/loop/recovery.ts) lasts until every instance has done again all that it did before, and the nemesis does not
 * kill an instance that has yet to show this.
 *
 * A *lag* is a kind of operation, such as `checkout`, or a recurring event, such as "a job ran", that has not recovered
 * at one instance. One success is not enough, because a pool with a single live connection has some successes, so the
 * rate of errors must also be low again. A normal refusal, such as "sold out", counts as a success.
 */
import { NANOS_PER_MS, type Time } from '../../base/time.ts';
import type { Application } from '../../cluster/application.ts';
import { type Holding, MILD_FAULTS, roleOf } from '../../history/external/background.ts';
import type { AllowedErrors } from '../../history/checker.ts';
import {
  type Ending,
  DEFAULT_ALLOWED_ERRORS,
  findAllowedShare,
  isRefusal,
  refusalKind,
} from '../../history/errors.ts';
import { type Operation, isClient } from '../../history/operation.ts';
import type { Lag } from '../../history/recovery.ts';
import type { ServiceRecord } from '../../history/service/record.ts';
import type { NodeTally } from '../../history/service/tally.ts';
import type { NodeId } from '../../node/program.ts';
import type { FaultRecord } from '../../store/results.ts';
import type { Workload } from '../target/workload.ts';

/** An instance need not recover an operation that it has not been sent for this long, plus one operation timeout. */
const RECENT_NS = 10_000 * NANOS_PER_MS;

/** This many attempts in a row without an error show that an instance is healthy. Pools often have ten connections. */
const CLEAN_ATTEMPTS_MIN = 15;
/** Fewer errors than this may just come from stale connections in a pool. */
const ERRORS_MIN = 3;

/** How `delayOtherInstances` slows down the statements of healthy instances, and for how long. */
const SLOWDOWN = { ms: 2000, trouble: { kind: 'delay', share: 0.5, delayMs: 150 } } as const;

export class Instances {
  readonly #application: Pick<Application, 'instances' | 'databases' | 'disturb'>;
  /** Maps each background event that an instance must show again to the words for its absence: "ran no job". */
  readonly #recurring: Readonly<Record<string, string>>;
  readonly #service: ServiceRecord;
  readonly #allowedErrors: AllowedErrors | undefined;
  readonly #recentNs: number;
  /** When each recurring event last occurred at each instance that should show it; -Infinity if it never has there. */
  readonly #eventsNs = new Map<string, Map<NodeId, number>>();

  constructor(
    application: Pick<Application, 'instances' | 'databases' | 'disturb'>,
    service: ServiceRecord,
    { background }: Pick<Workload, 'background'>,
    operationTimeoutMs: number,
    allowedErrors?: AllowedErrors,
  ) {
    this.#allowedErrors = allowedErrors;
    this.#application = application;
    this.#service = service;
    this.#recurring = background?.recurring ?? {};
    this.#recentNs = RECENT_NS + operationTimeoutMs * NANOS_PER_MS;
  }

  add(entry: Operation): void {
    const { f, time, node } = entry;
    if (isClient(entry) || node === undefined || !this.#isRecurring(f)) return;
    const latestNs = this.#eventsNs.getOrInsert(f, new Map()).set(node, time);
    // The instances of a role run the same code, so an event at one instance is expected of all.
    for (const peer of this.#application.instances)
      if (roleOf(peer) === roleOf(node)) latestNs.getOrInsert(peer, -Infinity);
  }

  /**
   * Returns the kind of this refusal, if this is the first proof that the kind is a normal response, such as "sold
   * out". A kind is normal if it occurs before any fault that could break something, or if the workload lists the
   * operation in `mayFail`. history/errors.ts calls such a refusal an *answer*.
   */
  findNewNormalRefusal(completion: Ending): string | undefined {
    const { answers, faults, mayFail } = this.#service;
    if (!isRefusal(completion) || answers.has(completion)) return undefined;
    return !faults.hasHadFault || mayFail.includes(completion.f) ? refusalKind(completion) : undefined;
  }

  /** Whether an instance that still gets operations has had too few since `sinceNs` to show its rate of errors. */
  needsMoreAttempts(sinceNs: number, nowNs: number): boolean {
    const { activities, faults } = this.#service;
    return this.#application.instances.some((node) => {
      const attempts = activities.flatMap(({ nodes }) => nodes.get(node)?.latestAttempts ?? []);
      const errors = attempts.filter(({ works }) => !works);
      const isInUse = attempts.some(({ completion }) => nowNs - completion.time < this.#recentNs);
      const mayBeDamaged = errors.length > 0 || faults.hasHadFault;
      if (!isInUse || !mayBeDamaged) return false;
      const lastErrorNs = Math.max(...errors.map(({ invoke }) => invoke.time));
      const cleanAttempts = attempts.filter(
        ({ invoke }) => invoke.time >= sinceNs && invoke.time > lastErrorNs,
      );
      return cleanAttempts.length < CLEAN_ATTEMPTS_MIN;
    });
  }

  /** The activities that have not succeeded since `sinceNs`, or that still have too many errors. */
  findLags(sinceNs: number, nowNs: number): Lag[] {
    const lags: Lag[] = [];
    for (const { f, nodes } of this.#service.activities) {
      // An operation that has never worked at any instance cannot be expected to recover.
      if (nodes.values().every(({ workedNs }) => workedNs < 0)) continue;
      for (const [node, tally] of nodes) {
        if (nowNs - tally.triedNs >= this.#recentNs) continue;
        const rate = this.#findHighErrorRate(f, tally, sinceNs, nowNs);
        if (tally.workedNs < sinceNs) lags.push({ node, f, symptom: `completed no ${f}` });
        else if (rate !== undefined) lags.push({ node, f, symptom: `kept failing ${f}`, rate });
      }
    }
    for (const [f, latestNs] of this.#eventsNs)
      for (const [node, ns] of latestNs)
        if (ns < sinceNs) lags.push({ node, f, symptom: this.#recurring[f] });
    return lags;
  }

  /** Undefined unless the errors since `sinceNs` have more than their allowed share, and one of them is recent. */
  #findHighErrorRate(f: string, { latestAttempts }: NodeTally, sinceNs: number, nowNs: number): Lag['rate'] {
    // Errors before the first success do not count, because drivers need time to reconnect after a fault.
    const attempts = latestAttempts.filter(
      ({ invoke, workedNs }) => invoke.time >= sinceNs && workedNs >= sinceNs,
    );
    const errors = attempts.filter(({ works }) => !works);
    const allowedShare = Math.max(DEFAULT_ALLOWED_ERRORS.own, findAllowedShare(this.#allowedErrors, f) ?? 0);
    const isHigh = errors.length >= ERRORS_MIN && errors.length > allowedShare * attempts.length;
    const isRecent = errors.some(({ completion }) => nowNs - completion.time < this.#recentNs);
    return isHigh && isRecent ? { errors: errors.length, attempts: attempts.length } : undefined;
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
    const trouble = { ...SLOWDOWN.trouble, from: otherInstances };
    const stopDisturbing = await this.#application.disturb(trouble).catch(() => undefined);
    await time.sleep(SLOWDOWN.ms);
    await stopDisturbing?.().catch(() => undefined);
  }

  /** Undefined if the nodes may be killed now. `restarts` tells whether an earlier fault has killed its nodes. */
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
    const instances = nodes.filter((node) => this.#application.instances.includes(node));
    const recovering = instances.filter(mustStillRecover);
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

  #listFaultsOf(node: NodeId, faults: readonly FaultRecord[]): FaultRecord[] {
    const { databases } = this.#application;
    return faults.filter(({ nodes }) => nodes.includes(node) || nodes.some((hit) => databases.includes(hit)));
  }
}

/** For a fault that is still active, this is its start. */
const getEndNs = ({ start, end }: FaultRecord): number => end ?? start;

/** A mild fault only slows instances down, and so cannot break anything. */
function isMild({ family, kind }: FaultRecord): boolean {
  return MILD_FAULTS.includes(`${family}:${kind}`);
}
