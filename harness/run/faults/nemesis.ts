/**
 * The nemesis injects and heals the faults of the schedule, one at a time. The interpreter calls `perform` for each
 * `start-<family>` and `stop-<family>` that is due. A *family* is a fault type, such as `partition`, whose code is in
 * the folder nemesis/. Each fault goes through these phases, and fault-log.ts records their results:
 *
 * 1. Aim: the family picks the nodes. A fault that cannot apply now is *skipped*, and gets no record.
 * 2. Inject: the family does the damage.
 * 3. Confirm: a *probe* checks from the nodes' side that the fault has its effect. The nemesis waits for the probe, or
 *    with `probesAside` lets it run in the background. An *armed* fault, such as a crash point, takes effect at a time
 *    that the nodes choose, so it is confirmed only before it is healed.
 * 4. Heal: the family ends the fault, and a probe checks that the effect is gone.
 *
 * In the simulator, each `await` here affects the order of events, and so the replay of stored runs.
 */
import { defined, type Json } from '../../base/json.ts';
import { type Abilities, listAbilities } from '../../cluster/abilities.ts';
import type { Cluster, Miss } from '../../cluster/cluster.ts';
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
import { FaultLog, type LoggedFault } from './fault-log.ts';
import type { Pace, PlannedWait } from './pace.ts';
import { confirmWithRetry, healWithRetry } from './retries.ts';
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

/** A fault whose injection has begun, and that is not healed yet. */
interface ActiveFault {
  readonly fault: Fault;
  readonly logged: LoggedFault;
  /** Resolves when the background probe has ended, and never rejects. Absent if the fault has no such probe. */
  backgroundProbe?: Promise<void>;
  /** Whether the fault's end has come, but its healing must wait until no other fault is active (`Fault.needsCalm`). */
  isOverdue: boolean;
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
  /** Moves the planned times while faults wait for failovers. If absent, the planned times hold. */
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
  readonly #log: FaultLog;
  readonly #failures: string[] = [];
  /** The probes that are running in the background, by their fault's id. */
  readonly #runningProbes = new Map<number, { hadOtherOperations: boolean }>();
  #probingFamilies: readonly string[] = [];
  #onProbeEnded: (() => void) | undefined;

  constructor(options: NemesisOptions) {
    this.#families = new Map(options.families.map((family) => [family.name, { needs: [], ...family }]));
    this.#schedule = new Map(options.schedule.map((fault) => [fault.id, fault]));
    this.#options = options;
    this.#log = new FaultLog(options.onRecordChanged);
  }

  /** Every fault that was injected, in order. */
  get records(): readonly FaultRecord[] {
    return this.#log.records;
  }

  /** The injected faults as a schedule, with the nodes that they affected and the times at which they happened. */
  get injectedSchedule(): readonly GivenFault[] {
    return this.#log.toSchedule();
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
    return this.#probingFamilies;
  }

  isProbing(id: number): boolean {
    return this.#runningProbes.has(id);
  }

  /** Calls `wake` whenever a family leaves `probing`, until the next call of this method. */
  listen(wake: () => void): void {
    this.#onProbeEnded = wake;
  }

  /** Whether the fault with this id is active, confirmed by a probe. */
  isConfirmed(id: number): boolean {
    return this.#active.get(id)?.logged.record.confirmed === true;
  }

