/** The file system through changes of its master. */
import assert from 'node:assert/strict';
import target from '../../../../../targets/dfs/target.ts';
import { between, story, type Tools } from '../world.ts';

const ALL = ['n1', 'n2', 'n3', 'n4', 'n5'];
const replicated = (tell: (tools: Tools) => Promise<void>) => story(tell, target.options);

describe('dfs: the replicas of the master', () => {
  it(
    'should go on with files, leases and uploads after the node of the master is lost',
    replicated(async ({ cluster, at, answer }) => {
      const files = at('n4');
      await files.write('/a', 'text');
      await files.append('/log', 'one');
      const { upload } = await answer('n4', 'begin-upload', { path: '/b' });
      await answer('n4', 'upload', { upload, offset: 0, text: 'up' });
      assert.equal((await answer('n1', '_/status')).role, 'leader');
      await cluster.kill('n1');
      await files.append('/log', 'two');
      await answer('n5', 'upload', { upload, offset: 2, text: 'load' });
      await answer('n5', 'finish-upload', { upload, path: '/b' });
      const [a, b, log] = await Promise.all(['/a', '/b', '/log'].map((path) => files.readText(path)));
      assert.deepEqual([a, b], ['text', 'upload']);
      assert.match(log, /^one(two)+$/);
    }),
  );

  it(
    'should give a repeated change its first answer at the next master',
    replicated(async ({ cluster, at }) => {
      const files = at('n4');
      await files.write('/a', 'text');
      await cluster.crashes.arm('n1', { name: 'after-change-logged', passes: 1 });
      await files.rename([['/a', '/b']]);
      assert.equal(await cluster.state('n1'), 'down');
      assert.equal(await files.readText('/b'), 'text');
    }),
  );

  it(
    'should get no answer from a deposed master, so that it shows no old state and collects nothing',
    story(
      async ({ world, cluster, at, answer }) => {
        await cluster.kill('n5');
        await at('n2').list('/');
        await cluster.links.cut(between('n1', ['n2', 'n3']));
        await world.sleep(3000);
        await at('n2').write('/new', 'text');
        // After its restart, n4 reports a replica that n1 has never heard of, and can reach no other master.
        await cluster.links.cut(between('n4', ['n2', 'n3']));
        await world.restart('n4');
        assert.equal((await cluster.call('n4', 'list', { path: '/' }, 1000)).kind, 'lost');
        assert.equal((await answer('n1', '_/status')).role, 'leader');
        assert.equal((await answer('n4', '_/status')).replicas, 1);
      },
      // A leader without a majority steps down after three of the longest timeouts.
      { ...target.options, electionTimeoutMs: [300, 2500] },
    ),
  );

  it(
    'should collect what an earlier master has left, and bring a new replica up to date',
    replicated(async ({ world, cluster, at, total, answer }) => {
      const files = at('n4');
      await cluster.kill('n3');
      // More changes than the log keeps, so that n3 needs a snapshot.
      for (let file = 0; file < 50; file++) await files.write(`/old/${file}`, 'text');
      await files.write('/kept', 'text');
      await cluster.restart('n3');
      await world.sleep(1000);
      await files.remove('/old');
      await cluster.kill('n1');
      await world.sleep(1500);
      await cluster.restart('n1');
      await world.sleep(3000);
      assert.equal(await total('replicas', ALL), 3);
      assert.ok((await answer('n3', '_/status')).snapshotIndex > 0);
      await world.restart(...ALL);
      assert.equal(await files.readText('/kept'), 'text');
    }),
  );
});
