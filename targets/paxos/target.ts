/** Paxos as a target: consensus on many independent values by five nodes, and its broken variants. */
import { progress } from '../../checkers/replication/progress.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { noNodeFails, progressOf, safe, variantsBeside } from '../lib/claims.ts';
import { consensus } from '../workloads/consensus.ts';
import { largeProposals } from '../workloads/store/large-values.ts';
import { consensusClient } from './client.ts';
import { DEFAULTS } from './options.ts';

export default defineTarget({
  name: 'paxos',
  summary: 'Single-decree Paxos: agreement on one value in each of many instances.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  nodes: 5,
  hasNoElections: true,
  nodesMin: 1,
  upOptions: DEFAULTS,
  searchOptions: {
    resendMs: { oneOf: [20, 100] },
    backOffMs: {
      oneOf: [
        [1, 100],
        [100, 400],
      ],
    },
    stallMs: { oneOf: [50, 300] },
    patienceMs: { oneOf: [100, 600] },
    journalBytes: { least: 1, most: 8192 },
  },
  client: consensusClient,
  workloads: [consensus, largeProposals],
  checkers: [progress],
  claims: [safe('agreement, validity and integrity', 'consensus'), noNodeFails, progressOf('majority')],
  variants: variantsBeside(import.meta.url, {
    'volatile-promise': ['An acceptor forgets its Paxos promises when it restarts.', 'consensus'],
    'first-value': [
      'A proposer adopts the first value that an acceptor reports instead of the one with the highest ballot.',
      'consensus',
    ],
    'own-value': ['A proposer proposes its own value even if acceptors report an accepted one.', 'consensus'],
  }),
});
