/** Faults in the system calls of a container, which has no privileges of its own. */
import { findEngine } from '../../../../harness/platform/docker/engine.ts';
import { imageName } from '../../../../harness/platform/image/image.ts';
import { serviceInPods } from '../../../../harness/external/pods/service.ts';
import { SYNCER, Syncers, itDisturbsSystemCalls } from '../../../fixtures/external/syncer/syncers.ts';
import { requireDocker } from '../engine.ts';

describe('system calls in containers', () => {
  let nodes: Syncers;
  before(requireDocker);
  before(async () => {
    const image = await imageName(findEngine());
    nodes = new Syncers(serviceInPods({ ...SYNCER, image, user: '1000' }, '.'), ['n1']);
    await nodes.cluster.start();
  });
  after(() => nodes?.[Symbol.asyncDispose]());

  itDisturbsSystemCalls(() => nodes);
});
