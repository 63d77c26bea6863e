/**
 * Explains why a history has no order: the shortest failing prefix, a few calls that are impossible together, and
 * the longest order with the calls that cannot follow it.
 *
 * An explanation costs about as much as the verdict. The cost is counted in steps (trials.ts) and not in time, so
 * the explanation is the same on every machine. When the steps run out, the prefix may not be the shortest and the core
 * may not be minimal, and the evidence says so.
 */
import type { Calls } from '../calls.ts';
import type { Decider } from '../decide.ts';
import { diagnose, type Diagnosis } from './diagnose.ts';
import { type FailingPrefix, prefixUpTo, shortestFailingPrefix } from './failing-prefix.ts';
import { extendOrder, longestOrder, type LongestOrder } from './longest-order.ts';
import { type Core, Minimizer } from './minimize.ts';
import type { Algorithm, Search, SearchLimits } from '../search.ts';
import { type Found, Trials } from './trials.ts';

/** Evidence on one part, as plain data. Calls are named by their positions in the part. */
export interface Explanation extends Core, LongestOrder {
  /** Why the core is impossible, as a sentence without its full stop. Empty if no monitor gave a reason. */
  readonly reason: string;
  /** If invalid: the call whose return ends the failing prefix, and whether no shorter prefix fails. */
  readonly failedAt: number | undefined;
  readonly failedAtIsExact: boolean;
  readonly diagnosis?: Diagnosis;
}

export const NOTHING_EXPLAINED: Explanation = {
  order: [],
  state: '',
  stuck: [],
  core: [],
  coreIsMinimal: false,
  reason: '',
  failedAt: undefined,
  failedAtIsExact: false,
};

/**
 * Fractions of the step budget: for the failing prefix, for the core (which also gets what the prefix left over), and
 * for the longest order.
 */
const PREFIX_SHARE = 0.5;
const CORE_SHARE = 0.4;
const ORDER_SHARE = 0.1;

export class Explainer {
  readonly #calls: Calls;
  readonly #decider: Decider;
  readonly #limits: Required<SearchLimits>;

  constructor(calls: Calls, decider: Decider, limits: Required<SearchLimits>) {
    this.#calls = calls;
    this.#decider = decider;
    this.#limits = limits;
  }

  /** Explains that there is no order. The evidence does not depend on the algorithm that found this out. */
  failure(found: Found, algorithm: Algorithm): Explanation {
    const { steps } = this.#limits;
    const prefixTrials = this.#trials(this.#calls, PREFIX_SHARE * steps);
    // The result of another search is replaced by that of `auto`, so that all algorithms give the same evidence.
    const isFromAuto = algorithm === 'auto' || found.kind === 'monitor';
    const whole = isFromAuto ? found : (prefixTrials.decide(this.#calls) ?? found);
    const prefix = shortestFailingPrefix(this.#calls, whole, (calls, verdictOnly) =>
      prefixTrials.decide(calls, verdictOnly),
    );
    const selections = this.#trials(
      this.#prefixUpTo(prefix.last),
      prefixTrials.stepsLeft + CORE_SHARE * steps,
    );
    const minimized = this.#findCore(prefix, selections);
    const isLastCallInvolved =
      prefix.isExact || prefix.contradictions.some(({ conflict }) => conflict.includes(prefix.last));
    if (!isLastCallInvolved && minimized.core.length === 0) {
      // The call that ends the prefix may be unrelated to the failure. All that is known is how far the search got.
      const reached =
        whole.kind === 'search'
          ? extendOrder(this.#calls, this.#decider.machine, whole.search.longest())
          : {};
      return { ...NOTHING_EXPLAINED, ...reached, failedAt: prefix.last };
    }
    const longest = longestOrder(this.#calls, this.#decider, prefix, {
      ...this.#limits,
      steps: ORDER_SHARE * steps,
    });
    const { returned } = this.#calls.columns;
    // If the prefix is not the shortest, the core may end before it.
    const culprit =
      minimized.core
        .filter((call) => !this.#calls.hasCrashed(call))
        .sort((a, b) => returned[a] - returned[b])
        .at(-1) ?? prefix.last;
    // An order that the step budget cut short tells us nothing about the state that the culprit met.
    const order = longest.stuck.some(({ call }) => call === culprit) ? longest.order : undefined;
    return {
      ...longest,
      diagnosis: diagnose(this.#calls, this.#decider.machine, { culprit, ...minimized, order }),
      ...minimized,
      failedAt: prefix.last,
      failedAtIsExact: prefix.isExact,
    };
  }

  /** Reports how far a search got before a limit ended it. */
  partialProgress(search: Search): Explanation {
    return {
      ...NOTHING_EXPLAINED,
      ...extendOrder(this.#calls, this.#decider.machine, search.longest()),
      stuck: [],
    };
  }

  #trials(calls: Calls, steps: number): Trials {
    return new Trials(calls, this.#decider, { ...this.#limits, steps });
  }

  #prefixUpTo(last: number): Calls {
    const prefix = prefixUpTo(this.#calls, last);
    this.#decider.machine.shareClasses(this.#calls, prefix, (call) => call);
    return prefix;
  }

  #findCore(prefix: FailingPrefix, selections: Trials): Core & Pick<Explanation, 'reason'> {
    const { last, isExact, contradictions } = prefix;
    // The shortest failing prefix has an order without the call whose return ends it. So the core needs that call.
    const needed = isExact ? last : undefined;
    const minimizer = new Minimizer(selections.calls, this.#decider.machine, selections, needed);
    // The first contradiction comes from the longest prefix, with the most answers, and is the easiest to understand.
    for (const { conflict, reason } of contradictions) {
      if (needed !== undefined && !conflict.includes(needed)) continue;
      const core = minimizer.minimizeConflict(conflict);
      if (core !== undefined) return { ...core, reason };
    }
    return { ...minimizer.minimize(), reason: '' };
  }
}
