/** The context of a simulated node. */
import { SimCluster } from '../../../harness/simulator/cluster.ts';
import { testAssertions } from '../node-assertions.ts';
import { CONTEXT_PLAN, testContext } from '../node-context.ts';
import { planOf } from './simulated.ts';

describe('the context of a simulated node', () => {
  let cluster;
  before(() => (cluster = new SimCluster({ ...planOf('computing-node'), ...CONTEXT_PLAN })).start());
  after(() => cluster.stop());

  testContext(() => cluster);
  testAssertions(() => cluster);
});
