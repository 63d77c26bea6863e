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
import { createWork } from './clients.ts';
import type { DriveRequest } from './request.ts';
import { splitClients, withRestingClients } from './sides.ts';
import { followsRule } from '../../cluster/rules.ts';

/**
 * The time between two polls of the leader while a fault is held. A cheaper poll is made more often: `peek` reads a
 * simulated node program's memory, while `simulated` and `real` send requests to the nodes.
 */
const POLL_MS = { peek: 3, simulated: 20, real: 50 };

/**
 * Stale reads show only briefly after a failover. So in a simulated run, this many operations begin `speed` times as
 * fast: after the successor's first success, and again when the hold ends and the resting clients return.
 */
const BURST = { operations: 16, speed: 5 };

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
  /** Whether the clients are split between the victims and the other nodes. */
  readonly #usesBothSides: boolean;
  /** Whether this run holds any fault until a failover. */
  readonly #holdsFaults: boolean;
  /** The victims of each active fault that leaves requests hanging, such as a partition or a pause. */
  readonly #victimsByFault = new Map<FaultRecord, readonly NodeId[]>();
  #hasHadFault = false;
  /** The state at the latest `start-…` entry of the nemesis. Undefined in the simulator. */
  #latestInjection: Injection | undefined;
  /** The number of operations that are left in the current burst. */
  #burstLeft = 0;

  constructor(request: DriveRequest, { kind, ledger, time, workers, isFaultFree, recovery }: FailoverParts) {
    const { plan, workload, runtime, schedule } = request;
    const mayFail = [...MAY_FAIL, ...(workload.mayFail ?? [])];
    this.#request = request;
    this.#kind = kind;
    this.#workers = workers;
    this.#usesBothSides = plan.followsLeader === true && kind.routing.takesSides === true;
    const isSimulated = runtime.simulates === true;
    // The loop of a run in steps on real nodes holds its faults itself, without `until` in the schedule.
    this.#holdsFaults =
      (plan.steps !== undefined && !isSimulated) || schedule.some(({ until }) => until !== undefined);
    const canPeek = ledger.cluster.peek !== undefined;
    this.leaders = new LeaderWatch({
      ledger,
      time,
      mayFail,
      source: chooseSource(request, kind),
      timeoutMs: plan.operationTimeoutMs,
      hasHadFault: () => this.#hasHadFault,
      isFaultFree,
      countsRestarts: isSimulated,
      asksOncePerFault: isSimulated && followsRule(plan, 'quickFaults') && !canPeek,
    });
    const requestPollMs = isSimulated ? POLL_MS.simulated : POLL_MS.real;
    this.pace = new Pace({
      time,
      recovery,
      mayFail,
      leaders: this.leaders,
      watchesKeys: !isSimulated,
      // An error means that the runtime has failed. It is ignored here, because the next fault's probes report it.
      awaitReady: async (signal) => ledger.cluster.awaitReady?.(signal).catch(() => undefined),
      pollMs: canPeek ? POLL_MS.peek : requestPollMs,
      // With no interval, the threshold of a stall is just over the timeout of one operation.
      idleMs: stallThresholdMs({ ...plan, intervalMs: 0 }),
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
    // Each injection has two such entries: the request and the outcome.
    const isInjection = entry.process === 'nemesis' && entry.f.startsWith('start-');
    if (isInjection && this.#request.plan.awaitsInjections === true) this.pace.noteInjection();
    if (isInjection && this.#request.runtime.simulates !== true)
      this.#latestInjection = { begunNs: entry.time, leading: this.leaders.listLeading() };
    const hadServed = this.pace.hasServed;
    if (this.#holdsFaults) this.pace.add(entry);
    if (this.pace.hasServed && !hadServed) this.#burstLeft = BURST.operations;
    if (entry.type === 'invoke' && this.#burstLeft > 0) this.#burstLeft--;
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
      this.#burstLeft = BURST.operations;
      report(hold);
    };
    if (isHeld) this.pace.hold(fault, victims, onHoldEnded, this.#latestInjection);
    const isLastingCut = record.sides !== undefined && record.effect?.flaps !== true;
    const isPause = record.effect?.by === 'pause';
    // Clients leave a dead node by themselves, because it refuses their connections.
    const holdsRunningNodes = isHeld && record.effect?.stops !== true;
    const leavesRequestsHanging = isLastingCut || isPause || holdsRunningNodes;
    if (leavesRequestsHanging) this.#victimsByFault.set(record, victims);
    this.#splitClients();
  }

  /** Call when the healing of a fault begins. */
  onHealing(record: FaultRecord): void {
    this.pace.noteHealing();
    this.#victimsByFault.delete(record);
    this.#splitClients();
  }

  /**
   * The factor for the time between two operations. Each simulated operation costs CPU time, so the rate is highest
   * just after a failover, and falls on a system with slow failovers, which then costs no more than a fast system.
   */
  #findSlowdown(): number {
    if (!this.#holdsFaults || this.#request.runtime.simulates !== true) return 1;
    return this.#burstLeft > 0 ? 1 / BURST.speed : this.pace.stretch;
  }

  #splitClients(): void {
    if (this.#usesBothSides) splitClients(this.#workers(), [...this.#victimsByFault.values()].flat());
  }
}

/** Chooses how to find the leader: by asking the nodes for their roles, from the clients' outcomes, or not at all. */
function chooseSource({ plan, target }: DriveRequest, kind: Kind): LeaderWatchOptions['source'] {
  if (kind.reportsRoles === true) return 'roles';
  if (plan.followsLeader !== true) return 'none';
  return hasLeader(target) ? 'roles' : 'outcomes';
}

/**
 * The nodes that a fault takes away from the rest of the cluster. For a partition, these are all sides but the largest.
 * Of two equally large sides, the side with a leader is taken away.
 */
export function findVictims({ sides, nodes }: FaultRecord, leaders: readonly NodeId[]): readonly NodeId[] {
  if (sides === undefined) return nodes;
  const leaderRank = (side: readonly NodeId[]): number =>
    side.some((node) => leaders.includes(node)) ? 1 : 0;
  const [_mainSide, ...victimSides] = sides.toSorted(
    (a, b) => b.length - a.length || leaderRank(a) - leaderRank(b),
  );
  return victimSides.flat();
}
