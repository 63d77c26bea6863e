/**
 * Injects and heals the faults of a run in steps, for loop.ts and real/loop.ts. A *step* attacks one node with one or
 * more faults, and the loop decides during the run when the step begins and which node that is.
 *
 * The faults are in the schedule as in any other run, so that claims, triage and shrinking know them in
 * advance. But the schedule is read differently:
 *
 * - The faults with the same `start` form one step. The planned times only give the order of the steps.
 * - A fault is healed by the first step whose `start` is at or after the fault's `end`. A fault with `keepsLength`
 *   instead lasts `end - start` milliseconds.
 * - In a fault's parameters, the cluster's first node stands for the attacked node, unless the fault has `keepsNodes`.
 *   For example, "cut n1 off" becomes "cut n3 off" if the step attacks n3.
 */
import { type Json, isJsonObject } from '../../../base/json.ts';
import { oneAtATime } from '../../../base/settle.ts';
import type { NodeId } from '../../../node/program.ts';
import type { FaultRecord } from '../../../store/results.ts';
import type { PlannedWait } from '../../faults/pace.ts';
import type { ScheduledFault } from '../../faults/schedule.ts';
import { findVictims } from '../victims.ts';
import type { LiveRun } from '../live-run.ts';
import type { Dispatcher } from './dispatcher.ts';

/** Callbacks for the loop on real nodes. The *victims* of a fault are the nodes that it stops or cuts off. */
interface FaultHooks {
  /** Plans the wait for a failover that begins with a step's main fault, the first fault without `keepsLength`. */
  readonly planWait: () => PlannedWait;
  readonly onInjected: (victims: readonly NodeId[]) => void;
  /** The healing waits for the returned promise. */
  readonly beforeHealing: (victims: readonly NodeId[]) => Promise<void>;
}

export class StepFaults {
  readonly #run: LiveRun;
  readonly #dispatcher: Dispatcher;
  readonly #hooks: FaultHooks | undefined;
  /** Runs one injection or healing at a time, because the nemesis has a single thread. */
  readonly #enqueue = oneAtATime();
  /**
   * The faults that have begun, each with its record. A skipped fault has no record, but still gets its `stop-…` entry,
   * so that the history matches a replay of the same faults.
   */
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
  async replace(step: readonly ScheduledFault[], attacked: NodeId, overlapMs = 0): Promise<NodeId[]> {
    const expired = [...this.#active.keys()].filter(
      ({ keepsLength, end }) => !keepsLength && end <= step[0].start,
    );
    const main = step.find(({ keepsLength }) => keepsLength !== true);
    for (const fault of step) {
      const wait = fault === main ? this.#hooks?.planWait() : undefined;
      await this.inject(fault, attacked, wait);
    }
    for (const fault of this.#sortForHealing(expired)) await this.#healAfter(overlapMs, fault);
    for (const fault of step)
      if (fault.keepsLength === true) await this.#healAfter(fault.end - fault.start, fault);
    return this.#listLastingVictims(attacked, expired);
  }

  /** Restarting a node takes time, so the faults that stop nodes are healed last. */
  #sortForHealing(faults: readonly ScheduledFault[]): ScheduledFault[] {
    const stopsNodes = (fault: ScheduledFault): boolean => this.#active.get(fault)?.effect?.stops === true;
    return faults.toSorted((a, b) => Number(stopsNodes(a)) - Number(stopsNodes(b)));
  }

  /** The victims of the active faults, except the faults that are only waiting for their delayed healing. */
  #listLastingVictims(attacked: NodeId, expired: readonly ScheduledFault[]): NodeId[] {
    const victims = [...this.#active].flatMap(([fault, record]) => {
      const endsSoon = fault.keepsLength === true || expired.includes(fault);
      if (record === undefined || endsSoon) return [];
      const isPartition = record.sides !== undefined;
      return isPartition || killsOrPauses(record) ? findVictims(record, [attacked]) : [];
    });
    // A fault of single links has no sides, but can cut the attacked node off too.
    return this.#cannotSend(attacked) ? [...victims, attacked] : victims;
  }

  /** Heals the faults that stop nodes or cut links. */
  async restoreNodes(): Promise<void> {
    for (const [fault, record] of [...this.#active]) {
      if (record !== undefined && (cutsLinks(record) || killsOrPauses(record))) await this.#heal(fault);
    }
  }

  async healAll(): Promise<void> {
    for (const fault of [...this.#active.keys()].reverse()) await this.#heal(fault);
  }

  /** Whether the node's links to all other nodes are cut, at least in the outgoing direction. */
  #cannotSend(node: NodeId): boolean {
    const { ledger, cluster } = this.#run;
    return ledger.cutLinks().filter(({ from }) => from === node).length >= cluster.nodes.length - 1;
  }

  /** Injects one fault, aimed at the attacked node. With `wait`, the fault begins a wait for a failover. */
  inject(fault: ScheduledFault, attacked: NodeId, wait?: PlannedWait): Promise<void> {
    const { nemesis, cluster } = this.#run;
    const { id, plan } = fault;
    const parameters =
      fault.keepsNodes === true ? plan.parameters : swapNodes(plan.parameters, cluster.nodes[0], attacked);
    nemesis.add({ ...plan, parameters }, id, wait);
    return this.#enqueue(async () => {
      const recordIndex = nemesis.records.length;
      const value = { id, kind: plan.kind, parameters };
      await this.#dispatcher.perform({ thread: 'nemesis', f: `start-${plan.family}`, value });
      // The nemesis has added one record, unless it has skipped the fault.
      const record = nemesis.records.at(recordIndex);
      this.#active.set(fault, record);
      if (record !== undefined) this.#hooks?.onInjected(findVictims(record, [attacked]));
    });
  }

  /** Heals the fault after this delay. Unless the delay is 0, it returns at once, and heals in the background. */
  async #healAfter(ms: number, fault: ScheduledFault): Promise<void> {
    if (ms <= 0) await this.#heal(fault);
    else this.#dispatcher.spawn(this.#run.cluster.time.doze(ms).then(() => this.#heal(fault)));
  }

  #heal(fault: ScheduledFault): Promise<void> {
    return this.#enqueue(async () => {
      const record = this.#active.get(fault);
      // A delayed healing may find that `healAll` has come first.
      if (!this.#active.has(fault)) return;
      this.#active.delete(fault);
      if (record !== undefined && this.#hooks !== undefined)
        await this.#hooks.beforeHealing(record.hold?.victims ?? findVictims(record, []));
      await this.#dispatcher.perform({
        thread: 'nemesis',
        f: `stop-${fault.plan.family}`,
        value: { id: fault.id },
      });
    });
  }
}

/** `effect.by` says what stops the nodes, and is present only if the fault does nothing else. */
function killsOrPauses({ effect }: FaultRecord): boolean {
  return effect?.by !== undefined;
}

function cutsLinks({ effect }: FaultRecord): boolean {
  return effect?.sides !== undefined || effect?.links !== undefined;
}

/** Exchanges the names of two nodes everywhere in a JSON value. */
function swapNodes(value: Json, a: NodeId, b: NodeId): Json {
  if (Array.isArray(value)) return value.map((item: Json) => swapNodes(item, a, b));
  if (isJsonObject(value))
    return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, swapNodes(field, a, b)]));
  if (value === a) return b;
  return value === b ? a : value;
}
