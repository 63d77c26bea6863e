/** Locks of one participant: who waits, who is refused, and that no circle of waiting transactions can arise. */
import assert from 'node:assert/strict';
import { createRandom } from '../../../../../harness/base/random.ts';
import { LockTable } from '../../../../../targets/lib/transactions/locks.ts';

const claim = (transaction, keys, age = transaction) => ({
  transaction,
  age,
  keys: new Map(Object.entries(keys)),
});
const READ = false;
const WRITE = true;

/** The claims that have their locks, or were refused. */
function watch(table) {
  const answers = new Map();
  return {
    answers,
    ask: (wanted) => void table.acquire(wanted).then((granted) => answers.set(wanted.transaction, granted)),
    settled: async () => {
      await new Promise((resolve) => setImmediate(resolve));
      return Object.fromEntries(answers);
    },
  };
}

describe('locks', () => {
  it('should let readers share a key, and give it to one writer alone', async () => {
    const table = new LockTable();
    const { ask, settled } = watch(table);
    ask(claim(5, { x: READ }));
    ask(claim(4, { x: READ, y: WRITE }));
    ask(claim(3, { x: WRITE }));
    assert.deepEqual(await settled(), { 4: true, 5: true });
    table.release(5);
    assert.deepEqual(await settled(), { 4: true, 5: true });
    table.release(4);
    assert.deepEqual(await settled(), { 3: true, 4: true, 5: true });
  });

  it('should let a transaction wait for younger ones only', async () => {
    const table = new LockTable();
    const { ask, settled } = watch(table);
    ask(claim(5, { x: WRITE }));
    ask(claim(6, { x: WRITE }));
    ask(claim(4, { x: WRITE }));
    assert.deepEqual(await settled(), { 5: true, 6: false });
    table.release(5);
    assert.deepEqual(await settled(), { 4: true, 5: true, 6: false });
  });

  it('should give a holder its locks again at once, and a stronger one only without other readers', async () => {
    const table = new LockTable();
    await table.acquire(claim(5, { x: READ, y: READ }));
    await table.acquire(claim(4, { y: READ }));
    assert.equal(await table.acquire(claim(5, { x: WRITE })), true);
    void table.acquire(claim(3, { x: WRITE }));
    assert.equal(await table.acquire(claim(5, { x: WRITE, y: READ })), true);
    assert.equal(await table.acquire(claim(5, { y: WRITE })), false);
  });

  it('should count the age of the first attempt', async () => {
    const table = new LockTable();
    const { ask, settled } = watch(table);
    ask(claim(5, { x: WRITE }));
    ask(claim(9, { x: WRITE }, 1));
    table.release(5);
    assert.deepEqual(await settled(), { 5: true, 9: true });
  });

  it('should end the wait of a released transaction without the locks', async () => {
    const table = new LockTable();
    const { ask, settled } = watch(table);
    ask(claim(5, { x: WRITE }));
    ask(claim(4, { x: WRITE }));
    table.release(4);
    assert.deepEqual(await settled(), { 4: false, 5: true });
    table.release(5);
    ask(claim(6, { x: WRITE }));
    assert.deepEqual(await settled(), { 4: false, 5: true, 6: true });
  });

  it('should never share a written key, nor let transactions wait in a circle', async () => {
    const random = createRandom(1);
    for (let round = 0; round < 300; round++) {
      const tables = [new LockTable(), new LockTable(), new LockTable()];
      const claims = Array.from({ length: 8 }, (_, transaction) =>
        tables.map(() =>
          claim(transaction, { x: random.chance(0.5), [random.pick(['y', 'z'])]: true }, random.int(99)),
        ),
      );
      const open = new Map(claims.map((_, transaction) => [transaction, []]));
      const requests = claims.flatMap((own, transaction) =>
        own.map((one, place) => [transaction, place, one]),
      );
      const age = claims.map(() => random.next());
      for (const [transaction, place, one] of random.shuffle(requests)) {
        const wanted = { ...one, age: age[transaction] };
        void tables[place]
          .acquire(wanted)
          .then((isGranted) => ((open.get(transaction) ?? [])[place] = isGranted));
      }
      while (open.size > 0) {
        await new Promise((resolve) => setImmediate(resolve));
        for (const [place] of tables.entries()) {
          const holders = [...open]
            .filter(([, answers]) => answers[place] === true)
            .map(([one]) => claims[one][place]);
          const writers = holders.filter(({ keys }) => keys.get('x') === WRITE);
          const users = holders.filter(({ keys }) => keys.has('x'));
          assert.ok(writers.length === 0 || users.length === 1, 'a writer shares its key');
        }
        const isOver = ([, answers]) =>
          answers.includes(false) || tables.every((_, place) => answers[place] === true);
        const over = [...open].find(isOver) ?? assert.fail(`${open.size} transactions wait for one another`);
        open.delete(over[0]);
        for (const table of tables) table.release(over[0]);
      }
    }
  });
});
