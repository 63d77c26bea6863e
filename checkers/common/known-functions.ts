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
  /** Judges the calls of known functions, in order of invocation. It sets `examined`; the caller enforces it. */
  readonly judge: (calls: readonly Call[], context: CheckContext) => Verdict;
}

/** Its `check` calls `requireEvidence` itself, because users also call `check` directly, outside a run. */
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
      const verdict = compareResponses(judge(known, context), judged);
      return requireEvidence(withLeftOut(verdict, leftOut, functions ?? []));
    },
  };
}

function withLeftOut(verdict: Verdict, leftOut: readonly LeftOut[], known: readonly string[]): Verdict {
  if (verdict.examined === undefined || leftOut.length === 0) return verdict;
  const examined = { ...verdict.examined, leftOut: [...leftOut, ...(verdict.examined.leftOut ?? [])] };
  const f = leftOut.find(({ matters }) => matters)?.f;
  if (f === undefined) return { ...verdict, examined };
  const remedy =
    `This checker supports ${formatList(known)}. If ${f} is one of these, rename it (--rename ${f}=<name> in ` +
    `splitbrain check). If it changes nothing, skip it with --ignore ${f}, or with .ignoring('${f}') on the checker.`;
  // `requireEvidence` turns this pass into `unknown`, and names the left-out function as the reason.
  return { ...verdict, valid: verdict.valid !== false, examined: { ...examined, remedy } };
}
