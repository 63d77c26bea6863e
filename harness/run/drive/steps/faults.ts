/**
 * The faults of a run in steps. They are in the schedule like any other faults, so claims, triage and shrinking know
 * them before the run. But the loop reads the schedule in its own way:
 *
 * - The faults with the same `start` are one step. The planned times only give the order.
 * - A fault is healed by the first step that starts at its `end` or later. With `keepsLength`, it lasts `end - start`.
 * - In a fault's parameters, the cluster's first node stands for the node that the step attacks, unless the fault
 *   has `keepsNodes`.
 */
import { type Json, isJsonObject } from '../../../base/json.ts';
import { oneAtATime } from '../../../base/settle.ts';
import type { NodeId } from '../../../node/program.ts';
import type { FaultRecord } from '../../../store/results.ts';
import type { PlannedWait } from '../../faults/pace.ts';
import type { ScheduledFault } from '../../faults/schedule.ts';
import { findVictims } from '../failovers.ts';
import type { LiveRun } from '../live-run.ts';
import type { Dispatcher } from './dispatcher.ts';

/** What the loop on real nodes adds to each fault. */
interface FaultHooks {
  /** The wait of the pace that begins with the first fault of a step, unless that fault has a length. */
  readonly planWait: () => PlannedWait;
  readonly injected: (victims: readonly NodeId[]) => void;
  readonly healing: (victims: readonly NodeId[]) => Promise<void>;
}

export class StepFaults {
  readonly #run: LiveRun;
  readonly #dispatcher: Dispatcher;
  readonly #hooks: FaultHooks | undefined;
  readonly #inTurn = oneAtATime();
  /** A skipped fault has no record. It gets its `stop` all the same, as it does in a replay. */
  readonly #active = new Map<ScheduledFault, FaultRecord | undefined>();

  constructor(run: LiveRun, dispatcher: Dispatcher, hooks?: FaultHooks) {
    this.#hooks = hooks;
    this.#run = run;
    this.#dispatcher = dispatcher;
  }

  /**
   * Injects the step's faults before it heals earlier faults, so that the cluster has no moment to recover. Returns the
   * nodes that are stopped or cut off until a later step.
   *
   * @param overlapMs how much longer the earlier faults last
   */
  async replace(step: readonly ScheduledFault[], attacked: NodeId, overlapMs: number): Promise<NodeId[]> {
    const outdated = [...this.#active.keys()].filter(
      ({ keepsLength, end }) => !keepsLength && end <= step[0].start,
    );
    const main = step.find(({ keepsLength }) => keepsLength !== true);
    for (const fault of step)
      await this.inject(fault, attacked, fault === main ? this.#hooks?.planWait() : undefined);
    // A restart takes time, so it comes last.
    const restarts = (fault: ScheduledFault): number =>
      Number(this.#active.get(fault)?.effect?.stops === true);
    for (const fault of outdated.sort((a, b) => restarts(a) - restarts(b)))
      await this.#healAfter(overlapMs, fault);
    for (const fault of step)
      if (fault.keepsLength === true) await this.#healAfter(fault.end - fault.start, fault);
    const victims = [...this.#active].flatMap(([fault, record]) => {
      if (record === undefined || fault.keepsLength === true || outdated.includes(fault)) return [];
      const takesAway = record.sides !== undefined || record.effect?.by !== undefined;
      return takesAway ? findVictims(record, [attacked]) : [];
    });
    return this.#isMuted(attacked) ? [...victims, attacked] : victims;
  }

  /** Heals the faults that stop nodes or cut links. */
  async restoreNodes(): Promise<void> {
    for (const [fault, record] of [...this.#active]) {
      const { sides, links, by } = record?.effect ?? {};
      if ((sides ?? links ?? by) !== undefined) await this.#heal(fault);
    }
  }

  async healAll(): Promise<void> {
    for (const fault of [...this.#active.keys()].reverse()) await this.#heal(fault);
  }

  #isMuted(node: NodeId): boolean {
    const { ledger, cluster } = this.#run;
    return ledger.cutLinks().filter(({ from }) => from === node).length >= cluster.nodes.length - 1;
  }

  inject(fault: ScheduledFault, attacked: NodeId, wait?: PlannedWait): Promise<void> {
    const { nemesis, cluster } = this.#run;
    const { id, plan } = fault;
    const parameters =
      fault.keepsNodes === true ? plan.parameters : swapNodes(plan.parameters, cluster.nodes[0], attacked);
    nemesis.add({ ...plan, parameters }, id, wait);
    return this.#inTurn(async () => {
      const { length } = nemesis.records;
      const value = { id, kind: plan.kind, parameters };
      await this.#dispatcher.perform({ thread: 'nemesis', f: `start-${plan.family}`, value });
      const record = nemesis.records.at(length);
      this.#active.set(fault, record);
      if (record !== undefined) this.#hooks?.injected(findVictims(record, [attacked]));
    });
  }

  /** Waits for the healing only if it is due at once. */
  async #healAfter(ms: number, fault: ScheduledFault): Promise<void> {
    if (ms <= 0) await this.#heal(fault);
    else this.#dispatcher.spawn(this.#run.cluster.time.doze(ms).then(() => this.#heal(fault)));
  }

  #heal(fault: ScheduledFault): Promise<void> {
    return this.#inTurn(async () => {
      const record = this.#active.get(fault);
      if (!this.#active.delete(fault)) return;
      if (record !== undefined && this.#hooks !== undefined)
        await this.#hooks.healing(record.hold?.victims ?? findVictims(record, []));
      await this.#dispatcher.perform({
        thread: 'nemesis',
        f: `stop-${fault.plan.family}`,
        value: { id: fault.id },
      });
    });
  }
}

function swapNodes(value: Json, a: NodeId, b: NodeId): Json {
  if (Array.isArray(value)) return value.map((item: Json) => swapNodes(item, a, b));
  if (isJsonObject(value))
    return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, swapNodes(field, a, b)]));
  if (value === a) return b;
  return value === b ? a : value;
}
