/** Targets that never run: one with two kinds of variants, and one with fewer claims. */
import type { Checker } from '../../../../harness/history/checker.ts';
import { defineTarget } from '../../../../harness/run/target/define-target.ts';
import type { Target } from '../../../../harness/run/target/target.ts';
import type { Workload } from '../../../../harness/run/target/workload.ts';

function checker(name: string, follows = false): Checker {
  return {
    name,
    check: () => ({ valid: true, summary: '', problems: [] }),
    ...(follows ? { online: assertUnused } : {}),
  };
}

function workload(name: string, ...checkers: Checker[]): Workload {
  const progress = name === 'lists' ? {} : { progressGenerator: assertUnused };
  return { name, summary: '', operations: {}, generator: assertUnused, ...progress, checkers };
}

function assertUnused(): never {
  throw new Error('nothing here is run');
}

/**
 * Two of its three workloads are judged for lost writes. A checker that can follow a run finds `forgets`. Another
 * checker, which cannot, finds `dawdles`, and not with lists.
 */
export const store: Target = defineTarget({
  name: 'store',
  summary: '',
  nodeModule: 'file:///node.ts',
  nodes: 3,
  workloads: [
    workload('registers', checker('linearizable', true)),
    workload('locks', checker('exclusion')),
    workload('lists', checker('linearizable', true)),
  ],
  checkers: [checker('progress')],
  claims: [
    { property: 'linearizable', checker: 'linearizable', under: 'any' },
    { property: 'progress', checker: 'progress', under: { except: ['clock'] } },
  ],
  variants: {
    forgets: { nodeModule: 'file:///forgets.ts', mistake: 'It forgets.', caughtBy: 'linearizable' },
    dawdles: { nodeModule: 'file:///dawdles.ts', mistake: 'It dawdles.', caughtBy: 'progress' },
  },
});

/** Claims nothing under faults other than kills, and no progress. */
export const cautious: Target = defineTarget({
  name: 'cautious',
  summary: '',
  nodeModule: 'file:///node.ts',
  nodes: 1,
  workloads: [workload('registers')],
  claims: [{ property: 'no node fails', checker: 'log-patterns', under: ['kill'] }],
});
