/** Two-phase commit as a target: a coordinator and three participants that are stores, and broken variants. */
import { progress } from '../../checkers/replication/progress.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { noNodeFails, progressOf, variantsBeside } from '../lib/claims.ts';
import { client } from '../lib/transactions/client.ts';
import { DEFAULTS, SEARCH_OPTIONS } from '../lib/transactions/coordinator.ts';
import { safetyClaims, workloads } from './workloads.ts';

export default defineTarget({
  name: 'two-phase-commit',
  summary: 'Transactions over several stores, by two-phase commit and two-phase locking.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  nodes: 4,
  hasNoElections: true,
  nodesMin: 2,
  // Every transaction needs the coordinator and all of its participants.
  mayMiss: () => 0,
  client,
  options: { idleMs: 400 },
  upOptions: DEFAULTS,
  searchOptions: SEARCH_OPTIONS,
  workloads,
  checkers: [progress],
  claims: [...safetyClaims, noNodeFails, progressOf('cluster')],
  variants: variantsBeside(import.meta.url, {
    'early-vote': ['A participant sends its vote before writing it to disk.', 'atomic-commitment'],
    'silence-is-yes': ['The coordinator counts a missing vote as yes.', 'atomic-commitment'],
    'impatient-participant': [
      "A participant that voted yes aborts without waiting for the coordinator's decision.",
      'atomic-commitment',
    ],
    'unlogged-commit': [
      'The coordinator sends COMMIT before writing the decision to disk.',
      'atomic-commitment',
    ],
    'early-release': [
      'A participant releases its locks when it votes, before the transaction is decided.',
      'isolation',
    ],
  }),
});
