/** The correct store, one property at a time: siblings, quorums, and how replicas become equal. */
import assert from 'node:assert/strict';
import sloppy from '../../../../targets/dynamo-kv/target.ts';
import strict from '../../../../targets/dynamo-kv/strict.ts';
import { DEFAULTS, dynamoOptions } from '../../../../targets/dynamo-kv/options.ts';
import { large } from '../../../../targets/lib/large-values.ts';
import { VALUE_BYTES_MAX } from '../../../../targets/lib/sizes.ts';
import { endOf, StoryWorld } from '../../../support/targets/story-world.ts';
import { keyOf } from './keys.ts';

const KEY = keyOf('n1', 'n2', 'n3');

describe('dynamo-kv', () => {
  let world: StoryWorld;
  const open = async (target = strict, variant?: string): Promise<StoryWorld> =>
    (world = await StoryWorld.up(target, variant));
  afterEach(async () => {
    await world.stop();
    assert.deepEqual(await world.broken(), []);
  });

  const read = async (actor = world.actor()) => {
    const { value = null } = await actor('read', null, KEY);
    return value;
  };
  const request = async (node: string, path: string, body) => {
    const reply = await world.cluster.call(node, path, body, 2000);
    return reply.kind === 'answer' ? reply.body : `${reply.kind}: ${reply.error}`;
  };
  /** The values that a node itself has. */
  const valuesAt = async (node: string, key = KEY) =>
    (await request(node, 'copy', { key })).versions?.map(({ value }) => value);

  it('should show the beginning of a large value in copies, and not call it damaged', async () => {
    await open();
    await world.actor()('write', large(1, 40_000), KEY);
    const { value } = await world.actor()('copies', null, KEY);
    assert.match(value.n1[0].value, /^1 \(40000 bytes\)/);
  });

  it('should spread a change of members only when it is on disk', async () => {
    await open();
    const epochAt = async (node: string) => (await request(node, '_/status', {})).epoch;
    const removed = request('n1', 'members', { remove: 'n5' });
    // Messages take 1 ms, and a sync takes 5.
    await world.sleep(2);
    assert.equal(await epochAt('n2'), 0);
    assert.equal((await removed).epoch, 1);
    await world.sleep(2);
    assert.equal(await epochAt('n2'), 1);
  });

  it('should keep concurrent values, until a client has seen them and writes', async () => {
    await open();
    const [a, b] = [world.actor(), world.actor()];
    await Promise.all([a('write', 1, KEY), b('write', 2, KEY)]);
    assert.deepEqual((await read(a)).toSorted(), [1, 2]);
    assert.deepEqual((await a('write', 3, KEY)).value.toSorted(), [1, 2]);
    assert.deepEqual(await read(), [3]);
  });

  it('should keep a value that a client has not seen, though one node made all versions', async () => {
    await open();
    const [a, b] = [world.actor(), world.actor()];
    await a('write', 1, KEY);
    await b('write', 2, KEY);
    await a('write', 3, KEY);
    await a('write', 4, KEY);
    assert.deepEqual(await read(), [2, 4]);
  });

  it('should take requests for a key at every node', async () => {
    await open();
    for (const [value, node] of world.cluster.nodes.entries()) {
      const { context } = await request(node, 'read', { key: 'a' });
      await request(node, 'write', { key: 'a', value, context });
    }
    for (const node of world.cluster.nodes)
      assert.deepEqual((await request(node, 'read', { key: 'a' })).values, [4]);
  });

  it('should make replicas equal that no client reads', async () => {
    await open();
    const a = world.actor();
    await world.cluster.kill('n3');
    // More keys than one part of a Merkle tree has.
    const keys = Array.from({ length: 100 }, (_, key) => key);
    for (const key of keys) await a('write', key, key);
    assert.deepEqual(await valuesAt('n2'), [KEY]);
    // The coordinator tries to reach the owner for a while.
    await world.sleep(2000);
    await world.cluster.restart('n3');
    assert.deepEqual(await valuesAt('n3'), []);
    for (const key of keys) assert.equal(endOf(await a('copies', null, key)), 'ok');
    assert.deepEqual(await valuesAt('n3'), [KEY]);
  });

  it('should repair a replica when a client reads the key', async () => {
    // Without anti-entropy, which would also repair it.
    await open(strict, 'read-repair-only');
    await world.cluster.kill('n3');
    await world.actor()('write', 1, KEY);
    // The coordinator tries to reach the owner for a while.
    await world.sleep(2000);
    await world.cluster.restart('n3');
    await world.sleep(2000);
    assert.deepEqual(await valuesAt('n3'), []);
    await read();
    await world.sleep(50);
    assert.deepEqual(await valuesAt('n3'), [1]);
  });

  it('should neither read nor write without a strict quorum of owners', async () => {
    await open();
    for (const node of ['n2', 'n3']) await world.cluster.kill(node);
    const a = world.actor();
    assert.equal(endOf(await a('read', null, KEY)), 'fail: "fewer than 2 nodes have answered"');
    assert.equal(
      endOf(await world.actor()('write', 1, KEY)),
      'info: "fewer than 2 nodes have confirmed the write so far"',
    );
    // A key with two living owners.
    assert.equal(endOf(await world.actor()('write', 1, keyOf('n1', 'n3', 'n4'))), 'ok');
  });

  it('should accept writes for missing owners with sloppy quorums, and hand them over', async () => {
    await open(sloppy);
    for (const node of ['n2', 'n3']) await world.cluster.kill(node);
    assert.equal(endOf(await world.actor()('write', 1, KEY)), 'ok');
    assert.deepEqual([await valuesAt('n4'), await valuesAt('n5')], [[1], [1]]);
    // The hints survive a crash of all nodes that have them.
    await world.restart('n1', 'n4', 'n5');
    await world.cluster.kill('n1');
    for (const node of ['n2', 'n3']) await world.cluster.restart(node);
    await world.sleep(1000);
    assert.deepEqual([await valuesAt('n2'), await valuesAt('n3')], [[1], [1]]);
    assert.deepEqual([await valuesAt('n4'), await valuesAt('n5')], [undefined, undefined]);
  });

  it('should keep siblings that exceed a message, hand them over, and let a client merge them', async () => {
    await open(sloppy);
    await world.cluster.kill('n3');
    const values = Array.from({ length: 9 }, (_, index) => large(index, 1_900_000));
    for (const value of values) assert.equal(endOf(await world.actor()('write', value, KEY)), 'ok');
    await world.sleep(3000);
    await world.cluster.restart('n3');
    const a = world.actor();
    assert.equal(endOf(await a('copies', null, KEY)), 'ok');
    const first = await request('n3', 'read', { key: KEY });
    assert.deepEqual([first.values.length, first.more], [2, true]);
    assert.deepEqual(await read(a), values);
    await a('write', 1, KEY);
    assert.deepEqual(await read(), [1]);
  });

  it('should refuse malformed requests by the name of the field, and change nothing', async () => {
    await open();
    const { context } = await request('n1', 'write', { key: KEY, value: 1 });
    const refusals = [
      [{ value: 2, context }, '"key" is missing'],
      [{ key: KEY, context }, '"value" is missing'],
      [
        { key: KEY, value: 2, context: 7 },
        '"context" must be the unchanged context from an earlier response',
      ],
      [{ key: KEY, value: 2, context: { ...context, seen: { n1: [[1, 2]] } } }, '"context" must be'],
      [{ key: KEY, value: 2, context: { ...context, seen: { 'n1.1': [[2, 1]] } } }, '"context" must be'],
      [
        { key: KEY, value: 2, context: { ...context, seen: { 'n1.1.9': [[1, 1]] } } },
        '"context" is from a later',
      ],
      [{ key: KEY, value: 2, strict: 1 }, '"strict" must be true or false'],
      [{ key: KEY, value: 'x'.repeat(VALUE_BYTES_MAX) }, '"value" must have at most'],
      [{ key: 'other', value: 2, context }, '"context" belongs to another key'],
    ] as const;
    for (const [body, why] of refusals) {
      const answer = await request('n1', 'write', body);
      assert.ok(String(answer).startsWith(`refused: bad-request: ${why}`), JSON.stringify(answer));
    }
    assert.deepEqual(await valuesAt('n1'), [1]);
    assert.deepEqual((await request('n1', 'read', { key: 'other' })).values, []);
    await request('n1', 'write', { key: KEY, value: 2, context });
    assert.deepEqual(await valuesAt('n1'), [2]);
  });
});

describe('options of dynamo-kv', () => {
  it('should accept quorums that the owners can form', () => {
    assert.deepEqual(dynamoOptions({ n: 5, w: 5, r: 1 }, 5), {
      ...DEFAULTS,
      n: 5,
      w: 5,
      r: 1,
    });
  });

  it('should name the option that is impossible', () => {
    for (const [given, expected] of [
      [{ n: 6 }, /option "n" is 6, but there are only 5 nodes/],
      [{ r: 4 }, /option "r" is 4, but a key has only 3 replicas/],
      [{ w: 4 }, /option "w" is 4, but a key has only 3 replicas/],
      [{ pieceBytes: 5e6 }, /option "pieceBytes" is 5000000, but the maximum is 4194304/],
      [{ w: 0 }, /option "w" is 0; expected a positive integer/],
      [{ sloppy: 'yes' }, /option "sloppy" is "yes"; expected true or false/],
      [{ quorum: 2 }, /has no option "quorum"/],
    ] as const)
      assert.throws(() => dynamoOptions(given, 5), expected);
  });
});
