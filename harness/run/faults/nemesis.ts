/**
 * The nemesis injects and heals the faults of the schedule, and keeps a record of each fault. The interpreter calls
 * `perform` for each `start-<family>` and `stop-<family>` that is due. A *family* is a fault type, such as `partition`.
 * The family's own code (in the folder nemesis/) picks the nodes and does the damage.
 *
 * A fault counts only once a *probe* from the nodes' side has confirmed its effect, and is over only once a probe has
 * seen its end. A fault without that confirmation makes the verdict `unknown`. A fault that no node could notice, such
 * as a cut between two dead nodes, is *masked*, and counts neither way. An *armed* fault, such as a crash point, takes
 * effect at a time that the nodes choose, so it is confirmed only before it is healed.
 *
 * The nemesis injects or heals one fault at a time. With `probesAside`, it goes on while a probe confirms a fault.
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

/** The abilities of a runtime that end a node's process. A fault that needs any of them kills its nodes. */
const FATAL_ABILITIES = listAbilities('fatal');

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
  /**
   * Resolves when the background probe has ended, and never rejects. Absent if the nemesis has waited for the probe.
   */
  backgroundProbe?: Promise<void>;
  isProbing?: boolean;
  /** Whether the fault's end has come, but its healing must wait until no other fault is active (`Fault.needsCalm`). */
  isOverdue?: boolean;
}

/** What may have disturbed the probe of a fault. */
interface Interference {
  /** How often faults had taken a node down or brought it back before this fault began (`FaultLedger.upheavals`). */
  readonly upheavalsBefore: number;
  /** Whether the nemesis has injected or healed other faults during the probe. */
  readonly hadOtherOperations: boolean;
}

export interface NemesisOptions {
  readonly families: readonly NemesisFamily[];
  readonly schedule: readonly PlannedFault[];
  readonly ledger: FaultLedger;
  /** The test's clock. */
  readonly time: Time;
  /** The faults that the runtime can inject, and whether it emulates them. */
  readonly abilities: Abilities;
  /** Returns the abilities that the cluster has turned out to lack. Faults that need them are skipped. */
  readonly lacks?: () => Cluster['lacks'];
  /** Whether the nemesis goes on with other families while a probe confirms a fault; default: it waits. */
  readonly probesAside?: boolean | undefined;
  /** Whether the cluster has only one node. Faults that need a second node are then skipped. */
  readonly isSingleNode?: () => boolean;
  /**
   * Returns a reason to skip a fault that would kill these nodes, or undefined if they may be killed. `restarts` tells
   * whether an earlier fault has killed its nodes.
   */
  readonly whyNotKill?: (
    nodes: readonly string[],
    restarts: (fault: FaultRecord) => boolean,
  ) => string | undefined;
  readonly pace?: Pick<Pace, 'whySkip' | 'toLatestNs'>;
  /** Whether no node has been seen to lead. A fault of the leader then hits the node that its `standIn` names. */
  readonly isLeaderless?: () => boolean;
  /**
   * Called when a fault has taken effect. If the fault is held until a failover, `report` adds the outcome to its
   * record.
   */
  readonly onInjected?: (fault: PlannedFault, record: FaultRecord, report: (hold: Hold) => void) => void;
  /** Called when the healing of a fault begins. */
  readonly onHealing?: (record: FaultRecord) => void;
  /** Called when a record is new or has changed, with its index in `records`. */
  readonly onRecordChanged?: (index: number, record: FaultRecord) => void;
}

export class Nemesis {
  readonly #families: ReadonlyMap<string, KnownFamily>;
  readonly #schedule: Map<number, PlannedFault>;
  readonly #options: NemesisOptions;
  /** The faults that have begun and are not healed yet, by their id. */
  readonly #active = new Map<number, ActiveFault>();
  readonly #records: MutableRecord[] = [];
  /** The plan of each record, at the same index, with the nodes that the fault really affected. */
  readonly #plans: FaultPlan[] = [];
  readonly #failures: string[] = [];
  #probing: readonly string[] = [];
  #wake: (() => void) | undefined;
  /**
   * Grows by 1 when a call of `perform` begins, and again when it ends. It shows whether other faults have interfered.
   */
  #activityCount = 0;

