import assert from 'node:assert/strict';
import { Probes } from '../../../../harness/external/probes.ts';

describe('the probes of an external system', () => {
  it('should note a missing `leads` function only if there are several nodes', async () => {
    const listNotes = async (...nodes: string[]) => {
      const probes = new Probes({ nodes }, { spec: { roles: [], protocol: {} } }, {});
      await probes.answer('n1', 'status', {}, 100);
      return probes.notes;
    };
    assert.deepEqual(await listNotes('n1'), []);
    assert.match((await listNotes('n1', 'n2')).join(), /no `leads` function/);
  });
});