  /** The operations that heal the active faults, the newest first. */
  get healingOperations(): { readonly f: string; readonly id: number }[] {
    return [...this.#active].map(([id, { logged }]) => ({ f: `stop-${logged.record.family}`, id })).reverse();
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
    return this.#schedule.keys().reduce((unusedId, id) => Math.max(unusedId, id + 1), 0);
  }

  /** Performs `start-…` or `stop-…` of the scheduled fault with this id. Never rejects. */
  async perform(f: string, id: number): Promise<NemesisOutcome> {
    const backgroundProbe = this.#active.get(id)?.backgroundProbe;
    if (backgroundProbe !== undefined) await backgroundProbe;
    this.#disturbOtherProbes(id);
    const activeBefore = [...this.#active.values()];
    this.#attributeLostBytes(activeBefore);
    try {
      if (f.startsWith('start-')) return await this.#start(id);
      const outcome = await this.#stop(id);
      for (const [otherId, { isOverdue }] of this.#active) if (isOverdue) await this.#stop(otherId);
      return outcome;
    } catch (error) {
      this.#failures.push(`${f} failed: ${messageOf(error)}`);
      return { value: null, error: messageOf(error) };
    } finally {
      this.#disturbOtherProbes(id);
      this.#attributeLostBytes([...activeBefore, ...this.#active.values()]);
    }
  }

  /** Call when the cluster is healthy. Confirms the end of every healed fault, even if no probe saw it at the time. */
  confirmAllHealed(): void {
    for (const logged of this.#log.faults) logged.confirmEnd();
  }

  /** Call at the end of the run. Makes the verdict ignore the faults that need an ability which the cluster lacks. */
  maskLacking(): void {
    for (const logged of this.#log.faults) {
      const { family, kind } = logged.record;
      const lack = findLack(this.#findRequirements(family), kind, this.#options.lacks?.());
      if (lack !== undefined) logged.withdraw({ why: lack });
    }
  }

  /** Call at the end of the run. Withdraws the confirmation of each fault that has touched nothing of the system. */
  async withdrawMisses(): Promise<void> {
    const { cluster } = this.#options.ledger;
    for (const logged of this.#log.faults) {
      const { family, kind, nodes, confirmed, masked } = logged.record;
      if (masked === true || family === PROGRESS) continue;
      const abilities = requiredAbilities(this.#findRequirements(family), kind);
      const miss = await cluster
        .findMiss?.(abilities, nodes)
        .catch((error: unknown): Miss => ({ why: `what it met is unknown: ${messageOf(error)}` }));
      // A bypass also explains why a probe has failed.
      if (miss !== undefined && (confirmed || miss.isBypassed === true)) logged.withdraw(miss);
    }
  }

  async #start(id: number): Promise<NemesisOutcome> {
    const { ledger, time, probesAside, onInjected } = this.#options;

    // Aim.
    const scheduled = this.#applyStandIn(this.#schedule.get(id));
    const family = scheduled && this.#families.get(scheduled.plan.family);
    if (scheduled === undefined || family === undefined) return skip(`no fault ${id} in the schedule`);
    const reasonNotToAim = this.#whyNotAim(scheduled, family);
    if (reasonNotToAim !== undefined) return skip(reasonNotToAim);
    const aimResult = await family.aim(scheduled.plan, ledger);
    if (isSkipReason(aimResult)) return skip(aimResult);
    const fault = aimResult;
    const reasonNotToInject = this.#whyNotInject(scheduled.plan, fault);
    if (reasonNotToInject !== undefined) return skip(reasonNotToInject);

    // Inject. The fault counts as active first, because a failed injection may be partly done and must be healed.
    const active = this.#activate(scheduled, family, fault);
    const { logged } = active;
    const hadOtherCrashes = this.#watchForOtherCrashes(fault);
    // The injection may report the moment from which the fault has its effect. The default is the injection's end.
    let effectiveSinceNs: number | undefined;
    await fault.inject(() => (effectiveSinceNs = time.now()));
    logged.markInjected(effectiveSinceNs ?? time.now());
    onInjected?.(scheduled, logged.record, (hold) => logged.addHold(hold));

    // Confirm.
    if (isArmed(fault)) {
      logged.markArmed();
      return { value: `${fault.description} (armed)` };
    }
    const probing = confirmWithRetry(fault, () => this.#isBeforeEnd(scheduled, logged.record));
    if (probesAside === true && family.name !== PROGRESS) {
      active.backgroundProbe = this.#confirmInBackground(id, logged, probing, hadOtherCrashes);
      return { value: `${fault.description} (injected)` };
    }
    const probe = await probing;
    logged.addFirstProbe(probe, { hadOtherCrashes: hadOtherCrashes(), hadOtherOperations: false });
    return { value: `${fault.description} (${describeConfirmation(logged.record)})` };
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

  /** Returns a reason to skip the fault whichever nodes it would hit, or undefined if there is none. */
  #whyNotAim(scheduled: PlannedFault, family: KnownFamily): string | undefined {
    const { isSingleNode, lacks, pace } = this.#options;
    const { kind } = scheduled.plan;
    if (isSingleNode?.() === true && needsPeers(family, kind)) return 'this fault needs at least two nodes';
    return findLack(family, kind, lacks?.()) ?? pace?.whySkip(scheduled);
  }

  /** Returns a reason to spare the nodes at which the fault is aimed, or undefined if there is none. */
  #whyNotInject(plan: FaultPlan, fault: Fault): string | undefined {
    if (!this.#killsNodes(plan)) return undefined;
    return this.#options.whyNotKill?.(fault.nodes, (earlier) => this.#killsNodes(earlier));
  }

  /** Adds the fault to the log and to the active faults. */
  #activate({ id, plan, trigger }: PlannedFault, family: KnownFamily, fault: Fault): ActiveFault {
    const { description, nodes, effect, errors, sides } = fault;
    const optionalFields = defined({
      aim: plannedAim(plan),
      effect,
      way: findInjectionMethod(family, plan.kind, this.#options.abilities),
      trigger: trigger && describeTrigger(trigger),
      errors,
      sides,
    });
    const start = this.#options.time.now();
    const fields = { family: family.name, kind: plan.kind, description, nodes, ...optionalFields, start };
    const active = { fault, logged: this.#log.add(fields, fault.named ?? plan), isOverdue: false };
    this.#active.set(id, active);
    active.logged.publish();
    return active;
  }

  /**
   * Some faults crash nodes in the background, which can make a probe fail. Returns a function that tells whether that
   * has happened since this call. If the given fault stops nodes itself, the crashes may be its own, and do not count.
   */
  #watchForOtherCrashes(fault: Fault): () => boolean {
    const { ledger } = this.#options;
    const upheavalsBefore = ledger.upheavals();
    return () => fault.effect?.stops !== true && ledger.upheavals() > upheavalsBefore;
  }

  /** Whether the fault's healing is not due yet. A fault without a planned end lasts until someone heals it. */
  #isBeforeEnd({ start = 0, end = Infinity, trigger }: PlannedFault, record: FaultRecord): boolean {
    const { time, pace } = this.#options;
    // A fault with a trigger keeps its length, whenever it begins.
    const endNs = trigger === undefined ? end * NANOS_PER_MS : record.start + (end - start) * NANOS_PER_MS;
    return time.now() < (pace?.toLatestNs(endNs) ?? endNs);
  }

  async #confirmInBackground(
    id: number,
    logged: LoggedFault,
    probing: Promise<Confirmation>,
    hadOtherCrashes: () => boolean,
  ): Promise<void> {
    const { family } = logged.record;
    const running = { hadOtherOperations: false };
    this.#runningProbes.set(id, running);
    this.#probingFamilies = [...this.#probingFamilies, family];
    try {
      const probe = await probing;
      logged.addFirstProbe(probe, { ...running, hadOtherCrashes: hadOtherCrashes() });
    } catch (error) {
      this.#failures.push(`start-${family} failed: ${messageOf(error)}`);
    }
    this.#runningProbes.delete(id);
    this.#probingFamilies = this.#probingFamilies.filter((name) => name !== family);
    this.#onProbeEnded?.();
  }

  /** The nemesis is acting on the fault with this id, which excuses a failure of any other fault's running probe. */
  #disturbOtherProbes(id: number): void {
    for (const [probedId, running] of this.#runningProbes)
      if (probedId !== id) running.hadOtherOperations = true;
  }

  /** Heals the fault, and confirms its end. A fault that is still unconfirmed first gets a last chance to show. */
  async #stop(id: number): Promise<NemesisOutcome> {
    const { time, onHealing } = this.#options;
    const active = this.#active.get(id);
    if (active === undefined) return { value: 'nothing to heal' };
    const { fault, logged } = active;
    active.isOverdue = this.#active.size > 1 && fault.needsCalm?.() === true;
    if (active.isOverdue) return { value: `${fault.description}: ends after the other faults` };

    if (!logged.record.confirmed) await (isArmed(fault) ? concludeArmed(active) : probeAgain(active));
    const begunNs = time.now();
    onHealing?.(logged.record);
    const probe = await healWithRetry(fault);
    this.#active.delete(id);
    logged.markHealed(probe, { begunNs, endedNs: time.now() });
    return { value: describeHealing(active, probe) };
  }

  /**
   * Adds the unsynced bytes that nodes have lost to the record of the responsible fault. Some faults kill in the
   * background, so a loss goes to the latest fault that can kill its node, or else to the node's latest fault.
   */
  #attributeLostBytes(faults: readonly ActiveFault[]): void {
    for (const lost of this.#options.ledger.cluster.takeLostBytes?.() ?? []) {
      const suspects = faults
        .filter(({ fault, logged }) => [...fault.nodes, ...logged.record.nodes].includes(lost.node))
        .map(({ logged }) => logged);
      const responsible = suspects.findLast(({ record }) => this.#killsNodes(record)) ?? suspects.at(-1);
      responsible?.addLostBytes(lost);
    }
  }

  #killsNodes({ family, kind }: Pick<FaultPlan, 'family' | 'kind'>): boolean {
    const abilities = requiredAbilities(this.#findRequirements(family), kind);
    return abilities.some((ability) => FATAL_ABILITIES.includes(ability));
  }

  /** The abilities that a family needs of the runtime. An unknown family needs none. */
  #findRequirements(familyName: string): Pick<FaultFamily, 'needs' | 'explicit'> {
    return this.#families.get(familyName) ?? { needs: [] };
  }
}

/** If a family cannot aim a fault, as when no node leads, it returns the reason in place of the fault. */
const isSkipReason = (aimResult: Fault | string): aimResult is string => typeof aimResult === 'string';

/** Only an armed fault has the method `conclude`, which tells afterwards what the fault has done. */
const isArmed = (fault: Fault): boolean => fault.conclude !== undefined;

const skip = (reason: string): NemesisOutcome => ({ value: SKIPPED + reason });

/** Records what an armed fault has done. Never rejects, because the fault must still be healed. */
async function concludeArmed({ fault, logged }: ActiveFault): Promise<void> {
  try {
    const conclusion = await fault.conclude?.();
    if (conclusion !== undefined) logged.addConclusion(conclusion);
  } catch (error) {
    logged.failConclusion(messageOf(error));
  }
}

/** Some faults take time to show, and a node that did not respond to the first probe may respond now. */
async function probeAgain({ fault, logged }: ActiveFault): Promise<void> {
  const probe = await fault.confirm().catch(() => undefined);
  if (probe?.confirmed === true) logged.confirmLate(probe.evidence);
}

function describeHealing({ fault, logged, backgroundProbe }: ActiveFault, probe: Confirmation): string {
  // If the history's entry for the start could not show the fault's confirmation, the entry for the end does.
  const wasConfirmedLater = isArmed(fault) || backgroundProbe !== undefined;
  const earlierEvidence = wasConfirmedLater ? `; before that, ${logged.record.evidence}` : '';
  const confirmation = describeConfirmation({ confirmed: probe.confirmed, evidence: probe.evidence });
  return `healed: ${fault.description} (${confirmation}${earlierEvidence})`;
}

function describeConfirmation({ confirmed, masked, evidence }: Confirmation): string {
  if (confirmed) return `confirmed: ${evidence}`;
  return `${masked === true ? 'masked' : 'NOT confirmed'}: ${evidence}`;
}
