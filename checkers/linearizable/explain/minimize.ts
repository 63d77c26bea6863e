/**
 * Finds the core of a failure: a few calls that are impossible together.
 *
 * Leaving a call out does not mean that it never happened. It means that the call may have taken effect, with any
 * answer, or not. Otherwise every read would be impossible once its write is left out, which explains nothing. So
 * the calls of a core are impossible whatever other calls took effect next to them. And calls that are possible
 * stay possible when more are left out, so a core is minimal once no single call can be left out of it.
 *
 * The search starts at the end of the history, with the calls that returned last, and leaves out earlier calls
 * first. So the calls of a core are close together in time.
 */
import type { Calls } from '../calls.ts';
import { Clusters } from './clusters.ts';
import type { StateMachine } from '../state-machine.ts';

/** The search first tries this many of the last calls. While they have an order, it tries WINDOW_GROWTH times more. */
const FIRST_WINDOW = 16;
const WINDOW_GROWTH = 8;
/** With at most this many candidates, the search first pairs each one with the call that the core is known to need. */
const PAIRED_MAX = 16;

export interface Selections {
  /** Whether the `required` calls have an order, with any of the `optional` ones between them. Undefined if unknown. */
  isPossible(required: readonly number[], optional: readonly number[]): boolean | undefined;
  /** A subset of the optional calls that can still reach every state that all of them can reach at this position. */
  essential(optional: readonly number[], position: number): readonly number[];
}

/** Calls that have no order by themselves, in order of invocation. */
export interface Core {
  readonly core: readonly number[];
  /** Whether it is proved that no call can be left out. */
  readonly coreIsMinimal: boolean;
}

/** Calls that may be in the core, and other calls on the same values, which may have taken effect next to them. */
interface Candidates {
  readonly calls: readonly number[];
  readonly others: readonly number[];
}

export class Minimizer {
  readonly #calls: Calls;
  readonly #machine: StateMachine;
  readonly #selections: Selections;
  readonly #needed: number | undefined;
  /** The calls that are not pure. */
  readonly #updates: readonly number[];

  /** @param needed a call that certainly cannot be left out, if one is known */
  constructor(calls: Calls, machine: StateMachine, selections: Selections, needed?: number) {
    this.#calls = calls;
    this.#machine = machine;
    this.#selections = selections;
    this.#needed = needed;
    const classes = machine.classesOf(calls);
    this.#updates = Array.from(classes.keys()).filter((call) => !machine.isPure(classes[call]));
  }

  /** The core of all calls. Empty if no smaller set of calls is known to fail. */
  minimize(): Core {
    const { returned } = this.#calls.columns;
    const completed = this.#keepCompleted(Array.from(returned.keys()));
    const lastFirst = completed.toSorted((a, b) => returned[b] - returned[a]);
    for (let size = FIRST_WINDOW; size < completed.length; size *= WINDOW_GROWTH) {
      const window = this.#toCandidates(lastFirst.slice(0, size).sort((a, b) => a - b));
      if (this.#isPossible(window.calls, window) === false) return this.#findCoreIn(window);
    }
    const { core, coreIsMinimal } = this.#findCoreIn(this.#toCandidates(completed));
    const isInformative = coreIsMinimal || core.length < completed.length;
    return { core: isInformative ? core : [], coreIsMinimal };
  }

  /** The core within a monitor's conflict. Undefined unless its completed calls are proved to fail by themselves. */
  minimizeConflict(conflict: readonly number[]): Core | undefined {
    // The monitor may have checked a longer history than these calls.
    const known = conflict.filter((call) => call < this.#calls.length);
    const calls = this.#keepCompleted(known);
    // First prove the conflict with only its own calls. That is cheap, and often shows that it is minimal too.
    const alone = { calls, others: known.filter((call) => this.#calls.hasCrashed(call)) };
    if (this.#isPossible(calls, alone) !== false) return undefined;
    if (calls.every((call) => this.#selections.isPossible(without(calls, call), alone.others) === true)) {
      return { core: calls, coreIsMinimal: true };
    }
    const candidates = this.#toCandidates(calls);
    const isPossible = this.#isPossible(calls, candidates);
    // If the other calls can give the conflict an order, they can do so for each subset too. So it cannot shrink.
    return isPossible === false
      ? this.#findCoreIn(candidates)
      : { core: calls, coreIsMinimal: isPossible === true };
  }

  /** The core within failing candidates: a pair if a pair suffices. */
  #findCoreIn(candidates: Candidates): Core {
    const { calls } = candidates;
    const needed = this.#needed;
    if (needed === undefined || calls.length > PAIRED_MAX) return this.#removeUnneeded(candidates);
    if (this.#isPossible([needed], candidates) === false) return { core: [needed], coreIsMinimal: true };
    const pairs = without(calls, needed).map((call) => [call, needed].sort((a, b) => a - b));
    const pair = pairs.findLast((each) => this.#isPossible(each, candidates) === false);
    return pair === undefined ? this.#removeUnneeded(candidates) : { core: pair, coreIsMinimal: true };
  }

  /** Leaves out as many candidates as possible: first halves, then quarters, finally single calls. */
  #removeUnneeded(candidates: Candidates): Core {
    let core = candidates.calls;
    for (let size = core.length >> 1; size >= 1; size >>= 1) {
      for (let start = 0; start < core.length && size < core.length;) {
        const fewer = [...core.slice(0, start), ...core.slice(start + size)];
        const isPossible = this.#isPossible(fewer, candidates);
        if (isPossible === undefined) return { core, coreIsMinimal: false };
        if (isPossible) start += size;
        else core = fewer;
      }
    }
    return { core, coreIsMinimal: true };
  }

  /** Whether the required calls have an order if every other call of the candidates may take effect or not. */
  #isPossible(required: readonly number[], { calls, others }: Candidates): boolean | undefined {
    const requiredSet = new Set(required);
    // Every failing selection contains this call, so no search is needed without it.
    if (this.#needed !== undefined && !requiredSet.has(this.#needed)) return true;
    const leftOut = calls.filter((call) => !requiredSet.has(call));
    return this.#selections.isPossible(required, [...others, ...leftOut]);
  }

  /** The calls as candidates, with the other calls on the same values that can affect the state that they meet. */
  #toCandidates(calls: readonly number[]): Candidates {
    const candidateSet = new Set(calls);
    const clusters = new Clusters(this.#calls, this.#machine, [...new Set([...this.#updates, ...calls])]);
    const wanted = new Set(calls.map((call) => clusters.of(call)));
    const others = this.#updates.filter(
      (call) => !candidateSet.has(call) && (wanted.has(clusters.of(call)) || clusters.concernsNoValue(call)),
    );
    const begun = this.#calls.columns.invoked[calls[0]];
    return { calls, others: this.#selections.essential(others, begun) };
  }

  /** The calls that returned. A core never needs a crashed call. */
  #keepCompleted(calls: readonly number[]): readonly number[] {
    return calls.filter((call) => !this.#calls.hasCrashed(call));
  }
}

function without(calls: readonly number[], call: number): readonly number[] {
  return calls.filter((other) => other !== call);
}
