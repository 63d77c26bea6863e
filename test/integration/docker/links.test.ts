/** Every disturbance of links between real containers, also on a kernel that cannot end connections. */
import { findEngine } from '../../../harness/platform/docker/engine.ts';
import { itHurtsLinks, NODES } from '../link-faults.ts';
import { requireDocker } from './engine.ts';
import { notebooks, type Fixture } from './fixture.ts';
import { engineWithoutKill } from './other-engines.ts';

const ENGINES = {
  'links between containers': findEngine,
  'links between containers whose kernel cannot end connections': engineWithoutKill,
};

for (const [name, makeEngine] of Object.entries(ENGINES)) {
  describe(name, () => {
    let fixture: Fixture;

    before(() => (fixture = notebooks(NODES, {}, { engine: makeEngine() })));
    before(requireDocker);
    before(() => fixture.cluster.start());
    after(() => fixture[Symbol.asyncDispose]());

    // Whatever the shape, connections are ended in the same way to lead them through the agent.
    itHurtsLinks(() => fixture.cluster, { everyShape: makeEngine === findEngine });
  });
}
