/** The life of a key and the counts by range, with the locators of both targets that move keys. */
import assert from 'node:assert/strict';
import { durability, linearizable, models } from '../../../../checkers/index.ts';
import { withKeyLives } from '../../../../checkers/placement/key-moves.ts';
import { locate as onRing } from '../../../../targets/hash-ring/locate.ts';
import { locate as inShards } from '../../../../targets/sharded-kv/locate.ts';
import { drawn } from '../drawn.ts';
import { alone, history } from '../histories.ts';

/** Each key gets the value 5, and then a read returns this. The entries are 10 ms apart. */
function check(checker, results, log = []) {
  const entries = results.flatMap((result, key) =>
    [...alone(0, 'write', 5), ...alone(1, 'read', null, result)].map((each) => [...each, { key }]),
  );
  const timed = history(...entries).map((each) => ({ ...each, time: each.index * 1e7 }));
  return checker.check(timed, { logs: { n1: log }, timeoutMs: 60_000, startedMs: 1000 });
}

const entry = (time, event, fields) => ({ time, level: 'info', event, ...fields });
const shardMove = (time, epoch) => [
  entry(time, 'shard-given-up', { epoch, shard: 0, of: 1, service: `g${epoch}` }),
  entry(time + 1, 'shard-sent', { epoch, shard: 0, service: `g${epoch}` }),
  entry(time + 2, 'moved', { epoch, shard: 0, service: `g${epoch + 1}` }),
];

describe('the life of a key', () => {
  it('should tell a switch with a copy from one without, and tell nothing of a foreign ring', () => {
    const views = [
      entry(1012, 'view-adopted', { epoch: 1, members: ['a'], next: ['b'] }),
      entry(1016, 'view-adopted', { epoch: 2, members: ['b'], next: null }),
    ];
    const life = (...more) =>
      drawn(check(durability({ locate: onRing }), [null], [...views, ...more]).problems[0].figures[0]);
    assert.deepEqual(life(), [
      'process 0 | write 5 acknowledged',
      'process 1 | !last read → nil',
      'owners a | begin to hand over',
      'owners b | !take over, no copy logged',
    ]);
    assert.equal(life(entry(1014, 'moved', { epoch: 1 })).at(-1), 'owners b | get a copy | take over');
    assert.equal(life(entry(0, 'placement', { epoch: 0, members: { a: 1 }, owners: { k: 'b' } })).length, 2);
  });

  it('should add only the move between the calls to the lanes of another checker', async () => {
    const checker = withKeyLives(linearizable(models.register), inShards);
    const log = [500, 1012, 1500].flatMap(shardMove);
    const [life, table] = (await check(checker, [null, 5], log)).problems[0].figures;
    assert.equal(life.title, 'The history of key 0 (shard 0)');
    assert.deepEqual(
      drawn(life).filter((lane) => /^g\d/.test(lane)),
      ['g1 | gives up the shard | sends the shard', 'g2 | takes over the shard'],
    );
    assert.deepEqual(table.rows[0].slice(0, 2), ['shard 0', 2]);
    assert.equal((await check(checker, [null])).valid, false);
    assert.equal((await check(checker, [5], log)).valid, true);
  });

  it('should count more keys than the verdict explains, in ranges of keys', () => {
    const { problems } = check(
      durability(),
      Array.from({ length: 400 }, (_, key) => (key < 60 ? null : 5)),
    );
    assert.deepEqual(problems[0].figures[1].rows, [
      ['keys 0 to 49', 50, { wrong: 50 }, 0, 0],
      ['keys 50 to 99', 50, { wrong: 10 }, 0, 0],
      ['6 other ranges', 300, 0, 0, 0],
    ]);
  });
});
