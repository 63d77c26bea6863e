import assert from 'node:assert/strict';
import { explainMissingCgroups } from '../../../../../harness/platform/docker/cgroups.ts';

describe('cgroups of an engine', () => {
  const ROOTLESS = { Podman: { Rootless: true }, Docker: { SecurityOptions: ['name=rootless'] } };

  it('should be there for an engine that runs as root', () => {
    const info = { Rootless: false, SecurityOptions: null, CgroupVersion: '1', CgroupDriver: 'cgroupfs' };
    assert.equal(explainMissingCgroups(info), undefined);
  });

  for (const [engine, info] of Object.entries(ROOTLESS))
    it(`should be there for a rootless ${engine} only with cgroup v2 and systemd`, () => {
      const explain = (CgroupVersion: string, CgroupDriver: string) =>
        explainMissingCgroups({ ...info, CgroupVersion, CgroupDriver });
      assert.equal(explain('2', 'systemd'), undefined);
      assert.match(explain('1', 'systemd'), /cannot pause .* cgroup v1/);
      assert.match(explain('2', 'cgroupfs'), /cannot pause .* driver cgroupfs/);
    });
});
