/** The lock between processes. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { withLock } from '../../../../../harness/platform/image/lock.ts';
import { markOf, ownMark } from '../../../../../harness/platform/owner.ts';
import { until } from '../../../../support/until.ts';
import { FakeClock } from '../../../../support/clock.ts';

describe('docker lock', () => {
  let directory: string;
  let path: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'splitbrain-test-'));
    path = join(directory, 'lock');
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  const patient = { timeoutMs: 60_000, onWait: () => undefined };

  it('should admit one owner at a time', async () => {
    let inside = 0;
    let most = 0;
    let waited = 0;
    const options = { ...patient, onWait: () => void waited++ };
    const work = async (): Promise<void> => {
      most = Math.max(most, ++inside);
      await until(() => waited === 2 || most > 1);
      inside--;
    };
    await Promise.all([1, 2, 3].map(() => withLock(path, options, work)));
    assert.equal(most, 1);
  });

  it('should be free again after a failure', async () => {
    await assert.rejects(
      withLock(path, patient, () => Promise.reject(new Error('no'))),
      /no/,
    );
    assert.equal(existsSync(path), false);
    assert.equal(await withLock(path, patient, () => Promise.resolve('yes')), 'yes');
  });

  it('should be taken over from a dead owner', async () => {
    writeFileSync(path, `${process.pid}@1`);
    const onWait = (): void => {
      assert.fail('a dead owner is not waited for');
    };
    assert.equal(await withLock(path, { timeoutMs: 0, onWait }, () => Promise.resolve(1)), 1);
  });

  it('should wait for a living owner, name it, and give up in time', async () => {
    const owner = markOf(process.ppid);
    writeFileSync(path, owner);
    const waited: string[] = [];
    const options = { timeoutMs: 100, onWait: (mark: string) => waited.push(mark) };
    using clock = new FakeClock();
    const refused = assert.rejects(
      withLock(path, options, () => Promise.resolve()),
      { name: 'HarnessError', message: new RegExp(`process ${owner}, which holds .*lock`) },
    );
    await clock.advance(1000);
    await refused;
    assert.deepEqual(waited, [owner]);
    assert.notEqual(owner, ownMark());
    assert.equal(existsSync(path), true, "it is still the owner's");
  });
});
