/** What a pod's user needs: a number without an entry in `passwd`, and no home directory. */
import assert from 'node:assert/strict';
import { rmSync, statSync } from 'node:fs';
import { homedir, userInfo } from 'node:os';
import { findAddress } from '../../../../harness/platform/docker/address.ts';
import { DockerEngine } from '../../../../harness/platform/docker/engine.ts';
import { reapMarked } from '../../../../harness/platform/process/marks.ts';
import { attempt } from '../../../../harness/base/attempt.ts';
import { ensureHome } from '../../../../harness/base/home.ts';
import { skip } from '../../../support/skip.ts';

const UID = 54_321;
const ADDRESS = 'unix:///nowhere/docker.sock';

describe('a user without an entry in passwd', () => {
  before(function () {
    // In a container, even root may lack the capability or a mapping for this number.
    attempt(() => process.seteuid(UID));
    if (process.geteuid?.() !== UID) skip(this, 'only root can become another user');
    process.seteuid(0);
    // The other user may be unable to read the checkout, so the libraries for Docker are loaded now.
    new DockerEngine(ADDRESS);
  });

  /** The work must be synchronous, because the whole process changes its user. */
  function asNobody<T>(work: () => T): T {
    const names = ['HOME', 'DOCKER_HOST', 'DOCKER_CONTEXT', 'DOCKER_CONFIG'];
    const before = { ...process.env };
    const forget = (): void => names.forEach((name) => Reflect.deleteProperty(process.env, name));
    forget();
    process.seteuid(UID);
    try {
      assert.throws(userInfo);
      assert.throws(homedir);
      return work();
    } finally {
      process.seteuid(0);
      forget();
      Object.assign(process.env, before);
    }
  }

  it('should keep records of processes', () => {
    // Node.js ignores TMPDIR while the effective user is not the real one.
    const records = `/tmp/splitbrain-${UID}`;
    try {
      assert.deepEqual(asNobody(reapMarked), []);
      assert.equal(statSync(records).uid, UID);
    } finally {
      rmSync(records, { recursive: true, force: true });
    }
  });

  it('should get an address for the Docker engine', () => {
    assert.match(asNobody(findAddress), /^unix:\/\/.*docker\.sock$/);
  });

  it('should have a home by the time that the libraries for Docker ask for it', () => {
    const home = asNobody(() => {
      new DockerEngine(ADDRESS);
      return homedir();
    });
    assert.equal(home, '/');
  });

  it('should keep the home that HOME names', () => {
    const home = asNobody(() => {
      process.env.HOME = '/home/named';
      return ensureHome();
    });
    assert.equal(home, '/home/named');
  });
});
