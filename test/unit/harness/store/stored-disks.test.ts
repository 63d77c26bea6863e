import assert from 'node:assert/strict';
import { collectWithDisks } from '../../../../harness/store/stored-disks.ts';

const APPLICATION = { application: { databases: ['db'] } };

function collect(system, ...abilities) {
  return collectWithDisks({ system, collect: (options) => options }, { abilities: new Set(abilities) });
}

describe('the disks that a run stores', () => {
  it("should leave out an application's databases", () => {
    assert.deepEqual(collect(APPLICATION, 'kill', 'statements'), { disks: true, except: ['db'] });
  });

  it('should include the databases after faults that affect files', () => {
    for (const ability of ['power', 'bit-flip', 'disk-full'])
      assert.deepEqual(collect(APPLICATION, 'kill', ability), { disks: true, except: [] });
  });

  it('should include every node of a server or a node program', () => {
    for (const system of [{}, undefined])
      assert.deepEqual(collect(system, 'kill'), { disks: true, except: [] });
  });
});
