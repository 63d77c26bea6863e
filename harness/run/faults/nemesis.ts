/**
 * The nemesis injects and heals faults, one at a time. Each fault goes through these phases, and fault-log.ts records
 * their results:
 *
 * 1. Aim: the family picks the nodes. A fault that cannot apply now is *skipped*, and gets no record.
 * 2. Inject: the family does the damage.
 * 3. Confirm: a probe checks that the fault has its effect. With `probesAside`, the probe runs in the background. An
 *    *armed* fault, such as a crash point, takes effect when the nodes choose, and is confirmed before it is healed.
 * 4. Heal: the family ends the fault, and a probe checks that the effect is gone.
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
import { messageOf } from '../../base/errors.ts';
import { PROGRESS } from '../../history/progress.ts';
import { SKIPPED } from '../../history/faults.ts';
import type { Time } from '../../base/time.ts';
import type { FaultRecord } from '../../store/results.ts';
import { FaultLog, type LoggedFault } from './fault-log.ts';
import { confirmWithRetry, healWithRetry } from './retries.ts';
import type { GivenFault } from '../script/schedule.ts';
import type { ScriptedFault } from '../script/script.ts';
import { describeTrigger } from '../script/triggers.ts';

/** The abilities of a runtime that end a node's process. A fault that needs any of them kills its nodes. */
const FATAL_ABILITIES = listAbilities('fatal');

export interface NemesisOutcome {
  readonly value: Json;
  readonly error?: Json;
}

export type NemesisFamily = Pick<FaultFamily, 'name' | 'aim'> &
  Partial<Pick<FaultFamily, 'needs' | 'explicit' | 'aimed' | 'withPeers'>>;

type PlannedFault = Pick<ScriptedFault, 'id' | 'plan' | 'trigger'>;
type KnownFamily = NemesisFamily & Pick<FaultFamily, 'needs'>;

interface ActiveFault {
  readonly fault: Fault;
  readonly logged: LoggedFault;
  /** Whether the caller is waiting to heal the fault, so that its probe must not be retried. */
  isEnding?: boolean;
  /** Resolves when the probe has ended, and never rejects. */
  probing?: Promise<void>;
  /** Whether the probe went on after the history's entry about the injection. */
  hadBackgroundProbe?: boolean;
  /** Whether the fault's end has come, but its healing must wait until no other fault is active (`Fault.needsCalm`). */
  isOverdue: boolean;
}

export interface NemesisOptions {
  readonly families: readonly NemesisFamily[];
  readonly ledger: FaultLedger;
  readonly time: Time;
  readonly abilities: Abilities;
  /** Returns the abilities that the cluster has turned out to lack. Faults that need them are skipped. */
  readonly lacks?: () => Cluster['lacks'];
  /** Whether the nemesis goes on with other faults while a probe confirms a fault; default: it waits. */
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
  readonly onRecordChanged?: (index: number, record: FaultRecord) => void;
}

export class Nemesis {
  readonly #families: ReadonlyMap<string, KnownFamily>;
  readonly #options: NemesisOptions;
  readonly #active = new Map<number, ActiveFault>();
  readonly #log: FaultLog;
  readonly #failures: string[] = [];
  /** The probes that are running in the background, by their fault's id. */
  readonly #runningProbes = new Map<number, { hadOtherOperations: boolean }>();

  constructor(options: NemesisOptions) {
    this.#families = new Map(options.families.map((family) => [family.name, { needs: [], ...family }]));
    this.#options = options;
    this.#log = new FaultLog(options.onRecordChanged);
  }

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

  get inForce(): string[] {
    return [...this.#active.values()].map(({ fault }) => fault.description);
  }

  /** Injects and confirms the fault. Calls `onInjected` when it takes effect, unless it is skipped. Never rejects. */
  start(planned: PlannedFault, onInjected?: (logged: LoggedFault) => void): Promise<NemesisOutcome> {
    return this.#perform(planned.id, `start-${planned.plan.family}`, () => this.#start(planned, onInjected));
  }

  /** Tells the fault's running probe to stop retrying, and waits for its result. Call before healing the fault. */
  async finishProbe(id: number): Promise<void> {
    const active = this.#active.get(id);
    if (active !== undefined) active.isEnding = true;
    await active?.probing;
  }

  async stop({ id, plan }: PlannedFault): Promise<NemesisOutcome> {
    await this.finishProbe(id);
    return this.#perform(id, `stop-${plan.family}`, async () => {
      const outcome = await this.#stop(id);
      // This may have been the last fault that an overdue fault was waiting for.
      for (const [otherId, { isOverdue }] of this.#active) if (isOverdue) await this.#stop(otherId);
      return outcome;
    });
  }

