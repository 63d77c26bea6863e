/** The operations of the file system, and its refusals. */
import assert from 'node:assert/strict';
import { allLinks } from '../../../../harness/cluster/cluster.ts';
import { PIECE_BYTES } from '../../../../targets/dfs/requests.ts';
import { MIB, RECORD_BYTES_MAX } from '../../../../targets/dfs/settings.ts';
import { sample, SERVERS, story } from './world.ts';

const refusal = (message: RegExp) => ({ name: 'Refusal', message });

describe('dfs: files', () => {
  it(
    'should return exactly the bytes that were put, through any node',
    story(async ({ files, content }) => {
      for (const length of [0, 1, PIECE_BYTES, PIECE_BYTES + 7]) {
        const bytes = sample(length);
        await files.put(`/${length}`, [bytes.subarray(0, 5), bytes.subarray(5)]);
        assert.ok(bytes.equals(await content(`/${length}`, 'n3')), `${length} bytes`);
      }
    }),
  );

  it(
    'should read ranges across blocks, chunks and the end',
    story(async ({ files, answer }) => {
      const bytes = sample(MIB + 100_000);
      await files.put('/a', [bytes.subarray(0, MIB + 9)]);
      assert.equal(await files.append('/a', bytes.subarray(MIB + 9)), MIB + 9);
      for (const offset of [0, 65_535, MIB - 1, MIB, bytes.length - 1, 2 * MIB]) {
        for (const length of [0, 1, 70_000]) {
          const { base64 } = await answer('n2', 'read', { path: '/a', offset, length, as: 'base64' });
          assert.ok(base64 === bytes.toString('base64', offset, offset + length), `${length} at ${offset}`);
        }
      }
    }),
  );

  it(
    'should rename all files or none, and remove whole folders',
    story(async ({ world, files, paths }) => {
      for (const path of ['/a/2', '/a/1', '/ab']) await files.put(path, []);
      const alsoMove = (from, to) =>
        files.rename([
          ['/a/1', '/b/1'],
          [from, to],
        ]);
      await assert.rejects(files.put('/ab', []), refusal(/exists/));
      for (const to of ['/ab', '/b/1']) await assert.rejects(alsoMove('/a/2', to), refusal(/exists/));
      for (const from of ['/c', '/a/1']) await assert.rejects(alsoMove(from, '/d'), refusal(/missing/));
      assert.deepEqual(await paths('/a/'), ['/a/1', '/a/2']);
      await alsoMove('/a/2', '/a/deep/2');
      await files.remove('/a');
      await world.restart('n1');
      assert.deepEqual(await paths(), ['/ab', '/b/1']);
    }),
  );

  it(
    'should refuse a file beside a folder of the same name, however it comes',
    story(async ({ files, answer, cluster, paths }) => {
      const { upload } = await answer('n2', 'begin-upload', { path: '/later' });
      for (const path of ['/file', '/folder/deep/1', '/other']) await files.write(path, 'x');
      for (const path of ['/folder', '/folder/deep', '/file/1', '/file/deep/1']) {
        await assert.rejects(files.write(path, 'x'), refusal(/^conflict/));
        await assert.rejects(files.append(path, 'x'), refusal(/^conflict/));
        await assert.rejects(files.rename([['/other', path]]), refusal(/^conflict/));
        for (const name of ['begin-upload', 'finish-upload'])
          assert.match((await cluster.call('n2', name, { upload, path }, 1000)).error, /^conflict/);
      }
      const moveTo = (one, other) =>
        files.rename([
          ['/file', one],
          ['/other', other],
        ]);
      await assert.rejects(moveTo('/new', '/new/1'), refusal(/\/new is a file/));
      await assert.rejects(moveTo('/new/1', '/new'), refusal(/\/new is a folder/));
      assert.deepEqual(await paths(), ['/file', '/folder/deep/1', '/other']);
      await moveTo('/new', '/newer/1');
      await files.remove('/folder/deep/1');
      await files.append('/file/1', 'x');
      await answer('n2', 'finish-upload', { upload, path: '/folder' });
      assert.deepEqual(await paths(), ['/file/1', '/folder', '/new', '/newer/1']);
    }),
  );

  it(
    'should append each record once if nodes do not fail, though messages are doubled',
    story(async ({ cluster, at, content }) => {
      await cluster.links.shape(allLinks(cluster.nodes), { duplicate: 0.5, jitterMs: 20 });
      const records = Array.from({ length: 60 }, (_, index) => Buffer.alloc(100, index));
      const offsets = await Promise.all(
        records.map((record, index) => at(SERVERS[index % 4]).append('/log', record)),
      );
      const all = await content('/log');
      assert.equal(all.length, 6000);
      assert.deepEqual(
        offsets.map((offset) => all.subarray(offset, offset + 100)),
        records,
      );
    }),
  );

  it(
    'should notice that a file is replaced between two pieces',
    story(async ({ files }) => {
      await files.put('/a', [sample(PIECE_BYTES + 1)]);
      const pieces = files.get('/a');
      await pieces.next();
      await files.remove('/a');
      await files.put('/a', [sample(1)]);
      await assert.rejects(pieces.next(), /was replaced/);
    }),
  );

  it(
    'should refuse a bad request, and say what is wrong',
    story(async ({ cluster, paths }) => {
      const path = '/a';
      for (const [name, body, error] of [
        ['list', {}, /"path" must be a string/],
        ...['', 'uploads', '//', '/a//b', '/a/..', '/\n'].map((bad) => [
          'remove',
          { path: bad },
          /expected a path/,
        ]),
        ['list', { path: path.repeat(600) }, /1024 bytes/],
        ['read', { path }, /no file \/a/],
        ['read', { path, offset: -1 }, /"offset"/],
        ['read', { path, length: 1e9 }, /"length"/],
        ['read', { path, as: 'hex' }, /"as"/],
        ['write', { path }, /"text" or "base64"/],
        ['write', { path, base64: 'a?b!' }, /Base64/],
        ['append', { path, text: '' }, /a record must have/],
        ['append', { path, text: 'x'.repeat(RECORD_BYTES_MAX + 1) }, /a record must have/],
        ['write', { path, text: 'x'.repeat(PIECE_BYTES + 1) }, /begin-upload/],
        ['rename', { moves: [[path, `/${'ä'.repeat(600)}`]] }, /1024 bytes/],
        ['upload', { upload: 1, offset: 0, text: 'x' }, /never begun/],
        ['rename', { moves: [[path]] }, /"moves"/],
        ['finish-upload', { path, upload: 1 }, /missing/],
      ]) {
        const reply = await cluster.call('n2', name, body, 1000);
        assert.equal(reply.kind, 'refused', String(error));
        assert.match(reply.error, error);
      }
      assert.deepEqual(await paths(), []);
    }),
  );
});
