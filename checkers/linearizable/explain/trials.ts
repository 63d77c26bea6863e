/**
 * Makes the decisions that an explanation needs: does a prefix of the history fail, or a selection of its calls?
 * All decisions share one budget of steps, not of milliseconds, so that a history has the same explanation however
 * busy the machine is.
 */
import { canonical } from '../../../harness/base/json.ts';
import { guarded } from '../../models/guard.ts';
import type { Calls } from '../calls.ts';
import { type Decider, FOR_OPTIONAL, type MonitorFound, type SearchFound } from '../decide.ts';
import { BreadthFirst } from '../frontier/breadth-first.ts';
import type { Selections } from './minimize.ts';
import type { SearchLimits } from '../search.ts';

export type Found = MonitorFound | SearchFound;

/** The cost in steps of preparing one call for a search or a monitor. */
const STEPS_A_CALL = 4;
/** Fraction of the remaining steps that one decision may take, so that a hard one leaves enough for easy ones. */
const SHARE = 0.5;
/** The same for a prefix. The first one that is tried usually settles the question. */
const PREFIX_SHARE = 0.75;
/** With fewer optional calls than this, finding the essential ones is not worth the cost. */
const FEW = 100;

export function priceOf(calls: Calls, found: Found): number {
  return STEPS_A_CALL * calls.length + (found.kind === 'search' ? found.steps : 0);
}

/** Whether the calls have no order. Undefined if that is unknown. */
export function isFailure(found: Found): boolean | undefined {
  if (found.kind === 'monitor') return !found.verdict.valid;
  if (found.decision === 'linearizable') return false;
  return found.decision === 'not-linearizable' ? true : undefined;
}

/** Decides prefixes and selections of some calls until the steps run out. */
export class Trials implements Selections {
  readonly calls: Calls;
  readonly #decider: Decider;
  readonly #limits: SearchLimits;
  stepsLeft: number;

  constructor(calls: Calls, decider: Decider, limits: Required<SearchLimits>) {
    this.calls = calls;
    this.#decider = decider;
    this.#limits = limits;
    this.stepsLeft = limits.steps;
  }

  /** Decides a prefix of the calls. Undefined if the steps do not suffice. */
  decide(prefix: Calls, verdictOnly = false): Found | undefined {
    this.#decider.machine.share(this.calls, prefix, (call) => call);
    const steps = this.stepsLeft - STEPS_A_CALL * prefix.length;
    if (steps < 0) return undefined;
    const how = { algorithm: 'auto', without: new Set<never>(), verdictOnly } as const;
    const found = this.#decider.decide(prefix, { ...this.#limits, ...how, steps: PREFIX_SHARE * steps });
    if (found.kind === 'none') return undefined;
    this.stepsLeft -= priceOf(prefix, found);
    return isFailure(found) === undefined ? undefined : found;
  }

  /** Returns all optional calls if the steps do not suffice. */
  essential(optional: readonly number[], position: number): readonly number[] {
    const { invoked, returned } = this.calls.columns;
    const past = optional.filter((call) => invoked[call] < position);
    const steps = SHARE * this.stepsLeft - STEPS_A_CALL * past.length;
    if (past.length < FEW || steps < 0) return optional;
    const { machine } = this.#decider;
    const writes = this.#coveringWrites(past.filter((call) => returned[call] < position));
    if (writes !== undefined)
      return optional.filter((call) => writes.has(call) || returned[call] >= position);
    const selection = this.calls.pickBeside(past, new Set()).before(position);
    machine.share(this.calls, selection, (place) => past[place]);
    const search = new BreadthFirst(selection, machine, { relaxed: false, without: FOR_OPTIONAL });
    const begun = machine.stepsTaken;
    const { remainingMs, memoryBytes } = this.#limits;
    const decision = search.advance(
      () => machine.stepsTaken - begun > steps || search.bytes > memoryBytes || remainingMs() < 0,
    );
    this.stepsLeft -= STEPS_A_CALL * past.length + machine.stepsTaken - begun;
    if (decision === undefined) return optional;
    const effective = new Set([...search.effective()].map((place) => past[place]));
    return optional.filter((call) => effective.has(call) || returned[call] >= position);
  }

  /**
   * A blind write of each value among these optional calls. If no other value can be left, the writes reach
   * every state that all the calls reach, and no search is needed. Undefined otherwise.
   */
  #coveringWrites(optional: readonly number[]): ReadonlySet<number> | undefined {
    const { machine } = this.#decider;
    const { model } = machine;
    const classes = machine.classesOf(this.calls);
    const writes = new Map<string, number>();
    const left: string[] = [];
    for (const [operationClass, call] of new Map(optional.map((each) => [classes[each], each]))) {
      const operation = { ...this.calls.operation(call), result: undefined };
      const access = guarded(model, 'cell', operation, () => model.cell?.(operation));
      if (access === undefined) return undefined;
      if (access.leaves === undefined) continue;
      if (machine.isBlind(operationClass)) writes.set(canonical(access.leaves), call);
      else left.push(canonical(access.leaves));
    }
    return left.every((value) => writes.has(value)) ? new Set(writes.values()) : undefined;
  }

  /** Undefined if the steps do not suffice. */
  isPossible(required: readonly number[], optional: readonly number[]): boolean | undefined {
    const picked = [...required, ...optional].sort((a, b) => a - b);
    const steps = SHARE * this.stepsLeft - STEPS_A_CALL * picked.length;
    if (steps < 0) return undefined;
    const selection = this.calls.pickBeside(picked, new Set(required));
    this.#decider.machine.share(this.calls, selection, (place) => picked[place]);
    const found = this.#decider.search(selection, { ...this.#limits, steps });
    this.stepsLeft -= priceOf(selection, found);
    const fails = isFailure(found);
    return fails === undefined ? undefined : !fails;
  }
}
