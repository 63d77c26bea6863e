/**
 * The nemesis: injects and heals the faults of the schedule, and keeps a record of each. A fault counts only once a
 * probe from the nodes' side has seen that it holds, and is over only once a probe has seen its end. A fault without
 * such a confirmation makes the verdict `unknown`. A fault that other faults hide, because no node is left that
 * could see it, is *masked* and counts for nothing. If the cluster has a `record`, some probes only read that.
 *
 * The nemesis injects and heals one fault at a time. With `probesAside`, it goes on while a probe confirms a fault.
 */
import assert from 'node:assert/strict';
import { defined, type Json } from '../../base/json.ts';
import { type Abilities, listAbilities } from '../../cluster/abilities.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import {
  needsPeers,
  plannedAim,
  findInjectionMethod,
  findLack,
  requiredAbilities,
  type Confirmation,
  type Fault,
  type FaultFamily,
  type FaultLedger,
  type FaultPlan,
} from '../../cluster/fault.ts';
import { createRandom } from '../../base/random.ts';
import { messageOf } from '../../base/errors.ts';
import { PROGRESS } from '../../history/progress.ts';
import { SKIPPED } from '../../history/faults.ts';
import { NANOS_PER_MS, type Time } from '../../base/time.ts';
import type { FaultRecord, Hold } from '../../store/results.ts';
import type { Pace, PlannedWait } from './pace.ts';
import type { GivenFault, ScheduledFault } from './schedule.ts';
import { describeTrigger } from './triggers.ts';

const FATAL = listAbilities('fatal');

/** The outcome of a nemesis operation, as the history records it. */
export interface NemesisOutcome {
  readonly value: Json;
  readonly error?: Json;
}

/** The part of a family that the nemesis uses. */
export type NemesisFamily = Pick<FaultFamily, 'name' | 'aim'> &
  Partial<Pick<FaultFamily, 'needs' | 'explicit' | 'aimed' | 'withPeers' | 'plan'>>;
/**
 * The part of a scheduled fault that the nemesis uses. The schedule's generator decides when a fault begins and ends.
 */
export type PlannedFault = Pick<ScheduledFault, 'id' | 'plan'> &
  Partial<Pick<ScheduledFault, 'start' | 'end' | 'trigger' | 'standIn'>> &
  PlannedWait;

type KnownFamily = NemesisFamily & Pick<FaultFamily, 'needs'>;
type MutableRecord = { -readonly [Field in keyof FaultRecord]: FaultRecord[Field] };

interface ActiveFault {
  readonly fault: Fault;
  readonly record: MutableRecord;
  /** Present if the fault is confirmed while the nemesis goes on. Never rejects. */
  probed?: Promise<void>;
  isProbing?: boolean;
  /** Its end has come, and it waits until no other fault is active. */
  isOverdue?: boolean;
}

export interface NemesisOptions {
  readonly families: readonly NemesisFamily[];
  readonly schedule: readonly PlannedFault[];
  readonly ledger: FaultLedger;
  /** The test's clock. */
  readonly time: Time;
  /** What the runtime can do, and how. */
  readonly abilities: Abilities;
  /** What the cluster has found that it cannot do. Such faults are skipped. */
  readonly lacks?: () => Cluster['lacks'];
  /** Whether the nemesis goes on with other families while a probe confirms a fault; default: it waits. */
  readonly probesAside?: boolean | undefined;
  /** Whether to skip the faults that need a second node. */
  readonly isLone?: () => boolean;
  /** Returns why these nodes must not be killed now. `restarts` tells whether an earlier fault killed its nodes. */
  readonly whyNotKill?: (
    nodes: readonly string[],
    restarts: (fault: FaultRecord) => boolean,
  ) => string | undefined;
  readonly pace?: Pick<Pace, 'whySkip' | 'toLatestNs'>;
  /** Whether no node has been seen to lead. A fault of the leader then takes its stand-in. */
  readonly isLeaderless?: () => boolean;
  /** Called when a fault has taken effect. `report` adds the outcome of a wait to its record. */
  readonly injected?: (fault: PlannedFault, record: FaultRecord, report: (hold: Hold) => void) => void;
  /** Called when the healing of a fault begins. */
  readonly healing?: (record: FaultRecord) => void;
  /** Called when a record is new or has changed, with its index in `records`. */
  readonly changed?: (index: number, record: FaultRecord) => void;
}

export class Nemesis {
  readonly #families: ReadonlyMap<string, KnownFamily>;
  readonly #schedule: Map<number, PlannedFault>;
  readonly #options: NemesisOptions;
  readonly #active = new Map<number, ActiveFault>();
  readonly #records: MutableRecord[] = [];
  /** The plan of each record, with the nodes that the fault really affected. */
  readonly #plans: FaultPlan[] = [];
  readonly #failures: string[] = [];
  #probing: readonly string[] = [];
  #wake: (() => void) | undefined;
  /** Counts each beginning and each end of an operation. */
  #steps = 0;

