/**
 * Wrong on purpose: the nodes are those of two-phase commit.
 *
 * They never disagree. But if the coordinator crashes when all have voted yes, the participants hold their locks until
 * it returns.
 */
import { transactionProgram } from '../../lib/transactions/program.ts';
import { parts } from '../../two-phase-commit/node.ts';

export const node = transactionProgram(parts);