  constructor(options: NemesisOptions) {
    this.#families = new Map(options.families.map((family) => [family.name, { needs: [], ...family }]));
    this.#schedule = new Map(options.schedule.map((fault) => [fault.id, fault]));
    this.#options = options;
  }

  /** Every fault that was injected, in order. */
  get records(): readonly FaultRecord[] {
    return this.#records;
  }

  /** The injected faults as a schedule, with the nodes that they affected and the times at which they happened. */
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

  /** The description of each active fault. The list is empty if no fault is active. */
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
  get healingOperations(): { readonly f: string; readonly id: number }[] {
    return [...this.#active].map(([id, { record }]) => ({ f: `stop-${record.family}`, id })).reverse();
  }

  /**
   * Adds a fault that the schedule does not have, or replaces the plan of the fault with `scheduledId`. Returns the
   * fault's id, for `perform`.
   */
  add(plan: FaultPlan, scheduledId?: number, wait?: PlannedWait): number {
    const id = scheduledId ?? this.#findUnusedId();
    this.#schedule.set(id, { id, plan, ...wait });
    return id;
  }

  #findUnusedId(): number {
    const highestId = this.#schedule.keys().reduce((highest, id) => Math.max(highest, id), -1);
    return highestId + 1;
  }

  /** Performs `start-…` or `stop-…` of the scheduled fault with this id. Never rejects. */
  async perform(f: string, id: number): Promise<NemesisOutcome> {
    const backgroundProbe = this.#active.get(id)?.backgroundProbe;
    if (backgroundProbe !== undefined) await backgroundProbe;
    this.#activityCount++;
    const activeBefore = [...this.#active.values()];
    this.#recordLostBytes(activeBefore);
    try {
      if (f.startsWith('start-')) return await this.#start(id);
      const outcome = await this.#stop(id);
      for (const [otherId, { isOverdue }] of this.#active) if (isOverdue === true) await this.#stop(otherId);
      return outcome;
    } catch (error) {
      this.#failures.push(`${f} failed: ${messageOf(error)}`);
      return { value: null, error: messageOf(error) };
    } finally {
      this.#activityCount++;
      this.#recordLostBytes([...activeBefore, ...this.#active.values()]);
    }
  }

  /**
   * Adds the unsynced bytes that nodes have lost to the record of the responsible fault. Some faults kill in the
   * background, so a loss goes to the latest fault that can kill its node, or else to the node's latest fault.
   */
  #recordLostBytes(faults: readonly ActiveFault[]): void {
    for (const lost of this.#options.ledger.cluster.takeLostBytes?.() ?? []) {
      const recordsOfNode = faults
        .filter(({ fault, record }) => [...fault.nodes, ...record.nodes].includes(lost.node))
        .map(({ record }) => record);
      const record =
        recordsOfNode.findLast((candidate) => this.#killsNodes(candidate)) ?? recordsOfNode.at(-1);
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

  /** Call at the end of the run. Masks the faults that need an ability which the cluster later turned out to lack. */
  maskLacking(): void {
    for (const record of this.#records) {
      const family = this.#families.get(record.family) ?? { needs: [] };
      const evidence = findLack(family, record.kind, this.#options.lacks?.());
      if (evidence === undefined) continue;
      Object.assign(record, { confirmed: false, masked: true, evidence });
      this.#notifyChanged(record);
    }
  }

  /** Aims the fault at the cluster, injects it, and confirms it. Skips the fault if it cannot apply now. */
  async #start(id: number): Promise<NemesisOutcome> {
    const scheduled = this.#applyStandIn(this.#schedule.get(id));
    const family = this.#families.get(scheduled?.plan.family ?? '');
    if (scheduled === undefined || family === undefined) return skip(`no fault ${id} in the schedule`);
    const { ledger, time, probesAside, pace } = this.#options;
    const reason = this.#whySkip(scheduled, family);
    if (reason !== undefined) return skip(reason);
    const fault = await family.aim(scheduled.plan, ledger);
    if (typeof fault === 'string') return skip(fault);
    const objection = this.#killsNodes(scheduled.plan)
      ? this.#options.whyNotKill?.(fault.nodes, (earlier) => this.#killsNodes(earlier))
      : undefined;
    if (objection !== undefined) return skip(objection);
    const record = this.#createRecord(scheduled, family, fault);
    // The fault is recorded before its injection, because a failed injection may be partly active and must be healed.
    const active: ActiveFault = { fault, record };
    this.#active.set(id, active);
    this.#records.push(record);
    this.#plans.push(fault.named ?? scheduled.plan);
    this.#notifyChanged(record);
    const upheavalsBefore = ledger.upheavals();
    // The injection may report the moment from which the fault has its effect. The default is the injection's end.
    let heldFrom: number | undefined;
    await fault.inject(() => (heldFrom = time.now()));
    heldFrom ??= time.now();
    if (heldFrom > record.start) record.heldFrom = heldFrom;
    this.#options.onInjected?.(scheduled, record, (hold) => {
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
      active.backgroundProbe = this.#confirmInBackground(active, probe, upheavalsBefore);
      return { value: `${fault.description} (injected)` };
    }
    this.#recordProbe(active, await probe, { upheavalsBefore, hadOtherOperations: false });
    return { value: `${fault.description} (${describeConfirmation(record)})` };
  }

  #whySkip(scheduled: PlannedFault, family: KnownFamily): string | undefined {
    const { isSingleNode, lacks, pace } = this.#options;
    const { kind } = scheduled.plan;
    if (isSingleNode?.() === true && needsPeers(family, kind)) return 'this fault needs at least two nodes';
    return findLack(family, kind, lacks?.()) ?? pace?.whySkip(scheduled);
  }

  /** If a fault of the leader has no leader to hit, returns a plan for the node that its `standIn` names. */
  #applyStandIn(scheduled: PlannedFault | undefined): PlannedFault | undefined {
    if (scheduled?.standIn === undefined || scheduled.plan.kind !== 'leader') return scheduled;
    if (this.#options.isLeaderless?.() !== true) return scheduled;
    const members = this.#options.ledger.members();
    const node = members[scheduled.standIn % members.length];
    const plan = this.#families.get(scheduled.plan.family)?.plan?.(node, members, createRandom(node));
    return { ...scheduled, plan: plan ?? scheduled.plan };
  }

  #killsNodes({ family, kind }: Pick<FaultPlan, 'family' | 'kind'>): boolean {
    const needed = requiredAbilities(this.#families.get(family) ?? { needs: [] }, kind);
    return needed.some((ability) => FATAL_ABILITIES.includes(ability));
  }

  async #confirmInBackground(
    active: ActiveFault,
    probe: Promise<Confirmation>,
    upheavalsBefore: number,
  ): Promise<void> {
    const { family } = active.record;
    // The call of `perform` that has started this fault is still to end, which adds 1.
    const expectedCount = this.#activityCount + 1;
    this.#probing = [...this.#probing, family];
    active.isProbing = true;
    try {
      const result = await probe;
      this.#recordProbe(active, result, {
        upheavalsBefore,
        hadOtherOperations: this.#activityCount > expectedCount,
      });
    } catch (error) {
      this.#failures.push(`start-${family} failed: ${messageOf(error)}`);
    }
    active.isProbing = false;
    this.#probing = this.#probing.filter((name) => name !== family);
    this.#wake?.();
  }

  /**
   * Records the result of a fault's first probe. If other faults have disturbed it, a failed probe only masks the
   * fault.
   */
  #recordProbe(
    { fault, record }: ActiveFault,
    result: Confirmation,
    { upheavalsBefore, hadOtherOperations }: Interference,
  ): void {
    // Some faults crash nodes in the background. If this fault stops nodes itself, the crashes may be its own.
    const hadOtherCrashes =
      fault.effect?.stops !== true && this.#options.ledger.upheavals() > upheavalsBefore;
    const hasProbeFailed = !result.confirmed && result.masked !== true;
    const isInconclusive = hasProbeFailed && (hadOtherCrashes || hadOtherOperations);
    const interference = hadOtherCrashes ? 'crashed nodes' : 'began or ended';
    const { confirmed, masked, evidence } = isInconclusive
      ? { ...result, masked: true, evidence: `${result.evidence}, while another fault ${interference}` }
      : result;
    Object.assign(record, { confirmed, evidence }, masked === true && { masked });
    this.#notifyChanged(record);
  }

  #notifyChanged(record: MutableRecord): void {
    this.#options.onRecordChanged?.(this.#records.lastIndexOf(record), record);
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

  /** Heals the fault, and confirms its end. If the fault is still unconfirmed, it first gets a last probe. */
  async #stop(id: number): Promise<NemesisOutcome> {
    const active = this.#active.get(id);
    if (active === undefined) return { value: 'nothing to heal' };
    active.isOverdue = this.#active.size > 1 && active.fault.needsCalm?.() === true;
    if (active.isOverdue) return { value: `${active.fault.description}: ends after the other faults` };
    const wasArmed = active.fault.conclude !== undefined;
    if (!active.record.confirmed) await (wasArmed ? conclude(active) : this.#probeBeforeHealing(active));
    const heldUntil = this.#options.time.now();
    this.#options.onHealing?.(active.record);
    const { confirmed, evidence } = await healWithRetry(active.fault);
    const end = this.#options.time.now();
    Object.assign(active.record, { end, healed: confirmed, healEvidence: evidence });
    if (heldUntil < end) active.record.heldUntil = heldUntil;
    this.#active.delete(id);
    this.#notifyChanged(active.record);
    // If the entry that started the fault could not show its confirmation, this entry does.
    const wasConfirmedLater = wasArmed || active.backgroundProbe !== undefined;
    const earlierEvidence = wasConfirmedLater ? `; before that, ${active.record.evidence}` : '';
    const confirmation = describeConfirmation({ confirmed, evidence });
    return { value: `healed: ${active.fault.description} (${confirmation}${earlierEvidence})` };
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
  let firstEvidence: string;
  try {
    const healed = await fault.heal();
    if (healed.confirmed || healed.masked === true) return healed;
    firstEvidence = healed.evidence;
  } catch (error) {
    firstEvidence = messageOf(error);
  }
  const second = await fault.heal();
  return { ...second, evidence: `${second.evidence}, at the second try, after: ${firstEvidence}` };
}

/** Probes whether the fault holds. Tries a second time if the fault still lasts: a busy machine may miss a probe. */
export async function confirmWithRetry(fault: Fault, isStillActive: () => boolean): Promise<Confirmation> {
  const first = await fault.confirm();
  if (first.confirmed || first.masked === true || !isStillActive()) return first;
  const second = await fault.confirm();
  return { ...second, evidence: `${second.evidence}, at the second look, after: ${first.evidence}` };
}

const skip = (reason: string): NemesisOutcome => ({ value: SKIPPED + reason });
const toMs = (ns: number): number => Math.round(ns / NANOS_PER_MS);

function describeConfirmation({ confirmed, masked, evidence }: Confirmation): string {
  if (confirmed) return `confirmed: ${evidence}`;
  return `${masked === true ? 'masked' : 'NOT confirmed'}: ${evidence}`;
}
