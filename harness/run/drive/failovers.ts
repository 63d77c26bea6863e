/**
 * Connects the three parts of a run that test failovers:
 *
 * - `LeaderWatch` follows which node leads.
 * - `Pace` *holds* a fault: it keeps the fault active, and stops the schedule, until another node has taken over.
 * - sides.ts keeps some clients at the fault's *victims*, which are the nodes that the fault takes away from the rest
 *   of the cluster, and sends other clients to the remaining nodes.
 *
 * live-run.ts passes in each entry of the history, and each injection and healing of a fault.
 */
import type { Time } from '../../base/time.ts';
import type { ClientWorker } from '../../client/worker.ts';
import type { FaultLedger } from '../../cluster/fault.ts';
import type { Generator } from '../../generator/generator.ts';
import type { Operation } from '../../history/operation.ts';
import { MAY_FAIL, stallThresholdMs } from '../../history/stalls.ts';
import type { NodeId } from '../../node/program.ts';
import type { FaultRecord, Hold, Leadership } from '../../store/results.ts';
import { LeaderWatch, type LeaderWatchOptions } from '../faults/leader-watch.ts';
import type { PlannedFault } from '../faults/nemesis.ts';
import { type Injection, Pace, type PaceOptions } from '../faults/pace.ts';
import { type Kind, hasLeader } from '../kind.ts';
import { FailoverBurst } from './failover-burst.ts';
import type { DriveRequest } from './request.ts';
import { splitClients, withRestingClients } from './sides.ts';
import { findVictims } from './victims.ts';
import { createWork } from './work.ts';
import { followsRule } from '../../cluster/rules.ts';

/**
 * The time between two polls of the leader while a fault is held. A cheaper poll is made more often: `peek` reads a
 * simulated node program's memory, while `simulated` and `real` send requests to the nodes.
 */
const POLL_MS = { peek: 3, simulated: 20, real: 50 };

interface FailoverParts extends Pick<PaceOptions, 'recovery'> {
  readonly kind: Kind;
  readonly ledger: FaultLedger;
  readonly time: Time;
  /** Whether no fault is active. */
  readonly isFaultFree: () => boolean;
  readonly workers: () => readonly ClientWorker[];
}

export class Failovers {
  readonly leaders: LeaderWatch;
  readonly pace: Pace;
  readonly #request: DriveRequest;
  readonly #kind: Kind;
  readonly #workers: FailoverParts['workers'];
  readonly #isSimulated: boolean;
  /** Whether the clients are split between the victims and the other nodes. */
  readonly #usesBothSides: boolean;
  /** Whether this run holds any fault until a failover. */
  readonly #holdsFaults: boolean;
  /** The victims of each active fault that leaves requests hanging, such as a partition or a pause. */
  readonly #victimsByFault = new Map<FaultRecord, readonly NodeId[]>();
  #hasHadFault = false;
  /** When the latest injection began, and which nodes led then. It is tracked only on real nodes. */
  #latestInjection: Injection | undefined;
  /** Begins at the successor's first success, and again when the hold ends and the resting clients return. */
  readonly #burst = new FailoverBurst();

  constructor(request: DriveRequest, parts: FailoverParts) {
    const { plan, workload, runtime, schedule } = request;
    this.#request = request;
    this.#kind = parts.kind;
    this.#workers = parts.workers;
    this.#isSimulated = runtime.simulates === true;
    this.#usesBothSides = plan.followsLeader === true && parts.kind.routing.takesSides === true;
    // A fault is held if it has `until` in the schedule. The loop of a real run in steps adds that during the run.
    const isRealRunInSteps = plan.steps !== undefined && !this.#isSimulated;
    this.#holdsFaults = isRealRunInSteps || schedule.some(({ until }) => until !== undefined);
    const mayFail = [...MAY_FAIL, ...(workload.mayFail ?? [])];
    this.leaders = this.#createLeaderWatch(parts, mayFail);
    this.pace = this.#createPace(parts, mayFail);
  }

