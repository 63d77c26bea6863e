/** Interactive transactions under both protocols: their locks, deadlocks, time-outs, crashes and limits. */
import assert from 'node:assert/strict';
import { VALUE_BYTES_MAX } from '../../../../../targets/lib/sizes.ts';
import threePhase from '../../../../../targets/three-phase-commit/target.ts';
import twoPhase from '../../../../../targets/two-phase-commit/target.ts';
import { StoryWorld } from '../../../../support/targets/story-world.ts';
import { cut, heal } from './stories.ts';

const IDLE_MS = 5000;
const PARTICIPANTS = ['n2', 'n3', 'n4'];

for (const target of [twoPhase, threePhase]) {
  describe(`interactive transactions of ${target.name}`, () => {
    let world;
    beforeEach(async () => (world = await StoryWorld.up({ ...target, options: { idleMs: IDLE_MS } })));
    afterEach(async () => {
      const verdict = await world.verdict('atomic-commitment');
      await world.stop();
      assert.notEqual(verdict, false);
    });

    /** The body of the answer, or the words of the refusal. */
    async function call(path, body, node = 'n1') {
      const reply = await world.cluster.call(node, path, body, 3000);
      return reply.kind === 'answer' ? reply.body : reply.error;
    }
    async function begin() {
      const begun = await call('begin', {});
      return (path, key, value) => call(path, JSON.parse(JSON.stringify({ ...begun, key, value })));
    }
    const read = async (key) => (await call('transact', { steps: [['r', key, null]] })).steps[0][2];
    const lockHolders = async () =>
      (await Promise.all(PARTICIPANTS.map((node) => call('in-doubt', { open: true }, node)))).flat().length;

    it('should see their own writes and deletes, and show others only committed ones', async () => {
      const first = await begin();
      for (const key of ['x', 'y']) await first('write', key, 1);
      await first('delete', 'y');
      assert.deepEqual([await first('read', 'x'), await first('read', 'y')], [{ value: 1 }, { value: null }]);
      assert.equal(await first('commit'), null);
      const second = await begin();
      await second('write', 'x', 2);
      assert.equal(await second('abort'), null);
      assert.match(await second('commit'), /^not-open/);
      assert.deepEqual([await read('x'), await read('y')], [1, null]);
      assert.equal(await (await begin())('commit'), null);
    });

    it('should hold the lock of a read between requests', async () => {
      const [older, reader] = [await begin(), await begin()];
      await reader('read', 'x');
      let isWritten = false;
      const written = older('write', 'x', 1).finally(() => (isWritten = true));
      await world.sleep(1200);
      assert.equal(isWritten, false);
      assert.match(await older('commit'), /^busy/);
      assert.deepEqual([await reader('commit'), await written, await older('commit')], [null, null, null]);
    });

    it('should resolve a deadlock by aborting the younger transaction', async () => {
      const [older, younger] = [await begin(), await begin()];
      await older('write', 'x', 'older');
      await younger('write', 'y', 'younger');
      const answers = await Promise.all([older('write', 'y', 'older'), younger('write', 'x', 'younger')]);
      assert.deepEqual(answers, [null, 'aborted: conflict']);
      await older('commit');
      assert.deepEqual([await read('x'), await read('y')], ['older', 'older']);
    });

    it('should end a wait for a lock after its time, or when the client aborts', async () => {
      const [patient, impatient, holder] = [await begin(), await begin(), await begin()];
      await holder('write', 'x', 1);
      assert.match(await patient('read', 'x'), /^aborted: no lock from n\d in time/);
      const waiting = impatient('write', 'x', 2);
      await world.sleep(10);
      assert.equal(await impatient('abort'), null);
      assert.match(await waiting, /^aborted/);
      await holder('commit');
      assert.equal(await read('x'), 1);
    });

    it('should abort a transaction whose client is silent, even if the participant misses the abort', async () => {
      const slow = await begin();
      for (const value of [1, 2]) {
        assert.equal(await slow('write', 'x', value), null);
        await world.sleep(IDLE_MS - 100);
      }
      assert.equal(await lockHolders(), 1);
      for (const node of PARTICIPANTS) await cut(world, 'n1', node);
      await world.sleep(650);
      for (const node of PARTICIPANTS) await heal(world, 'n1', node);
      await world.sleep(1000);
      assert.equal(await lockHolders(), 0);
      assert.match(await slow('commit'), /^not-open/);
      assert.equal(await read('x'), null);
    });

    it('should release the locks while the coordinator is dead', async () => {
      const orphan = await begin();
      await orphan('write', 'x', 1);
      assert.equal(await lockHolders(), 1);
      await world.cluster.kill('n1');
      await world.sleep(2000);
      assert.equal(await lockHolders(), 0);
      await world.cluster.restart('n1');
      await world.sleep(100);
      await begin();
      assert.match(await orphan('commit'), /^not-open/);
      assert.equal(await read('x'), null);
    });

    it('should abort a transaction whose locks were lost in a crash', async () => {
      const [writer, reader] = [await begin(), await begin()];
      for (const each of [writer, reader]) await each('read', 'x');
      await world.restart(...PARTICIPANTS);
      await world.sleep(100);
      await call('transact', { steps: [['w', 'x', 'between']] });
      assert.match(await writer('write', 'x', 'lost update'), /^aborted: n\d restarted/);
      assert.match(await reader('commit'), /^aborted: n\d restarted/);
      assert.equal(await read('x'), 'between');
    });

    if (target !== twoPhase) return;

    it('should refuse a request beyond the limits, and stay open', async () => {
      const open = await begin();
      const half = 'x'.repeat(VALUE_BYTES_MAX / 2);
      assert.match(await open('write', 'x'), /"value" is missing/);
      assert.match(await open('write', ['account', 'a'], 1), /"key" names an account/);
      assert.match(await open('write', 'x', half + half), /value of more than 2097152 bytes/);
      for (let step = 0; step < 3; step++) assert.equal(await open('write', 'x', half), null);
      assert.match(await open('write', 'x', half), /^too-large/);
      for (let step = 3; step < 100; step++) assert.equal(await open('write', 'x', step), null);
      assert.match(await open('read', 'x'), /^too-large/);
      for (let count = 1; count < 256; count++) await begin();
      assert.match(await call('begin', {}), /^busy: 256 transactions are open/);
      await open('commit');
      assert.equal(await read('x'), 99);
    });

    it('should forget transactions of which none commits', async () => {
      // A journal is rewritten after 1,000 records.
      for (let count = 0; count < 1010; count++) {
        const aborted = await begin();
        await aborted('write', 'x', count);
        await aborted('abort');
      }
      const bytes = Math.max(...PARTICIPANTS.map((node) => world.cluster.diskBytes(node)));
      assert.ok(bytes < 5000, `${bytes} bytes`);
    });
  });
}
