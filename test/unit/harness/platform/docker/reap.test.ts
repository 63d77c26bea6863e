import assert from 'node:assert/strict';
import { removeRun } from '../../../../../harness/platform/docker/reap.ts';

describe('removing a run from Podman', () => {
  /** The container `node` shares the network of `pod`. Only the given ones belong to the run. */
  function removeContainers(...names: string[]) {
    const existing = new Set(['pod', 'node']);
    const docker = {
      listContainers: () => names.map((Id) => ({ Id, Names: [] })),
      listNetworks: () => [],
      listVolumes: () => ({ Volumes: [] }),
      getContainer: (id) => ({
        remove() {
          if (id === 'pod' && existing.has('node')) throw new Error('has dependent containers');
          existing.delete(id);
        },
      }),
    };
    return removeRun({ ask: (_, request) => request(docker) }, {});
  }

  it('should remove a container after those that depend on it', async () => {
    assert.deepEqual(await removeContainers('pod', 'node'), {
      removed: ['container pod', 'container node'],
      failed: [],
    });
  });

  it('should report a container whose dependants stay', async () => {
    assert.deepEqual((await removeContainers('pod')).failed, ['container pod: has dependent containers']);
  });
});