  /** Runs an injection or a healing, and turns an error into an outcome. */
  async #perform(id: number, f: string, act: () => Promise<NemesisOutcome>): Promise<NemesisOutcome> {
    this.#excuseOtherProbes(id);
    const activeBefore = [...this.#active.values()];
    this.#attributeLostBytes(activeBefore);
    try {
      return await act();
    } catch (error) {
      this.#failures.push(`${f} failed: ${messageOf(error)}`);
      return { value: null, error: messageOf(error) };
    } finally {
      this.#excuseOtherProbes(id);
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
      const lack = findLack(this.#findNeeds(family), kind, this.#options.lacks?.());
      if (lack !== undefined) logged.withdraw({ why: lack });
    }
  }

  /** Call at the end of the run. Withdraws the confirmation of each fault that has touched nothing of the system. */
  async withdrawMisses(): Promise<void> {
    const { cluster } = this.#options.ledger;
    for (const logged of this.#log.faults) {
      const { family, kind, nodes, confirmed, masked } = logged.record;
      if (masked === true || family === PROGRESS) continue;
      const abilities = requiredAbilities(this.#findNeeds(family), kind);
      const miss = await cluster
        .findMiss?.(abilities, nodes)
        .catch((error: unknown): Miss => ({ why: `what it met is unknown: ${messageOf(error)}` }));
      // An unconfirmed fault keeps its probe's evidence, unless the system was seen to get around the fault.
      if (miss !== undefined && (confirmed || miss.isBypassed === true)) logged.withdraw(miss);
    }
  }

  async #start(scheduled: PlannedFault, onInjected?: (logged: LoggedFault) => void): Promise<NemesisOutcome> {
    const { ledger, time, probesAside } = this.#options;

    // Aim.
    const family = this.#families.get(scheduled.plan.family);
    if (family === undefined) return skip(`there is no fault type ${scheduled.plan.family}`);
    const reasonNotToAim = this.#whyNotAim(scheduled.plan, family);
    if (reasonNotToAim !== undefined) return skip(reasonNotToAim);
    const fault = await family.aim(scheduled.plan, ledger);
    if (isSkipReason(fault)) return skip(fault);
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
    onInjected?.(logged);

    // Confirm.
    if (isArmed(fault)) {
      logged.markArmed();
      return { value: `${fault.description} (armed)` };
    }
    const probing = this.#confirm(scheduled.id, active, hadOtherCrashes);
    active.probing = probing;
    const mayGoOn = probesAside === true && family.name !== PROGRESS;
    // Most simulated probes end without any time passing. The race lets the entry of such a fault show the result.
    await (mayGoOn ? Promise.race([probing, time.sleep(0)]) : probing);
    active.hadBackgroundProbe = this.#runningProbes.has(scheduled.id);
    const status = active.hadBackgroundProbe ? 'injected' : describeConfirmation(logged.record);
    return { value: `${fault.description} (${status})` };
  }

  /** Returns a reason to skip the fault whichever nodes it would hit, or undefined if there is none. */
  #whyNotAim({ kind }: FaultPlan, family: KnownFamily): string | undefined {
    const { isSingleNode, lacks } = this.#options;
    if (isSingleNode?.() === true && needsPeers(family, kind)) return 'this fault needs at least two nodes';
    return findLack(family, kind, lacks?.());
  }

  /** Returns a reason to spare the nodes at which the fault is aimed, or undefined if there is none. */
  #whyNotInject(plan: FaultPlan, fault: Fault): string | undefined {
    if (!this.#killsNodes(plan)) return undefined;
    return this.#options.whyNotKill?.(fault.nodes, (earlier) => this.#killsNodes(earlier));
  }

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
    const logged = this.#log.add(fields, fault.named ?? plan);
    const active: ActiveFault = { fault, logged, isOverdue: false };
    this.#active.set(id, active);
    logged.publish();
    return active;
  }

  /**
   * Some faults crash nodes in the background, which can make a probe fail. Returns a function that tells whether that
   * has happened since this call. If the given fault stops nodes itself, the crashes may be its own, and do not count.
   */
  #watchForOtherCrashes(fault: Fault): () => boolean {
    const { ledger } = this.#options;
    const crashesBefore = ledger.upheavals();
    return () => fault.effect?.stops !== true && ledger.upheavals() > crashesBefore;
  }

  async #confirm(id: number, active: ActiveFault, hadOtherCrashes: () => boolean): Promise<void> {
    const running = { hadOtherOperations: false };
    this.#runningProbes.set(id, running);
    try {
      const probe = await confirmWithRetry(active.fault, () => active.isEnding !== true);
      active.logged.addFirstProbe(probe, { ...running, hadOtherCrashes: hadOtherCrashes() });
    } catch (error) {
      this.#failures.push(`start-${active.logged.record.family} failed: ${messageOf(error)}`);
    }
    this.#runningProbes.delete(id);
  }

  #excuseOtherProbes(id: number): void {
    for (const [probedId, running] of this.#runningProbes)
      if (probedId !== id) running.hadOtherOperations = true;
  }

  /** Heals the fault, and confirms its end. A fault that is still unconfirmed is probed once more before that. */
  async #stop(id: number): Promise<NemesisOutcome> {
    const { time } = this.#options;
    const active = this.#active.get(id);
    if (active === undefined) return { value: 'nothing to heal' };
    const { fault, logged } = active;
    active.isOverdue = this.#active.size > 1 && fault.needsCalm?.() === true;
    if (active.isOverdue) return { value: `${fault.description}: ends after the other faults` };

    if (!logged.record.confirmed) await (isArmed(fault) ? concludeArmed(active) : probeAgain(active));
    const begunNs = time.now();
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
    const abilities = requiredAbilities(this.#findNeeds(family), kind);
    return abilities.some((ability) => FATAL_ABILITIES.includes(ability));
  }

  #findNeeds(familyName: string): Pick<FaultFamily, 'needs' | 'explicit'> {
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

function describeHealing({ fault, logged, hadBackgroundProbe }: ActiveFault, probe: Confirmation): string {
  // If the history's entry for the start could not show the fault's confirmation, the entry for the end does.
  const wasConfirmedLater = isArmed(fault) || hadBackgroundProbe === true;
  const earlierEvidence = wasConfirmedLater ? `; before that, ${logged.record.evidence}` : '';
  // Only an injection can be masked, so the healing's `masked` is left out.
  const confirmation = describeConfirmation({ confirmed: probe.confirmed, evidence: probe.evidence });
  return `healed: ${fault.description} (${confirmation}${earlierEvidence})`;
}

function describeConfirmation({ confirmed, masked, evidence }: Confirmation): string {
  if (confirmed) return `confirmed: ${evidence}`;
  return `${masked === true ? 'masked' : 'NOT confirmed'}: ${evidence}`;
}
