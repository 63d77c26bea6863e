/**
 * Makes the decisions that an explanation needs: does a prefix of the history fail, or a selection of its calls?
 * All decisions share one budget of steps, not of milliseconds, so that a history has the same explanation however
 * busy the machine is.
 */
import { canonical } from '../../../harness/base/json.ts';
import { guarded } from '../../models/guard.ts';
import type { Calls } from '../calls.ts';
import { type Decider, UNSOUND_WITH_OPTIONAL_CALLS, type MonitorFound, type SearchFound } from '../decide.ts';
import { BreadthFirst } from '../frontier/breadth-first.ts';
import type { Selections } from './minimize.ts';
import type { SearchLimits } from '../search.ts';

export type Found = MonitorFound | SearchFound;

/** The cost in steps of preparing one call for a search or a monitor. */
const STEPS_PER_CALL = 4;
/** Fraction of the remaining steps that one decision may take, so that a hard one leaves enough for easy ones. */
const SELECTION_SHARE = 0.5;
/** The same for a prefix. The first one that is tried usually settles the question. */
const PREFIX_SHARE = 0.75;
/** With fewer optional calls than this, finding the essential ones is not worth the cost. */
const REDUCIBLE_CALLS_MIN = 100;

export function stepsSpent(calls: Calls, found: Found): number {
  return STEPS_PER_CALL * calls.length + (found.kind === 'search' ? found.steps : 0);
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
    this.#decider.machine.shareClasses(this.calls, prefix, (call) => call);
    const steps = this.stepsLeft - STEPS_PER_CALL * prefix.length;
    if (steps < 0) return undefined;
    const options = { algorithm: 'auto', without: new Set<never>(), verdictOnly } as const;
    const found = this.#decider.decide(prefix, { ...this.#limits, ...options, steps: PREFIX_SHARE * steps });
    if (found.kind === 'none') return undefined;
    this.stepsLeft -= stepsSpent(prefix, found);
    return isFailure(found) === undefined ? undefined : found;
  }

  /**
   * Of the optional calls that end before `position`, keeps only enough to reach every state that is possible there. A
   * breadth-first search finds one way to each such state. Returns all calls if the steps do not suffice.
   */
  essential(optional: readonly number[], position: number): readonly number[] {
    const { invoked, returned } = this.calls.columns;
    const past = optional.filter((call) => invoked[call] < position);
    const steps = SELECTION_SHARE * this.stepsLeft - STEPS_PER_CALL * past.length;
    if (past.length < REDUCIBLE_CALLS_MIN || steps < 0) return optional;
    const { machine } = this.#decider;
    const writes = this.#coveringWrites(past.filter((call) => returned[call] < position));
    if (writes !== undefined)
      return optional.filter((call) => writes.has(call) || returned[call] >= position);
    const selection = this.calls.pickWithOptional(past, new Set()).before(position);
    machine.shareClasses(this.calls, selection, (place) => past[place]);
    const search = new BreadthFirst(selection, machine, {
      relaxed: false,
      without: UNSOUND_WITH_OPTIONAL_CALLS,
    });
    const begun = machine.stepsTaken;
    const { remainingMs, memoryBytes } = this.#limits;
    const decision = search.advance(
      () => machine.stepsTaken - begun > steps || search.bytes > memoryBytes || remainingMs() < 0,
    );
    this.stepsLeft -= STEPS_PER_CALL * past.length + machine.stepsTaken - begun;
    if (decision === undefined) return optional;
    const effective = new Set([...search.effectiveCalls()].map((place) => past[place]));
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
    const conditionallyWritten: string[] = [];
    for (const [operationClass, call] of new Map(optional.map((each) => [classes[each], each]))) {
      const operation = { ...this.calls.operation(call), result: undefined };
      const access = guarded(model, 'cell', operation, () => model.cell?.(operation));
      if (access === undefined) return undefined;
      if (access.leaves === undefined) continue;
      if (machine.isBlind(operationClass)) writes.set(canonical(access.leaves), call);
      else conditionallyWritten.push(canonical(access.leaves));
    }
    return conditionallyWritten.every((value) => writes.has(value)) ? new Set(writes.values()) : undefined;
  }

  /** Undefined if the steps do not suffice. */
  isPossible(required: readonly number[], optional: readonly number[]): boolean | undefined {
    const picked = [...required, ...optional].sort((a, b) => a - b);
    const steps = SELECTION_SHARE * this.stepsLeft - STEPS_PER_CALL * picked.length;
    if (steps < 0) return undefined;
    const selection = this.calls.pickWithOptional(picked, new Set(required));
    this.#decider.machine.shareClasses(this.calls, selection, (place) => picked[place]);
    const found = this.#decider.search(selection, { ...this.#limits, steps });
    this.stepsLeft -= stepsSpent(selection, found);
    const fails = isFailure(found);
    return fails === undefined ? undefined : !fails;
  }
}