  constructor(options: NemesisOptions) {
    this.#families = new Map(options.families.map((family) => [family.name, { needs: [], ...family }]));
    this.#schedule = new Map(options.schedule.map((fault) => [fault.id, fault]));
    this.#options = options;
  }

  /** Every fault that was injected, in order. */
  get records(): readonly FaultRecord[] {
    return this.#records;
  }

  /** The same faults as a schedule, with the nodes that they affected and the times at which they happened. */
  get happened(): readonly GivenFault[] {
    return this.#records.flatMap(({ start, end }, index) => {
      const plan = this.#plans.at(index);
      assert(plan !== undefined, 'each record has its plan');
      // The fault of the progress phase does not belong to the schedule.
      if (plan.family === PROGRESS) return [];
      return [{ ...plan, start: toMs(start), ...(end !== undefined && { end: toMs(end) }) }];
    });
  }

  /** One sentence for each fault that could not be injected or healed. */
  get failures(): readonly string[] {
    return this.#failures;
  }

  /** Descriptions of the active faults. */
  get inForce(): string[] {
    return [...this.#active.values()].map(({ fault }) => fault.description);
  }

  /** The families whose latest fault is being confirmed in the background. Each change gives a new array. */
  get probing(): readonly string[] {
    return this.#probing;
  }

  isProbing(id: number): boolean {
    return this.#active.get(id)?.isProbing === true;
  }

  /** Calls `wake` whenever a family leaves `probing`, until the next call of this method. */
  listen(wake: () => void): void {
    this.#wake = wake;
  }

  /** Whether the fault with this id is active, confirmed by a probe. */
  isConfirmed(id: number): boolean {
    return this.#active.get(id)?.record.confirmed === true;
  }

  /** The operations that heal the active faults, the newest first. */
  get healing(): { readonly f: string; readonly id: number }[] {
    return [...this.#active].map(([id, { record }]) => ({ f: `stop-${record.family}`, id })).reverse();
  }

  /** Adds a fault that no schedule could foresee, or replaces the plan of a scheduled fault. Returns its id. */
  add(plan: FaultPlan, scheduledId?: number, wait?: PlannedWait): number {
    const id = scheduledId ?? 1 + this.#schedule.keys().reduce((most, other) => Math.max(most, other), -1);
    this.#schedule.set(id, { id, plan, ...wait });
    return id;
  }

  /** Performs `start-…` or `stop-…` of the scheduled fault with this id. Never rejects. */
  async perform(f: string, id: number): Promise<NemesisOutcome> {
    const probed = this.#active.get(id)?.probed;
    if (probed !== undefined) await probed;
    this.#steps++;
    const before = [...this.#active.values()];
    this.#recordLostBytes(before);
    try {
      if (f.startsWith('start-')) return await this.#start(id);
      const outcome = await this.#stop(id);
      for (const [other, { isOverdue }] of this.#active) if (isOverdue === true) await this.#stop(other);
      return outcome;
    } catch (error) {
      this.#failures.push(`${f} failed: ${messageOf(error)}`);
      return { value: null, error: messageOf(error) };
    } finally {
      this.#steps++;
      this.#recordLostBytes([...before, ...this.#active.values()]);
    }
  }

  /** Some faults kill in the background, so each loss goes to the latest of these faults that can kill its node. */
  #recordLostBytes(faults: readonly ActiveFault[]): void {
    for (const lost of this.#options.ledger.cluster.takeLostBytes?.() ?? []) {
      const own = faults.filter(({ fault, record }) => [...fault.nodes, ...record.nodes].includes(lost.node));
      const { record } = own.findLast((one) => this.#restarts(one.record)) ?? own.at(-1) ?? {};
      if (record === undefined) continue;
      record.lostBytes = [...(record.lostBytes ?? []), lost];
      this.#notifyChanged(record);
    }
  }

  /** Call when the cluster is healthy. Confirms the end of every healed fault, even if no probe saw it at the time. */
  confirmAllHealed(): void {
    for (const record of this.#records) {
      if (record.healed || record.end === undefined) continue;
      record.healed = true;
      record.healEvidence += '; at the end of the test every node answered and every link carried';
      this.#notifyChanged(record);
    }
  }

  /** Call at the end. Masks the faults that began before the cluster found that they do not reach the system. */
  maskLacking(): void {
    for (const record of this.#records) {
      const evidence = findLack(
        this.#families.get(record.family) ?? { needs: [] },
        record.kind,
        this.#options.lacks?.(),
      );
      if (evidence === undefined) continue;
      Object.assign(record, { confirmed: false, masked: true, evidence });
      this.#notifyChanged(record);
    }
  }

  async #start(id: number): Promise<NemesisOutcome> {
    const scheduled = this.#takeStandIn(this.#schedule.get(id));
    const family = this.#families.get(scheduled?.plan.family ?? '');
    if (scheduled === undefined || family === undefined) return skip(`no fault ${id} in the schedule`);
    const { ledger, time, probesAside, pace } = this.#options;
    if (this.#options.isLone?.() === true && needsPeers(family, scheduled.plan.kind))
      return skip('this fault needs at least two nodes');
    const lack = findLack(family, scheduled.plan.kind, this.#options.lacks?.());
    const reason = lack ?? pace?.whySkip(scheduled);
    if (reason !== undefined) return skip(reason);
    const fault = await family.aim(scheduled.plan, ledger);
    if (typeof fault === 'string') return skip(fault);
    const objection = this.#restarts(scheduled.plan)
      ? this.#options.whyNotKill?.(fault.nodes, (earlier) => this.#restarts(earlier))
      : undefined;
    if (objection !== undefined) return skip(objection);
    const record = this.#createRecord(scheduled, family, fault);
    // Recorded before it is injected: a fault that fails half-way is partly active, and must be healed.
    const active: ActiveFault = { fault, record };
    this.#active.set(id, active);
    this.#records.push(record);
    this.#plans.push(fault.named ?? scheduled.plan);
    this.#notifyChanged(record);
    const upheavals = ledger.upheavals();
    let heldFrom: number | undefined;
    await fault.inject(() => (heldFrom = time.now()));
    heldFrom ??= time.now();
    if (heldFrom > record.start) record.heldFrom = heldFrom;
    this.#options.injected?.(scheduled, record, (hold) => {
      record.hold = hold;
      this.#notifyChanged(record);
    });
    if (fault.conclude !== undefined) {
      Object.assign(record, { masked: true, evidence: 'it has not struck yet' });
      this.#notifyChanged(record);
      return { value: `${fault.description} (armed)` };
    }
    // A fault with a trigger keeps its length, whenever it begins.
    const { start = 0, end = Infinity, trigger } = scheduled;
    const endNs = trigger === undefined ? end * NANOS_PER_MS : record.start + (end - start) * NANOS_PER_MS;
    const probe = confirmWithRetry(fault, () => time.now() < (pace?.toLatestNs(endNs) ?? endNs));
    if (probesAside === true && family.name !== PROGRESS) {
      active.probed = this.#confirmInBackground(active, probe, upheavals);
      return { value: `${fault.description} (injected)` };
    }
    this.#recordProbe(active, await probe, upheavals, false);
    return { value: `${fault.description} (${describeConfirmation(record)})` };
  }

  #takeStandIn(scheduled: PlannedFault | undefined): PlannedFault | undefined {
    if (scheduled?.standIn === undefined || scheduled.plan.kind !== 'leader') return scheduled;
    if (this.#options.isLeaderless?.() !== true) return scheduled;
    const members = this.#options.ledger.members();
    const node = members[scheduled.standIn % members.length];
    const plan = this.#families.get(scheduled.plan.family)?.plan?.(node, members, createRandom(node));
    return { ...scheduled, plan: plan ?? scheduled.plan };
  }

  #restarts({ family, kind }: Pick<FaultPlan, 'family' | 'kind'>): boolean {
    const needed = requiredAbilities(this.#families.get(family) ?? { needs: [] }, kind);
    return needed.some((ability) => FATAL.includes(ability));
  }

  async #confirmInBackground(
    active: ActiveFault,
    probe: Promise<Confirmation>,
    upheavals: number,
  ): Promise<void> {
    const { family } = active.record;
    // The end of this fault's own start is one more step.
    const steps = this.#steps + 1;
    this.#probing = [...this.#probing, family];
    active.isProbing = true;
    try {
      const seen = await probe;
      this.#recordProbe(active, seen, upheavals, this.#steps > steps);
    } catch (error) {
      this.#failures.push(`start-${family} failed: ${messageOf(error)}`);
    }
    active.isProbing = false;
    this.#probing = this.#probing.filter((other) => other !== family);
    this.#wake?.();
  }

  /**
   * Records what the first probes saw. If other faults have disturbed them, a miss proves nothing.
   *
   * @param upheavals the ledger's count before the fault began
   * @param wasOvertaken whether the nemesis has injected or healed other faults meanwhile
   */
  #recordProbe(
    { fault, record }: ActiveFault,
    seen: Confirmation,
    upheavals: number,
    wasOvertaken: boolean,
  ): void {
    // Some faults crash nodes in the background. A fault that stops nodes itself cannot blame them.
    const hadOtherCrashes = fault.effect?.stops !== true && this.#options.ledger.upheavals() > upheavals;
    const isInconclusive = (hadOtherCrashes || wasOvertaken) && !seen.confirmed && seen.masked !== true;
    const what = hadOtherCrashes ? 'crashed nodes' : 'began or ended';
    const { confirmed, masked, evidence } = isInconclusive
      ? { ...seen, masked: true, evidence: `${seen.evidence}, while another fault ${what}` }
      : seen;
    Object.assign(record, { confirmed, evidence }, masked === true && { masked });
    this.#notifyChanged(record);
  }

  #notifyChanged(record: MutableRecord): void {
    this.#options.changed?.(this.#records.lastIndexOf(record), record);
  }

  #createRecord({ plan, trigger }: PlannedFault, family: KnownFamily, fault: Fault): MutableRecord {
    const { description, nodes, effect, errors, sides } = fault;
    const way = findInjectionMethod(family, plan.kind, this.#options.abilities);
    return {
      family: family.name,
      kind: plan.kind,
      description,
      nodes,
      ...defined({
        aim: plannedAim(plan),
        effect,
        way,
        trigger: trigger && describeTrigger(trigger),
        errors,
        sides,
      }),
      start: this.#options.time.now(),
      confirmed: false,
      evidence: 'not probed',
      healed: false,
      healEvidence: 'never healed',
    };
  }

  async #stop(id: number): Promise<NemesisOutcome> {
    const active = this.#active.get(id);
    if (active === undefined) return { value: 'nothing to heal' };
    active.isOverdue = this.#active.size > 1 && active.fault.needsCalm?.() === true;
    if (active.isOverdue) return { value: `${active.fault.description}: ends after the other faults` };
    const wasArmed = active.fault.conclude !== undefined;
    if (!active.record.confirmed) await (wasArmed ? conclude(active) : this.#probeBeforeHealing(active));
    const heldUntil = this.#options.time.now();
    this.#options.healing?.(active.record);
    const { confirmed, evidence } = await healWithRetry(active.fault);
    const end = this.#options.time.now();
    Object.assign(active.record, { end, healed: confirmed, healEvidence: evidence });
    if (heldUntil < end) active.record.heldUntil = heldUntil;
    this.#active.delete(id);
    this.#notifyChanged(active.record);
    const before = wasArmed || active.probed !== undefined ? `; before that, ${active.record.evidence}` : '';
    return {
      value: `healed: ${active.fault.description} (${describeConfirmation({ confirmed, evidence })}${before})`,
    };
  }

  /** Probes once more before healing: some faults take time to show, and an unresponsive node may respond now. */
  async #probeBeforeHealing({ fault, record }: ActiveFault): Promise<void> {
    const { confirmed, evidence } = await fault
      .confirm()
      .catch((error: unknown): Confirmation => ({ confirmed: false, evidence: messageOf(error) }));
    if (!confirmed) return;
    delete record.masked;
    Object.assign(record, {
      confirmed,
      evidence: `${evidence}, before it was healed; at first: ${record.evidence}`,
    });
  }
}

