/**
 * Counts how a history uses the values of an object that holds one value: which calls leave each value, which need
 * it, and until when. It works for models that describe their operations in this way (`Model.cell`). look-ahead.ts
 * draws the conclusions.
 */
import type { Json } from '../../../harness/base/json.ts';
import { getOrInsert } from '../../../harness/base/collections.ts';
import { guarded } from '../../models/guard.ts';
import type { CellAccess } from '../../models/model.ts';
import { type Calls, NEVER } from '../calls.ts';
import type { StateMachine } from '../state-machine.ts';

export const NO_VALUE = -1;
const NO_CLASS = -1;
const NOT_COMPUTED = -1;

/** The ids of the values that calls of one class need and leave. */
export interface Access {
  readonly needs: number;
  readonly leaves: number;
  /** How the history uses the value `leaves`. Undefined if the calls leave no value. */
  readonly leftUsage: Usage | undefined;
}

export interface Usage {
  readonly value: number;
  /** How often the value appears: by writes, and as the initial value. */
  writeCount: number;
  isNeededOrInitial: boolean;
  isNeededByCompleted: boolean;
  isNeededAbsent: boolean;
  /** Number of returns before the invocation of the last completed call that needs the value. */
  neededUntil: number;
  /** Number of completed calls that need the value and change it, and the class of one of them. */
  changerCount: number;
  changerClass: number;
  /** If so, it is not certain whether the value was changed, because that call may not have taken effect. */
  isNeededByCrashed: boolean;
  /**
   * Number of returns after which no new call needs the value, nor the value that it is changed to, and so on.
   * NEVER if the value is written several times, or if it is not certain which call changes it.
   */
  settledAt: number;
}

export class Uses {
  needsAbsence = false;
  readonly #calls: Calls;
  readonly #accesses: Access[] = [];
  readonly #usages = new Map<number, Usage>();

  private constructor(calls: Calls) {
    this.#calls = calls;
  }

  /**
   * Counts the uses by calls of these classes. Undefined if the model does not describe one of the classes.
   *
   * @param events see `eventsOf` in timeline.ts
   */
  static count(
    calls: Calls,
    machine: StateMachine,
    classes: Int32Array,
    events: Int32Array,
  ): Uses | undefined {
    const uses = new Uses(calls);
    if (machine.model.cell === undefined || !uses.#readAccesses(machine, classes)) return undefined;
    const initial = uses.#getOrCreateUsage(calls.values.idOf(machine.initialValue as Json));
    initial.writeCount++;
    initial.isNeededOrInitial = true;
    let position = 0;
    events.forEach((event) => {
      const isReturn = event < 0;
      if (isReturn) position++;
      else uses.#countCall(event, classes[event], position);
    });
    uses.#usages.forEach((usage) => uses.#computeSettledAt(usage));
    return uses;
  }

  access(operationClass: number): Access {
    return this.#accesses[operationClass];
  }

  #getOrCreateUsage(value: number): Usage {
    return getOrInsert(this.#usages, value, () => ({
      value,
      writeCount: 0,
      isNeededOrInitial: false,
      isNeededByCompleted: false,
      isNeededAbsent: false,
      neededUntil: 0,
      changerCount: 0,
      changerClass: NO_CLASS,
      isNeededByCrashed: false,
      settledAt: NOT_COMPUTED,
    }));
  }

  /** The usage of a value. Undefined if the value does not occur in the history. */
  findUsage(value: Json): Usage | undefined {
    const { values } = this.#calls;
    // `idOf` would add values that exist only in the search to the history's table of values.
    return values.has(value) ? this.#usages.get(values.idOf(value)) : undefined;
  }

  /** Reads the model's description of every class. False if one is missing. */
  #readAccesses(machine: StateMachine, classes: Int32Array): boolean {
    for (let call = 0; call < classes.length; call++) {
      const operationClass = classes[call];
      if (operationClass in this.#accesses) continue;
      const operation = this.#calls.operation(call);
      const access = guarded(machine.model, 'cell', operation, () => machine.model.cell?.(operation));
      if (access === undefined) return false;
      this.#accesses[operationClass] = this.#toAccess(access);
    }
    return true;
  }

  #toAccess({ needs, lacks, leaves }: CellAccess): Access {
    const idOf = (value: Json | undefined): number =>
      value === undefined ? NO_VALUE : this.#calls.values.idOf(value);
    if (lacks !== undefined) {
      this.#getOrCreateUsage(idOf(lacks)).isNeededAbsent = true;
      this.needsAbsence = true;
    }
    return {
      needs: idOf(needs),
      leaves: idOf(leaves),
      leftUsage: leaves === undefined ? undefined : this.#getOrCreateUsage(idOf(leaves)),
    };
  }

  #countCall(call: number, operationClass: number, position: number): void {
    const { needs, leaves, leftUsage } = this.access(operationClass);
    if (leftUsage !== undefined) leftUsage.writeCount++;
    if (needs === NO_VALUE) return;
    const usage = this.#getOrCreateUsage(needs);
    usage.isNeededOrInitial = true;
    if (this.#calls.hasCrashed(call)) {
      usage.isNeededByCrashed = true;
      return;
    }
    usage.isNeededByCompleted = true;
    usage.neededUntil = position;
    if (leaves === NO_VALUE || leaves === needs) return;
    usage.changerCount++;
    usage.changerClass = operationClass;
  }

  /** Also covers every value that this one is changed to. */
  #computeSettledAt(usage: Usage): void {
    const chain: Usage[] = [];
    let next: Usage | undefined = usage;
    while (next?.settledAt === NOT_COMPUTED) {
      // Marks the value as visited. NEVER stays if the chain of changes leads back to this value.
      next.settledAt = NEVER;
      chain.push(next);
      next = next.changerCount === 1 ? this.access(next.changerClass).leftUsage : undefined;
    }
    // Walk the chain backwards: a value is settled once it and all its successors are.
    let settledAt = next?.settledAt ?? 0;
    for (let each = chain.pop(); each !== undefined; each = chain.pop()) {
      settledAt = Math.max(settledAt, lastNeededAt(each));
      each.settledAt = settledAt;
    }
  }
}

/** The position from which no new call needs the value itself. */
function lastNeededAt({
  isNeededOrInitial,
  writeCount,
  isNeededByCrashed,
  changerCount,
  neededUntil,
}: Usage): number {
  if (!isNeededOrInitial) return 0;
  return writeCount === 1 && !isNeededByCrashed && changerCount <= 1 ? neededUntil : NEVER;
}