  #createLeaderWatch(
    { kind, ledger, time, isFaultFree }: FailoverParts,
    mayFail: readonly string[],
  ): LeaderWatch {
    const { plan } = this.#request;
    const simulatesRequests = this.#isSimulated && !canPeek(ledger);
    return new LeaderWatch({
      ledger,
      time,
      mayFail,
      source: chooseSource(this.#request, kind),
      timeoutMs: plan.operationTimeoutMs,
      hasHadFault: () => this.#hasHadFault,
      isFaultFree,
      countsRestarts: this.#isSimulated,
      asksOncePerFault: simulatesRequests && followsRule(plan, 'quickFaults'),
    });
  }

  #createPace({ ledger, time, recovery }: FailoverParts, mayFail: readonly string[]): Pace {
    const requestPollMs = this.#isSimulated ? POLL_MS.simulated : POLL_MS.real;
    return new Pace({
      time,
      recovery,
      mayFail,
      leaders: this.leaders,
      watchesKeys: !this.#isSimulated,
      // An error means that the runtime has failed. It is ignored here, because the next fault's probes report it.
      awaitReady: async (signal) => ledger.cluster.awaitReady?.(signal).catch(() => undefined),
      pollMs: canPeek(ledger) ? POLL_MS.peek : requestPollMs,
      // With no interval, the threshold of a stall is just over the timeout of one operation.
      idleMs: stallThresholdMs({ ...this.#request.plan, intervalMs: 0 }),
    });
  }

  /** Each node that has led so far. Undefined if no node was seen to lead, or if no other node could take over. */
  listLeaders(): Leadership[] | undefined {
    const { plan, target } = this.#request;
    const mayFailOver = plan.nodes.length > 1 && target.hasNoElections !== true;
    return this.leaders.hasSeenLeader && mayFailOver ? [...this.leaders.leaderships] : undefined;
  }

  /** Takes each entry of the history. */
  add(entry: Operation): void {
    this.leaders.add(entry);
    if (entry.process === 'nemesis' && entry.f.startsWith('start-')) this.#addInjectionEntry(entry);
    if (this.#holdsFaults) {
      const hadSuccessorServed = this.pace.hasServed;
      this.pace.add(entry);
      if (this.pace.hasServed && !hadSuccessorServed) this.#burst.begin();
    }
    if (entry.type === 'invoke') this.#burst.countInvocation();
  }

  /** Each injection has two entries: the request and the outcome. */
  #addInjectionEntry({ time }: Operation): void {
    if (this.#request.plan.awaitsInjections === true) this.pace.toggleInjectionPause();
    if (!this.#isSimulated) this.#latestInjection = { begunNs: time, leading: this.leaders.listLeading() };
  }

  /** Creates the generator of the workload's operations, with the bursts and the resting clients of failovers. */
  createWork(): Generator {
    const work = createWork(this.#request, this.#kind, () => this.#findSlowdown());
    return this.#usesBothSides && this.#holdsFaults
      ? withRestingClients(work, this.#workers(), () => this.pace.victims)
      : work;
  }

  /** Call when a fault has taken effect. If the fault is held, `report` later gets the outcome of the hold. */
  onInjected(fault: PlannedFault, record: FaultRecord, report: (hold: Hold) => void): void {
    this.#hasHadFault = true;
    const victims = findVictims(record, this.leaders.listLeading());
    const isHeld = fault.until !== undefined;
    const onHoldEnded = (hold: Hold): void => {
      this.#burst.begin();
      report(hold);
    };
    if (isHeld) this.pace.beginHold(fault, victims, onHoldEnded, this.#latestInjection);
    const leavesRequestsHanging = makesRequestsHang(record, { isHeld });
    if (leavesRequestsHanging) this.#victimsByFault.set(record, victims);
    this.#splitClients();
  }

  /** Call when the healing of a fault begins. */
  onHealing(record: FaultRecord): void {
    this.pace.onHealing();
    this.#victimsByFault.delete(record);
    this.#splitClients();
  }

  /**
   * The factor for the time between two operations. Slow failovers stretch the schedule, and each simulated operation
   * costs CPU time. So outside a burst, the gaps stretch as much as the schedule, and the run's cost stays the same.
   */
  #findSlowdown(): number {
    if (!this.#holdsFaults || !this.#isSimulated) return 1;
    return this.#burst.slowdown ?? this.pace.stretch;
  }

  #splitClients(): void {
    if (this.#usesBothSides) splitClients(this.#workers(), [...this.#victimsByFault.values()].flat());
  }
}

/** Whether requests to the fault's victims get no response, so that the clients must be sent to other nodes. */
function makesRequestsHang({ sides, effect }: FaultRecord, { isHeld }: { isHeld: boolean }): boolean {
  const isLastingPartition = sides !== undefined && effect?.flaps !== true;
  // Clients leave a dead node by themselves, because it refuses their connections.
  const holdsRunningNodes = isHeld && effect?.stops !== true;
  return isLastingPartition || effect?.by === 'pause' || holdsRunningNodes;
}

/** Whether the nodes' roles can be read from their memory, as for simulated node programs. */
function canPeek({ cluster }: FaultLedger): boolean {
  return cluster.peek !== undefined;
}

/** Chooses how to find the leader: by asking the nodes for their roles, from the clients' outcomes, or not at all. */
function chooseSource({ plan, target }: DriveRequest, kind: Kind): LeaderWatchOptions['source'] {
  if (kind.reportsRoles === true) return 'roles';
  if (plan.followsLeader !== true) return 'none';
  return hasLeader(target) ? 'roles' : 'outcomes';
}
