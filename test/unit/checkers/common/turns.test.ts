/** A longer time limit must not delay a result. The clock of these tests counts how often it is read. */
import assert from 'node:assert/strict';
import { Turns } from '../../../../checkers/common/turns.ts';
import { checkIsolation } from '../../../../checkers/isolation/index.ts';
import { models } from '../../../../checkers/models/index.ts';
import { checkSequential } from '../../../../checkers/weaker/sequential.ts';
import { createRandom } from '../../../../harness/base/random.ts';
import { alone, history } from '../histories.ts';
import { onCountingClock } from '../../../support/clock.ts';

/** Serial transactions, listed session by session. Without the order of sessions, a serial order is hard to find. */
function listBySession() {
  const random = createRandom('by session');
  const store = new Map();
  let written = 0;
  const step = (key) =>
    random.chance(0.5) ? ['r', key, store.get(key) ?? null] : ['w', key, store.set(key, ++written).get(key)];
  const entries = Array.from({ length: 1500 }, () =>
    alone(
      random.int(10),
      'txn',
      Array.from({ length: 4 }, () => step(random.int(300))),
    ),
  );
  return history(...entries.flat().sort(([one], [other]) => one - other));
}

describe('methods that take turns', () => {
  it('should get growing slices, and the last one all the time', async () => {
    const slices = [];
    await onCountingClock(0, () => {
      const turns = new Turns();
      turns.add(10, (remainingMs) => slices.push(`a ${remainingMs()}`) > 4);
      turns.add(1, (remainingMs) => slices.push(`b ${remainingMs()}`) > 3);
      turns.run(
        () => 1000,
        () => false,
      );
    });
    assert.deepEqual(slices, ['a 10', 'b 1', 'a 30', 'b 3', 'a 1000']);
  });

  async function assertNoDelay(valid, check) {
    const short = await onCountingClock(10, () => check(20_000));
    assert.equal(short.result, valid);
    assert.deepEqual(await onCountingClock(10, () => check(600_000)), short);
    assert.equal((await onCountingClock(10, () => check(1))).result, 'unknown');
  }

  it('should prove an isolation level by a stronger one, however long the limit', async () => {
    const entries = listBySession();
    await assertNoDelay(
      true,
      async (timeoutMs) =>
        (await checkIsolation(entries, { consistency: ['serializable'], othersMs: 0, timeoutMs })).valid,
    );
  });

  it('should find a key that is not sequentially consistent behind a hard one, however long the limit', async () => {
    const on = (key, ...call) => alone(...call).map((entry) => [...entry, { key }]);
    const writes = Array.from({ length: 100 }, (_, at) => on('hard', at % 20, 'add', 2 * (at + 1))).flat();
    const entries = history(
      ...writes,
      ...on('hard', 20, 'read', null, 1001),
      ...on('easy', 21, 'read', null, 1),
    );
    await assertNoDelay(
      false,
      (timeoutMs) => checkSequential(entries, { model: models.counter, timeoutMs }).valid,
    );
  });
});
