/** The file system through crashes, pauses and damaged disks. */
import assert from 'node:assert/strict';
import { PIECE_BYTES } from '../../../../targets/dfs/requests.ts';
import { sample, SERVERS, story } from './world.ts';

const bytes = sample(200_000);

describe('dfs: failures', () => {
  it(
    'should wait only once for a killed and a paused server',
    story(async ({ cluster, at, content, took }) => {
      for (let file = 0; file < 8; file++) await at('n3').put(`/old/${file}`, [bytes]);
      await cluster.kill('n3');
      await cluster.pause('n4');
      const ms = await took(async () => {
        for (let file = 0; file < 8; file++) {
          await at('n2').put(`/new/${file}`, [await content(`/old/${file}`, 'n2')]);
        }
      });
      assert.ok(ms < 1600, `${ms} ms`);
      assert.ok(bytes.equals(await content('/new/7')));
      await cluster.kill('n5');
      await assert.rejects(at('n2').put('/alone', [bytes]), {
        name: 'Error',
        message: /needs 2 chunk servers/,
      });
    }),
  );

  it(
    'should replace the replicas of a dead server, and collect them when it is back',
    story(async ({ world, cluster, files, holders, total }) => {
      await files.put('/a', [bytes]);
      const [dead] = await holders('/a');
      await cluster.kill(dead);
      await world.sleep(7000);
      assert.deepEqual([...(await holders('/a')), dead].sort(), SERVERS);
      await cluster.restart(dead);
      await world.sleep(2000);
      assert.equal(await total('replicas'), 3);
    }),
  );

  it(
    'should copy nothing after a pause of the master',
    story(async ({ world, cluster, files, events }) => {
      await files.put('/a', [bytes]);
      await cluster.pause('n1');
      await world.sleep(20_000);
      await cluster.resume('n1');
      await world.sleep(3000);
      assert.deepEqual([...events('n1', 'server-dead'), ...events('n1', 'chunk-copied')], []);
    }),
  );

  for (const harm of ['flip', 'truncate', 'wipe']) {
    it(
      `should repair each replica in turn without a reader: ${harm}`,
      story(async ({ world, cluster, files, content, holders, total, events }) => {
        await files.put('/a', [bytes]);
        for (const server of await holders('/a')) {
          await cluster.kill(server);
          await cluster.disks[harm](server, [0.4]);
          await cluster.restart(server);
          await world.sleep(4000);
        }
        assert.equal(events('n1', 'chunk-copied').length, 3);
        assert.deepEqual([await total('replicas'), await total('damaged')], [3, 0]);
        assert.ok(bytes.equals(await content('/a')));
      }),
    );
  }

  it(
    'should fail a read if all replicas are damaged, and keep them',
    story(async ({ world, cluster, files, content, holders }) => {
      await files.put('/a', [bytes]);
      const servers = await holders('/a');
      const [bits] = await Promise.all(servers.map((server) => cluster.disks.flip(server, [0.5])));
      await assert.rejects(content('/a'), /damaged or out of reach/);
      await world.sleep(5000);
      await cluster.disks.unflip(servers[0], bits);
      assert.ok(bytes.equals(await content('/a')));
    }),
  );

  it(
    'should go on without a paused primary, and not read its stale replica',
    story(async ({ world, cluster, files, content, events, total }) => {
      await files.append('/log', Buffer.from('a'));
      const { primary } = events('n1', 'lease-granted')[0].lease;
      await cluster.pause(primary);
      assert.equal(await files.append('/log', Buffer.from('b')), 1);
      await files.append('/log', Buffer.from('c'));
      await cluster.resume(primary);
      assert.equal(String(await content('/log', primary)), 'abc');
      await world.sleep(8000);
      assert.equal(await total('replicas'), 3);
    }),
  );

  it(
    'should give a repeated change its first answer, after restarts of the master',
    story(async ({ world, cluster, at, paths }) => {
      await at('n2').put('/a', [bytes]);
      await cluster.crashes.arm('n1', { name: 'after-change-logged', passes: 1 });
      const renamed = at('n2').rename([['/a', '/b']]);
      await world.sleep(20);
      assert.equal(await cluster.state('n1'), 'down');
      await cluster.restart('n1');
      await world.restart('n1');
      await renamed;
      assert.deepEqual(await paths(), ['/b']);
    }),
  );

  it(
    'should hide an upload, and continue it after a restart of the master',
    story(async ({ world, at, paths, content }) => {
      async function* pieces() {
        yield sample(PIECE_BYTES);
        await world.restart('n1');
        assert.deepEqual(await paths(), []);
        yield bytes;
      }
      await at('n2').put('/a', pieces());
      assert.ok(bytes.equals((await content('/a')).subarray(PIECE_BYTES)));
    }),
  );

  it(
    'should collect removed files, refused writes and abandoned uploads',
    story(
      async ({ world, cluster, files, answer, total }) => {
        for (const path of ['/kept', '/removed']) await files.put(path, [sample(10)]);
        await assert.rejects(files.put('/kept', [sample(10)]));
        const upload = { ...(await answer('n1', 'begin-upload', { path: '/b' })), offset: 0, text: 'x' };
        await answer('n1', 'upload', upload);
        await files.remove('/removed');
        await world.sleep(2000);
        assert.equal(await total('replicas'), 6);
        await world.sleep(6000);
        assert.equal(await total('replicas'), 3);
        // A late copy of the first piece does not begin the upload again.
        assert.match((await cluster.call('n1', 'upload', upload, 1000)).error, /^missing: this upload/);
      },
      { abandonedMs: 5000 },
    ),
  );
});
