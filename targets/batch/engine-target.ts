/** What both engines are as targets: the same cluster, the same jobs and the same promises. */
import { progress } from '../../checkers/index.ts';
import type { Target } from '../../harness/run/target.ts';
import { noNodeFails, progressOf, safe } from '../claims.ts';
import { batch } from '../workloads/batch.ts';
import { client } from './client.ts';

export const engineTarget: Omit<Target, 'name' | 'summary' | 'nodeModule'> = {
  nodes: 5,
  nodesMin: 2,
  // No other node can take the master's place.
  mayMiss: () => 0,
  client,
  workloads: [batch],
  checkers: [progress],
  claims: [
    safe('a result equals that of a sequential run, and is committed once', 'batch-result'),
    noNodeFails,
    progressOf('cluster'),
  ],
};
