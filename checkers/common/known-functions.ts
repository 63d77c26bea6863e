/**
 * A workload checker knows the functions of its workload, and leaves out operations with other functions. Such an
 * operation may have changed the object, or may be a read under another name. So it makes the verdict `unknown`, unless
 * it failed or its function was declared harmless.
 */
import type { CheckContext, Checker, LeftOut, Verdict } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import type { Call } from '../../harness/history/operation.ts';
import { formatList } from '../../harness/base/words.ts';
import { markRefusals } from './refusals.ts';
import { compareResponses } from './responses.ts';
import { leftOutOf, pairAllCalls } from './calls.ts';

export interface WorkloadChecker extends Checker {
  /**
   * Returns a copy of the checker that skips the operations with these names. They must not change the data.
   *
   * @example checkers: [setFull().ignoring('ping', 'compact')]
   */
  ignoring(...functions: readonly string[]): WorkloadChecker;
}

export interface Rules extends Pick<Checker, 'name' | 'prefixClosed'> {
  /** The functions that the checker knows. Absent if it recognises operations by their values. */
  readonly functions?: readonly string[];
  /** Functions that the checker leaves out, and that do not change the object. */
  readonly harmless?: readonly string[];
  /**
   * Judges the calls of known functions, which come in order of invocation. It fills in `examined`. It does not call
   * `weighed`, which makes a verdict with too little evidence `unknown`: the caller does that.
   */
  readonly judge: (calls: readonly Call[], context: CheckContext) => Verdict;
}

/** Makes a checker from these rules. Its `check` calls `weighed` itself, because users also call `check` directly. */
export function workloadChecker(rules: Rules): WorkloadChecker {
  const { functions, harmless = [], judge, ...rest } = rules;
  const isKnown = (f: string): boolean => !harmless.includes(f) && (functions?.includes(f) ?? true);
  return {
    ...rest,
    ignoring: (...more) => workloadChecker({ ...rules, harmless: [...harmless, ...more] }),
    check(given, context) {
      const history = markRefusals(given);
      const { known = [], others = [] } = Object.groupBy(pairAllCalls(history), ({ invoke: { f } }) =>
        isKnown(f) ? 'known' : 'others',
      );
      const leftOut = leftOutOf(others, ({ invoke }) => !harmless.includes(invoke.f));
      const judged = others.length === 0 ? history : history.filter(({ f }) => isKnown(f));
      return requireEvidence(
        without(compareResponses(judge(known, context), judged), leftOut, functions ?? []),
      );
    },
  };
}

/** Adds the functions that were left out to the verdict's `examined`. */
function without(verdict: Verdict, leftOut: readonly LeftOut[], known: readonly string[]): Verdict {
  const { examined } = verdict;
  if (examined === undefined || leftOut.length === 0) return verdict;
  const all = { ...examined, leftOut: [...leftOut, ...(examined.leftOut ?? [])] };
  const f = leftOut.find(({ matters }) => matters)?.f;
  if (f === undefined) return { ...verdict, examined: all };
  const remedy =
    `This checker supports ${formatList(known)}. If ${f} is one of these, rename it (--rename ${f}=<name> in ` +
    `splitbrain check). If it changes nothing, skip it with --ignore ${f}, or with .ignoring('${f}') on the checker.`;
  // The verdict may be `unknown` only because operations were left out. Reset it, so that `weighed` names that reason.
  return { ...verdict, valid: verdict.valid !== false, examined: { ...all, remedy } };
}
