/**
 * Connects the parts of a run that test failovers: the watch on the leader, the faults that wait for its successor, and
 * the clients on both sides of a fault. live-run.ts tells it what the clients and the nemesis do.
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
import { splitClients, withRests } from './sides.ts';
import { followsRule } from '../../cluster/rules.ts';

/** The time between two polls of the leader while a fault waits, by what a poll costs. */
const POLL_MS = { read: 3, simulated: 20, real: 50 };

/**
 * Stale reads show only briefly after a failover. So in a simulated run, the next operations begin faster after the
 * successor's first success, and again when the wait ends and the resting clients return.
 */
const BURST = { operations: 16, speed: 5 };

interface FailoverParts extends Pick<PaceOptions, 'recovery'> {
  readonly kind: Kind;
  readonly ledger: FaultLedger;
  readonly time: Time;
  /** Whether no fault is in force. */
  readonly isCalm: () => boolean;
  readonly workers: () => readonly ClientWorker[];
}

export class Failovers {
  readonly leaders: LeaderWatch;
  readonly pace: Pace;
  readonly #request: DriveRequest;
  readonly #kind: Kind;
  readonly #workers: FailoverParts['workers'];
  readonly #takesSides: boolean;
  readonly #waits: boolean;
  /** The nodes that each fault in force keeps from the others, while clients can still send to them. */
  readonly #victims = new Map<FaultRecord, readonly NodeId[]>();
  #hasHadFault = false;
  /** The latest injection on real nodes. */
  #injection: Injection | undefined;
  /** The number of operations that are still to begin in a hurry. */
  #burst = 0;

  constructor(request: DriveRequest, { kind, ledger, time, workers, isCalm, recovery }: FailoverParts) {
    const { plan, workload, runtime, schedule } = request;
    const mayFail = [...MAY_FAIL, ...(workload.mayFail ?? [])];
    this.#request = request;
    this.#kind = kind;
    this.#workers = workers;
    this.#takesSides = plan.followsLeader === true && kind.routing.takesSides === true;
    const isSimulated = runtime.simulates === true;
    this.#waits =
      (plan.steps !== undefined && !isSimulated) || schedule.some(({ until }) => until !== undefined);
    this.leaders = new LeaderWatch({
      ledger,
      time,
      mayFail,
      source: chooseSource(request, kind),
      timeoutMs: plan.operationTimeoutMs,
      hasHadFault: () => this.#hasHadFault,
      isCalm,
      countsRestarts: isSimulated,
      asksOncePerFault: isSimulated && followsRule(plan, 'quickFaults') && ledger.cluster.peek === undefined,
    });
    const askedMs = isSimulated ? POLL_MS.simulated : POLL_MS.real;
    this.pace = new Pace({
      time,
      recovery,
      mayFail,
      leaders: this.leaders,
      watchesKeys: !isSimulated,
      // The probes of the next fault report a runtime that has failed.
      awaitReady: async (signal) => ledger.cluster.awaitReady?.(signal).catch(() => undefined),
      pollMs: ledger.cluster.peek === undefined ? askedMs : POLL_MS.read,
      idleMs: stallThresholdMs({ ...plan, intervalMs: 0 }),
    });
  }

  /** Undefined if no node was seen to lead, or if no other node could take over. */
  listLeaders(): Leadership[] | undefined {
    const { plan, target } = this.#request;
    const mayFailOver = plan.nodes.length > 1 && target.hasNoElections !== true;
    return this.leaders.hasSeenLeader && mayFailOver ? [...this.leaders.leaderships] : undefined;
  }

  add(entry: Operation): void {
    this.leaders.add(entry);
    const isInjection = entry.process === 'nemesis' && entry.f.startsWith('start-');
    if (isInjection && this.#request.plan.awaitsInjections === true) this.pace.noteInjection();
    if (isInjection && this.#request.runtime.simulates !== true)
      this.#injection = { begunNs: entry.time, leading: this.leaders.listLeading() };
    const hadServed = this.pace.hasServed;
    if (this.#waits) this.pace.add(entry);
    if (this.pace.hasServed && !hadServed) this.#burst = BURST.operations;
    if (entry.type === 'invoke' && this.#burst > 0) this.#burst--;
  }

  createWork(): Generator {
    const work = createWork(this.#request, this.#kind, () => this.#findSlowdown());
    return this.#takesSides && this.#waits ? withRests(work, this.#workers(), () => this.pace.victims) : work;
  }

  onInjected(fault: PlannedFault, record: FaultRecord, report: (hold: Hold) => void): void {
    this.#hasHadFault = true;
    const victims = findVictims(record, this.leaders.listLeading());
    const isHeld = fault.until !== undefined;
    if (isHeld)
      this.pace.hold(
        fault,
        victims,
        (hold) => {
          this.#burst = BURST.operations;
          report(hold);
        },
        this.#injection,
      );
    const isLastingCut = record.sides !== undefined && record.effect?.flaps !== true;
    // Clients leave a dead node by themselves, because it refuses their connections.
    const isSilent =
      isLastingCut || record.effect?.by === 'pause' || (isHeld && record.effect?.stops !== true);
    if (isSilent) this.#victims.set(record, victims);
    this.#splitClients();
  }

  onHealing(record: FaultRecord): void {
    this.pace.noteHealing();
    this.#victims.delete(record);
    this.#splitClients();
  }

  /**
   * Each simulated operation costs CPU time, so a chain spends them where they count: most just after a failover, and
   * no more on a system with slow failovers than on a fast system.
   */
  #findSlowdown(): number {
    if (!this.#waits || this.#request.runtime.simulates !== true) return 1;
    return this.#burst > 0 ? 1 / BURST.speed : this.pace.stretch;
  }

  #splitClients(): void {
    if (this.#takesSides) splitClients(this.#workers(), [...this.#victims.values()].flat());
  }
}

function chooseSource({ plan, target }: DriveRequest, kind: Kind): LeaderWatchOptions['source'] {
  if (kind.reportsRoles === true) return 'roles';
  if (plan.followsLeader !== true) return 'none';
  return hasLeader(target) ? 'roles' : 'outcomes';
}

/** The nodes that a fault takes away from the others. Of two equal sides, that is the side of the leader. */
export function findVictims({ sides, nodes }: FaultRecord, leaders: readonly NodeId[]): readonly NodeId[] {
  if (sides === undefined) return nodes;
  const leads = (side: readonly NodeId[]): number => Number(side.some((node) => leaders.includes(node)));
  return sides
    .toSorted((a, b) => b.length - a.length || leads(a) - leads(b))
    .slice(1)
    .flat();
}
