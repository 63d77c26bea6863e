/**
 * Adapts a workload to the commit protocols. After the faults, clients first wait until all nodes know the outcome of
 * all transactions. Each run is also checked for atomic commitment.
 */
import { atomicCommitment } from '../../checkers/commit/atomic-commitment.ts';
import type { WorkloadChecker } from '../../checkers/common/known-functions.ts';
import { op, sequence } from '../../harness/generator/index.ts';
import type { Checker } from '../../harness/history/checker.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { attempts } from './contention.ts';

/** Tells the checker to skip `in-doubt`, a query that changes nothing. Some checkers refuse unknown functions. */
function ignoringInDoubt(checker: Checker & Partial<WorkloadChecker>): Checker {
  return checker.ignoring?.('in-doubt') ?? checker;
}

export function untilDecided(workload: Workload): Workload {
  return {
    ...workload,
    operations: {
      ...workload.operations,
      'in-doubt':
        'checks that every node knows the outcome of every transaction; ' +
        'otherwise fails with the node and the transaction',
    },
    finalGenerator: (options) => {
      const final = workload.finalGenerator?.(options);
      return sequence(attempts(op('in-doubt')), ...(final === undefined ? [] : [final]));
    },
    // This checker comes first, because it names the transaction that went wrong.
    checkers: [atomicCommitment, ...workload.checkers.map(ignoringInDoubt)],
  };
}
