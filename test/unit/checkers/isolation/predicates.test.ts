/** Histories in which transactions search for keys by their values, each with a mended one. */
import assert from 'node:assert/strict';
import { checkIsolation } from '../../../../checkers/isolation/index.ts';
import { UsageError } from '../../../../harness/base/errors.ts';
import { alone, history, type Entry } from '../histories.ts';

const ALL = 'true';

/** The invocation of a transaction with these steps. */
const asked = (steps) =>
  steps.map(([f, key, value]) => (f === 'r' || f === 'rp' ? [f, key, null] : [f, key, value]));

const run = (process, ...steps): Entry[] => alone(process, 'txn', asked(steps), steps);
const init = (values): Entry[] => alone(0, 'init', values);

/** Transactions that all overlap, after the first values. */
function concurrent(first, ...transactions) {
  const entries = transactions.map((steps, process) => run(process, ...steps));
  return history(
    ...(first === undefined ? [] : init(first)),
    ...entries.map(([invoke]) => invoke),
    ...entries.map(([, end]) => end),
  );
}

const check = (entries, level = 'serializable') => checkIsolation(entries, { consistency: [level] });
const namesIn = ({ anomalies }) => anomalies.filter(({ isForbidden }) => isForbidden).map(({ name }) => name);

describe('predicate reads', () => {
  const cases = [
    {
      what: 'two searches that each miss what the other transaction wrote',
      anomaly: 'G2',
      explanation: /T1 looked for all values = 1 and did not find y, which T2 had set to 1/,
      make: (found) =>
        concurrent(
          { x: 0, y: 0 },
          [
            ['rp', ['=', 1], {}],
            ['w', 'x', 1],
          ],
          [
            ['rp', ['=', 1], found],
            ['w', 'y', 1],
          ],
        ),
      wrong: {},
      right: { x: 1 },
    },
    {
      what: 'searches that each find what the other transaction inserted',
      anomaly: 'G1c',
      explanation: /T2 looked for all values and found x, which T1 had set to 1/,
      make: (found) =>
        concurrent(
          undefined,
          [
            ['insert', 'x', 1],
            ['rp', ALL, { x: 1, y: 2 }],
          ],
          [
            ['insert', 'y', 2],
            ['rp', ALL, found],
          ],
        ),
      wrong: { x: 1, y: 2 },
      right: { y: 2 },
    },
    {
      what: 'a search that sees only one of two deletions',
      anomaly: 'G-single-item',
      explanation: /did not find y, which T\d had deleted/,
      make: (found) =>
        concurrent(
          { x: 0, y: 0 },
          [
            ['delete', 'x'],
            ['delete', 'y'],
          ],
          [['rp', ALL, found]],
        ),
      wrong: { x: 0 },
      right: {},
    },
    {
      what: 'a search that sees an old value beside a new one',
      anomaly: 'G-single-item',
      explanation: /T1 looked for all values mod 2 = 0 and found x, which T2 set to 4 later/,
      make: (found) =>
        concurrent(
          { x: 0, y: 0 },
          [
            ['w', 'x', 4],
            ['w', 'y', 2],
          ],
          [['rp', ['mod', 2, 0], found]],
        ),
      wrong: { x: 0, y: 2 },
      right: { x: 4, y: 2 },
    },
    {
      what: 'a search that misses a key though each of its values matches',
      anomaly: 'predicate-read-miss',
      explanation:
        /T1 looked for all values mod 2 = 1 and did not find x, though every value of x matches: \[3,5\]/,
      make: (found) => concurrent({ x: 3 }, [['w', 'x', 5]], [['rp', ['mod', 2, 1], found]]),
      wrong: {},
      right: { x: 5 },
    },
    {
      what: 'a search that finds a value that does not match',
      anomaly: 'predicate-read-miss',
      explanation: /T1 looked for all values = 0 and found x with 1, which does not match/,
      make: (found) => concurrent({ x: 0 }, [['w', 'x', 1]], [['rp', ['=', 0], found]]),
      wrong: { x: 1 },
      right: { x: 0 },
    },
    {
      what: 'a search that finds a value that no transaction wrote',
      anomaly: 'garbage-read',
      explanation: /T1 read 7 from x, which no transaction wrote/,
      make: (found) => concurrent({ x: 0 }, [['rp', ALL, found]]),
      wrong: { x: 7 },
      right: { x: 0 },
    },
  ];
  for (const { what, anomaly, explanation, make, wrong, right } of cases) {
    it(`should reject ${what} as ${anomaly}`, async () => {
      const rejected = await check(make(wrong));
      assert.equal(rejected.valid, false);
      assert.deepEqual(namesIn(rejected), [anomaly]);
      assert.match(rejected.anomalies.map(({ examples }) => examples[0].explanation).join('\n'), explanation);
      const mended = await check(make(right));
      assert.deepEqual([mended.valid, mended.anomalies], [true, []]);
    });
  }

  it('should take a read of nil for the unborn version, or for the dead one', async () => {
    const unborn = (value) =>
      concurrent(
        undefined,
        [
          ['insert', 'x', 1],
          ['insert', 'y', 1],
        ],
        [
          ['r', 'x', value],
          ['r', 'y', 1],
        ],
      );
    const dead = (value) =>
      concurrent(
        { x: 0, y: 0 },
        [
          ['delete', 'x'],
          ['w', 'y', 1],
        ],
        [
          ['r', 'x', null],
          ['r', 'y', value],
        ],
      );
    for (const { valid, anomalies } of [await check(unborn(null)), await check(dead(0))]) {
      assert.equal(valid, false);
      assert.equal(anomalies[0].name, 'G-single-item');
    }
    for (const { valid } of [await check(unborn(1)), await check(dead(1))]) assert.equal(valid, true);
  });

  it('should allow phantoms at repeatable read, but no cycle of reads of single keys', async () => {
    const skew = (first, second) =>
      concurrent({ x: 0, y: 0 }, [first, ['w', 'x', 1]], [second, ['w', 'y', 1]]);
    const phantom = await check(skew(['rp', ['=', 1], {}], ['rp', ['=', 1], {}]), 'repeatable-read');
    assert.deepEqual([phantom.valid, phantom.levels.serializable], [true, false]);
    const item = await check(skew(['r', 'y', 0], ['r', 'x', 0]), 'repeatable-read');
    assert.deepEqual([item.valid, namesIn(item)], [false, ['G2-item']]);
  });

  it('should name a cycle by reads of single keys even if a search closes a shorter one', async () => {
    const entries = (value) =>
      concurrent(
        { x: 0, y: 0, z: 0 },
        [
          ['rp', ['=', 1], {}],
          ['r', 'y', 0],
          ['w', 'x', 1],
        ],
        [
          ['rp', ['=', 1], {}],
          ['r', 'z', 0],
          ['w', 'y', 1],
        ],
        [
          ['r', 'x', value],
          ['w', 'z', 1],
        ],
      );
    assert.deepEqual(namesIn(await check(entries(0))), ['G2-item']);
    assert.deepEqual(namesIn(await check(entries(1))), ['G2']);
  });

  it('should prove a long history in which keys change again and again, or name the remedy', async () => {
    const rounds = Array.from({ length: 400 }, (_, round) => [
      ...run(1, ['insert', 'x', round]),
      ...run(2, ['rp', ALL, { x: round }], ['delete', 'x']),
      ...run(3, ['rp', ALL, {}]),
    ]).flat();
    assert.equal((await check(history(...rounds), 'strict-serializable')).valid, true);
    const stale = history(...rounds, ...run(3, ['rp', ALL, { x: 0 }]));
    assert.equal((await check(stale, 'strict-serializable')).valid, false);
    const { valid, why } = await checkIsolation(history(...rounds), { timeoutMs: 0 });
    assert.equal(valid, 'unknown');
    assert.match(why, /^several versions of x could explain .* change each key only once after `init`/);
  });

  it('should take an `init` that overlaps a read for an ordinary transaction', async () => {
    const [[begin, end], [ask, answer]] = [init({ x: 0 }), run(1, ['rp', ALL, {}])];
    assert.equal((await check(history(begin, ask, end, answer), 'strict-serializable')).valid, true);
    assert.equal((await check(history(begin, end, ask, answer))).valid, false);
  });

  it('should reject a response to `init` with another value, but not one that leaves keys out', async () => {
    const entries = (got) => history(...alone(0, 'init', { x: 0, y: 0 }, got), ...run(1, ['r', 'x', 0]));
    assert.deepEqual(namesIn(await check(entries({ x: 0, y: 1 }))), ['wrong-response']);
    assert.equal((await check(entries({ x: 0 }))).valid, true);
  });

  it('should count a crashed transaction only if a search shows it', async () => {
    const entries = (found) =>
      history(
        ...init({ x: 0, y: 0 }),
        [
          1,
          'invoke',
          'txn',
          [
            ['delete', 'x'],
            ['delete', 'y'],
          ],
        ],
        [
          1,
          'info',
          'txn',
          [
            ['delete', 'x'],
            ['delete', 'y'],
          ],
        ],
        ...run(2, ['rp', ALL, found]),
      );
    for (const found of [{ x: 0, y: 0 }, {}]) assert.equal((await check(entries(found))).valid, true);
    assert.equal((await check(entries({ x: 0 }))).valid, false);
  });

  it('should try both orders of changes that overlap', async () => {
    const changes = concurrent({ x: 0 }, [['w', 'x', 1]], [['w', 'x', 2]]);
    const entries = (...found) => [
      ...changes,
      ...history(...found.flatMap((value) => run(3, ['rp', ALL, { x: value }]))).map((entry) => ({
        ...entry,
        index: entry.index + changes.length,
      })),
    ];
    for (const value of [1, 2]) {
      assert.equal((await check(entries(value, value), 'strict-serializable')).valid, true);
      assert.equal((await check(entries(value, 3 - value), 'strict-serializable')).valid, false);
    }
  });

  it('should recognise such a history by any of its steps, also late', async () => {
    for (const step of [
      ['insert', 'y', 1],
      ['delete', 'x'],
      ['rp', ALL, { 1: 5 }],
    ]) {
      const { kind, valid } = await check(history(...run(0, ['w', 1, 5]), ...run(1, ['r', '1', 5], step)));
      assert.deepEqual([kind, valid], ['closed-predicate', true]);
    }
    assert.equal(
      (await check(history(...init({ x: 0 }), ...run(1, ['r', 'x', 0])))).kind,
      'closed-predicate',
    );
    assert.equal(
      (await check(history(...run(0, ['w', 'x', 0]), ...run(1, ['r', 'x', 0])))).kind,
      'rw-register',
    );
  });

  const malformed = [
    {
      step: ['rp', ['<', 3], {}],
      expected: /operation 3 has the predicate \["<",3\]; expected "true", \["=", value\]/,
    },
    { step: ['rp', ['mod', 0, 1], {}], expected: /operation 3 has the predicate \["mod",0,1\]; expected/ },
    {
      step: ['rp', ALL, [1]],
      expected: /operation 3 has a predicate read that found \[1\]; expected keys with values/,
    },
    {
      step: ['append', 'x', 1],
      expected: /operation 3 has the step \["append","x",1\]; expected \["r", key, value\]/,
    },
    { step: ['delete'], expected: /operation 3 has the step \["delete".*; expected/ },
  ];
  for (const { step, expected } of malformed) {
    it(`should refuse the step ${JSON.stringify(step)}`, async () => {
      await assert.rejects(check(history(...init({ x: 0 }), ...run(1, step))), (error) => {
        assert(error instanceof UsageError);
        assert.match(error.message, expected);
        return true;
      });
    });
  }

  it('should refuse independent objects', async () => {
    const entries = history(...init({ x: 0 })).map((entry) => ({ ...entry, key: 'a' }));
    await assert.rejects(check(entries), /operation 0 belongs to the object "a"; expected one set of keys/);
  });
});
