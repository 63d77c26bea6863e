/** Requests of clients: the steps and their results, and refusals of malformed ones, which change nothing. */
import assert from 'node:assert/strict';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../../../../targets/lib/sizes.ts';
import target from '../../../../../targets/two-phase-commit/target.ts';
import { StoryWorld } from '../../../../support/targets/story-world.ts';

/** With its quotes, the text has this many bytes. */
const text = (bytes) => 'x'.repeat(bytes - 2);

const MALFORMED = [
  [{}, /"steps" must be a list of 1 to 100 steps/],
  [{ steps: [] }, /"steps" must be a list of 1 to 100 steps/],
  [{ steps: 'w x 1' }, /"steps" must be a list/],
  [{ steps: Array.from({ length: 101 }, () => ['r', 'x', null]) }, /1 to 100 steps/],
  [{ steps: [['w', 'x', 1], ['read']] }, /step 2 is \["read"\]; expected \["r", key, null\]/],
  [{ steps: [['r', 'x', 5]] }, /step 1 is/],
  [{ steps: [['delete', 'x', 1]] }, /step 1 is/],
  [{ steps: [['delete', ['account', 'a'], null]] }, /step 1 is/],
  [{ steps: [['r', text(KEY_BYTES_MAX + 1), null]] }, /step 1 has a key of more than 1024 bytes/],
  [{ steps: [['w', 'x', text(VALUE_BYTES_MAX + 1)]] }, /step 1 has a value of more than 2097152 bytes/],
  [{ steps: ['x', 'y', 'z'].map((key) => ['w', key, text(1_500_000)]) }, /"steps" must have at most 4194304/],
  [{ steps: [['add', ['account', 'a'], Number.MAX_SAFE_INTEGER]] }, /a balance is at most/],
  [{ steps: [['add', 'x', 5]] }, /step 1 is/],
  [{ steps: [['add', ['account', 'a'], 0.5]] }, /step 1 is/],
  [{ steps: [['w', ['account', 'a'], 1_000_000]] }, /step 1 is/],
];

describe('requests for transactions', () => {
  let world;
  before(async () => (world = await StoryWorld.up(target)));
  after(() => world.stop());

  const transact = (body) => world.cluster.call('n1', 'transact', body, 3000);
  const read = async (...keys) => {
    const { body } = await transact({ steps: keys.map((key) => ['r', key, null]) });
    return body.steps.map(([, , value]) => value);
  };

  it('should perform the steps in order, over several stores, and see their own writes', async () => {
    const steps = [
      ['r', 'x', null],
      ['w', 'x', 1],
      ['append', 'y', 'a'],
      ['append', 'y', 'b'],
      ['r', 'y', null],
      ['add', ['account', 'a'], -30],
      ['r', ['account', 'a'], null],
      ['r', 'x', null],
    ];
    const { body } = await transact({ steps });
    const results = body.steps.map(([, , value]) => value);
    assert.deepEqual(results, [null, 1, 'a', 'b', ['a', 'b'], -30, 70, 1]);
    assert.deepEqual(await read('x', 'y', ['account', 'a']), [1, ['a', 'b'], 70]);
  });

  it('should see their own deletes, and writes of null and of empty values', async () => {
    for (const step of [
      ...[null, false, 0, '', []].map((value) => ['w', 'e', value]),
      ['delete', 'e', null],
    ]) {
      await transact({ steps: [['w', 'e', ['old']]] });
      const { body } = await transact({ steps: [step, ['r', 'e', null]] });
      assert.deepEqual([body.steps[1][2], ...(await read('e'))], [step[2], step[2]]);
    }
    await transact({ steps: [['w', 'e', ['old']]] });
    await transact({
      steps: [
        ['w', 'e', null],
        ['append', 'e', 'new'],
      ],
    });
    assert.deepEqual(await read('e'), [['new']]);
  });

  it('should limit by bytes what a transaction reads, and how long a list grows', async () => {
    const reads = (length) => ({ steps: Array.from({ length }, () => ['r', 'big', null]) });
    await transact({ steps: [['w', 'big', text(200_000)]] });
    assert.match((await transact(reads(100))).error, /^too-large: the transaction reads more than 4194304/);
    assert.equal((await transact(reads(20))).body.steps[19][2], text(200_000));
    await transact({
      steps: [
        ['delete', 'big', null],
        ['append', 'big', text(VALUE_BYTES_MAX - 4)],
      ],
    });
    assert.match((await transact({ steps: [['append', 'big', 10]] })).error, /the list "big" would exceed/);
    assert.equal((await transact({ steps: [['append', 'big', 1]] })).kind, 'answer');
    assert.equal((await read('big'))[0].length, 2);
    await transact({ steps: [['delete', 'big', null]] });
  });

  it('should run large transactions in turn, so that they cannot overflow a link, and small ones at once', async () => {
    const eventsOf = async (bytes) => {
      const from = world.cluster.entries('n1').length;
      await Promise.all(
        [1, 2].map((key) =>
          transact({
            steps: [
              ['w', key, text(bytes)],
              ['delete', key, null],
            ],
          }),
        ),
      );
      return world.cluster
        .entries('n1')
        .slice(from)
        .map(({ event, decision }) => decision ?? event);
    };
    assert.deepEqual(await eventsOf(1_100_000), ['began', 'commit', 'began', 'commit']);
    assert.deepEqual(await eventsOf(1000), ['began', 'began', 'commit', 'commit']);
  });

  it('should change nothing if one step is impossible', async () => {
    const before = await read('x', ['account', 'c'], ['account', 'f']);
    for (const [step, reason] of [
      [['add', ['account', 'f'], -101], 'insufficient-funds'],
      [['append', 'x', 1], 'not-a-list'],
    ]) {
      const reply = await transact({ steps: [['w', 'x', 'lost'], ['add', ['account', 'c'], 5], step] });
      assert.equal(reply.kind, 'refused');
      assert.equal(reply.error, reason);
    }
    assert.deepEqual(await read('x', ['account', 'c'], ['account', 'f']), before);
  });

  it('should refuse malformed requests with the reason, and change nothing', async () => {
    const before = await read('x', ['account', 'a']);
    for (const [body, reason] of MALFORMED) {
      const reply = await transact(body);
      assert.equal(reply.kind, 'refused', JSON.stringify(body));
      assert.match(reply.error, reason);
    }
    assert.deepEqual(await read('x', ['account', 'a']), before);
  });

  it('should keep all values in a restart, and forget the outcomes that all participants know', async () => {
    for (let value = 1; value <= 30; value++) await transact({ steps: [['w', 'x', value]] });
    await world.restart('n1', 'n2', 'n3', 'n4');
    assert.deepEqual(await read('x'), [30]);
    const remembered = ['n2', 'n3', 'n4'].map((node) => {
      const { committed, aborted } = world.cluster
        .entries(node)
        .findLast(({ event }) => event === 'recovered');
      return committed.length + aborted.length;
    });
    assert.ok(Math.max(...remembered) < 5, `${remembered} outcomes`);
  });
});