/** Records what an armed fault has done. Never rejects, because the fault must still be healed. */
async function conclude({ fault, record }: ActiveFault): Promise<void> {
  try {
    const { confirmed, masked, evidence, nodes = [], errors } = (await fault.conclude?.()) ?? record;
    if (masked !== true) delete record.masked;
    Object.assign(record, { confirmed, evidence }, nodes.length > 0 && { nodes }, defined({ errors }));
  } catch (error) {
    delete record.masked;
    record.evidence = messageOf(error);
  }
}

/** Heals the fault, and tries once more if that fails or no probe saw its end: a fault must never outlive its test. */
export async function healWithRetry(fault: Fault): Promise<Confirmation> {
  let first: string;
  try {
    const healed = await fault.heal();
    if (healed.confirmed || healed.masked === true) return healed;
    first = healed.evidence;
  } catch (error) {
    first = messageOf(error);
  }
  const second = await fault.heal();
  return { ...second, evidence: `${second.evidence}, at the second try, after: ${first}` };
}

/** Probes whether the fault holds. Tries a second time if the fault still lasts: a busy machine may miss a probe. */
export async function confirmWithRetry(fault: Fault, lasts: () => boolean): Promise<Confirmation> {
  const first = await fault.confirm();
  if (first.confirmed || first.masked === true || !lasts()) return first;
  const second = await fault.confirm();
  return { ...second, evidence: `${second.evidence}, at the second look, after: ${first.evidence}` };
}

const skip = (reason: string): NemesisOutcome => ({ value: SKIPPED + reason });
const toMs = (ns: number): number => Math.round(ns / NANOS_PER_MS);

const describeConfirmation = ({ confirmed, masked, evidence }: Confirmation): string =>
  `${confirmed ? 'confirmed' : masked === true ? 'masked' : 'NOT confirmed'}: ${evidence}`;
