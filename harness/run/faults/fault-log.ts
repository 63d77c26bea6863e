/**
 * Keeps the record of each fault that the nemesis injects, for the verdict and the reports. A record is created before
 * the injection, and each later event is one method of `LoggedFault`. After its probe, a fault has one of three states:
 *
 * - *Confirmed*: a probe has seen the effect.
 * - *Masked*: no node could notice the fault, as with a cut between two dead nodes, or between nodes that never
 *   talk. Such a fault meets no requirement, and is otherwise ignored.
 * - Neither: the fault should have shown, but did not. That makes the verdict `unknown`.
 */
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Miss } from '../../cluster/cluster.ts';
import type { Confirmation, Fault, FaultPlan } from '../../cluster/fault.ts';
import { PROGRESS } from '../../history/progress.ts';
import type { FaultRecord, Hold } from '../../store/results.ts';
import type { GivenFault } from '../script/schedule.ts';

type MutableRecord = { -readonly [Field in keyof FaultRecord]: FaultRecord[Field] };
type LostBytes = NonNullable<FaultRecord['lostBytes']>[number];
type NewRecord = Omit<FaultRecord, 'confirmed' | 'evidence' | 'healed' | 'healEvidence'>;
type ChangeListener = (index: number, record: FaultRecord) => void;

interface Interference {
  /** Whether another fault has taken a node down or brought it back. */
  readonly hadOtherCrashes: boolean;
  /** Whether the nemesis has injected or healed another fault. */
  readonly hadOtherOperations: boolean;
}

export class FaultLog {
  readonly #faults: LoggedFault[] = [];
  readonly #records: FaultRecord[] = [];
  readonly #onChanged: ChangeListener | undefined;

  constructor(onChanged: ChangeListener | undefined) {
    this.#onChanged = onChanged;
  }

  get faults(): readonly LoggedFault[] {
    return this.#faults;
  }

  /** The records in the order of the injections. The list and its records change as the run goes on. */
  get records(): readonly FaultRecord[] {
    return this.#records;
  }

  /** @param plan the fault's plan, with the nodes that it really affects */
  add(fields: NewRecord, plan: FaultPlan): LoggedFault {
    const index = this.#faults.length;
    const logged = new LoggedFault(fields, plan, (record) => this.#onChanged?.(index, record));
    this.#faults.push(logged);
    this.#records.push(logged.record);
    return logged;
  }

  /** Returns a schedule that repeats these faults. The fault of the progress phase is in no schedule. */
  toSchedule(): GivenFault[] {
    const toMs = (ns: number): number => Math.round(ns / NANOS_PER_MS);
    return this.#faults
      .filter(({ plan }) => plan.family !== PROGRESS)
      .map(({ plan, record: { start, end } }) => ({
        ...plan,
        start: toMs(start),
        ...(end !== undefined && { end: toMs(end) }),
      }));
  }
}

/** The record of one fault. The methods stand in the order of the fault's life. */
export class LoggedFault {
  readonly plan: FaultPlan;
  readonly #record: MutableRecord;
  readonly #onChanged: (record: FaultRecord) => void;

  constructor(fields: NewRecord, plan: FaultPlan, onChanged: (record: FaultRecord) => void) {
    const unproven = {
      confirmed: false,
      evidence: 'not probed',
      healed: false,
      healEvidence: 'never healed',
    };
    this.#record = { ...fields, ...unproven };
    this.plan = plan;
    this.#onChanged = onChanged;
  }

  get record(): FaultRecord {
    return this.#record;
  }

  /** Tells the log's listener about the record. A method that omits this call leaves it to the next event. */
  publish(): void {
    this.#onChanged(this.#record);
  }

  markInjected(effectiveSinceNs: number): void {
    if (effectiveSinceNs > this.#record.start) this.#record.heldFrom = effectiveSinceNs;
  }

  /** An *armed* fault, such as a crash point, takes effect when the nodes choose. Until then, it counts as masked. */
  markArmed(): void {
    this.#record.masked = true;
    this.#record.evidence = 'it has not struck yet';
    this.publish();
  }

  /** Records the probe that follows the injection. If other faults may have made it fail, the fault is masked. */
  addFirstProbe(probe: Confirmation, { hadOtherCrashes, hadOtherOperations }: Interference): void {
    const record = this.#record;
    record.confirmed = probe.confirmed;
    record.evidence = probe.evidence;
    if (probe.masked === true) record.masked = true;
    else if (!probe.confirmed && (hadOtherCrashes || hadOtherOperations)) {
      record.masked = true;
      record.evidence += `, while another fault ${hadOtherCrashes ? 'crashed nodes' : 'began or ended'}`;
    }
    this.publish();
  }

  addHold(hold: Hold): void {
    this.#record.hold = hold;
    this.publish();
  }

  addLostBytes(lost: LostBytes): void {
    this.#record.lostBytes = [...(this.#record.lostBytes ?? []), lost];
    this.publish();
  }

  /** Records that the first probe has missed the effect, but a probe just before the healing has seen it. */
  confirmLate(evidence: string): void {
    const record = this.#record;
    delete record.masked;
    record.confirmed = true;
    record.evidence = `${evidence}, before it was healed; at first: ${record.evidence}`;
  }

  addConclusion(conclusion: Confirmation & Partial<Pick<Fault, 'nodes' | 'errors'>>): void {
    const { confirmed, masked, evidence, nodes = [], errors } = conclusion;
    const record = this.#record;
    if (masked !== true) delete record.masked;
    record.confirmed = confirmed;
    record.evidence = evidence;
    if (nodes.length > 0) record.nodes = nodes;
    if (errors !== undefined) record.errors = errors;
  }

  /** Records that nobody knows what an armed fault has done. The fault is then neither confirmed nor masked. */
  failConclusion(errorMessage: string): void {
    delete this.#record.masked;
    this.#record.evidence = errorMessage;
  }

  /** @param probe says whether the end of the effect was seen */
  markHealed(probe: Confirmation, healing: { readonly begunNs: number; readonly endedNs: number }): void {
    const record = this.#record;
    record.end = healing.endedNs;
    record.healed = probe.confirmed;
    record.healEvidence = probe.evidence;
    if (healing.begunNs < healing.endedNs) record.heldUntil = healing.begunNs;
    this.publish();
  }

  /** Call when the cluster is healthy. Confirms the end of a healed fault, even if no probe saw it at the time. */
  confirmEnd(): void {
    const record = this.#record;
    if (record.healed || record.end === undefined) return;
    record.healed = true;
    record.healEvidence += '; at the end of the test every node answered and every link carried';
    this.publish();
  }

  /** Takes the confirmation back. A fault that the system has bypassed is not masked, so the verdict is `unknown`. */
  withdraw({ why, isBypassed = false }: Miss): void {
    const record = this.#record;
    record.confirmed = false;
    if (!isBypassed) record.masked = true;
    record.evidence = why;
    this.publish();
  }
}
