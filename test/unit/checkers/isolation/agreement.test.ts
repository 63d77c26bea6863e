/**
 * The checker of isolation levels against the oracle, on known anomalies and on random histories. By hand,
 * `npx node test/tools/fuzz/isolation.ts` compares them on many more.
 */
import assert from 'node:assert/strict';
import { checkIsolation } from '../../../../checkers/isolation/index.ts';
import { levels, strongerThan, weakestOf } from '../../../../checkers/isolation/levels.ts';
import { createRandom } from '../../../../harness/base/random.ts';
import { compare, oneLevel, withAssumptions } from './agreement.ts';
import { history as createHistory } from '../histories.ts';
import { ANOMALIES, append, read, run } from './anomalies.ts';
import { bruteForce } from '../../../support/isolation/brute-force.ts';
import { randomPredicates } from './random-predicates.ts';
import { randomTransactions } from './random-transactions.ts';
import { SUBTLE_ANOMALIES } from './subtle-anomalies.ts';
import { sized } from '../../../support/size.ts';

const RUNS = sized({ quick: 300, full: 4000 });
const ALONE_RUNS = sized({ quick: 100, full: 1500 });
const EQUAL_RUNS = sized({ quick: 150, full: 2000 });
const REASON_RUNS = sized({ quick: 150, full: 1500 });

/** The history in which a value stands for another one too. */
function replace(history, value, by) {
  const inStep = (item) => (Array.isArray(item) ? item.map(inStep) : item === value ? by : item);
  return history.map((entry) => {
    return { ...entry, value: entry.value.map(([f, key, item]) => [f, key, inStep(item)]) };
  });
}

describe('checkIsolation', () => {
  for (const { name, forbiddenBy, history, wrong, right } of [...ANOMALIES, ...SUBTLE_ANOMALIES]) {
    it(`should find ${name}`, async () => {
      const failing = async (result) => {
        const { levels: found } = await checkIsolation(history(result), { consistency: levels });
        return levels.filter((level) => found[level] !== true);
      };
      const stronger = new Set(forbiddenBy.flatMap(strongerThan));
      const expected = levels.filter((level) => stronger.has(level));
      assert.deepEqual(await failing(wrong), expected);
      assert.deepEqual(await failing(right), []);
    });
  }

  it("should not count a read of the transaction's own later append towards a lost update", async () => {
    const listNames = async (first, second) => {
      const { anomalies } = await checkIsolation(
        createHistory(
          ...run(0, [read('x', first), append('x', 1), append('x', 2)]),
          ...run(1, [read('x', second), append('x', 3)]),
        ),
      );
      return anomalies.map(({ name }) => name);
    };
    assert.deepEqual(await listNames([1], [1, 2]), ['future-read']);
    assert.ok((await listNames([], [])).includes('lost-update'));
  });

  for (const generate of [randomTransactions, randomPredicates]) {
    it(`should agree with brute force, and give true proofs: ${generate.name}`, async () => {
      const tallies = new Map();
      for (let seed = 0; seed < RUNS; seed++)
        assert.equal(await compare(generate, seed, {}, tallies), undefined);
      for (const level of ['repeatable-read', 'snapshot-isolation', 'serializable', 'strict-serializable']) {
        const tally = tallies.get(level);
        assert.ok(Math.min(tally.true, tally.false) > RUNS / 10, `${level}: ${JSON.stringify(tally)}`);
      }
    });

    it(`should agree with brute force on one level alone, with and without times: ${generate.name}`, async () => {
      for (let seed = 0; seed < ALONE_RUNS; seed++)
        assert.equal(await compare(generate, seed, oneLevel(seed)), undefined);
    });

    it(`should give true proofs under assumptions about the order of versions: ${generate.name}`, async () => {
      for (let seed = 0; seed < ALONE_RUNS; seed++)
        assert.equal(await compare(generate, seed, withAssumptions(seed)), undefined);
    });
  }

  it('should give a reason for each of the weakest levels that fail', async () => {
    let failing = 0;
    for (let seed = 0; seed < REASON_RUNS; seed++) {
      const { levels: found, violated } = await checkIsolation(randomTransactions(createRandom(seed)), {
        consistency: levels,
      });
      const weakest = weakestOf(levels.filter((level) => found[level] === false));
      assert.deepEqual(
        violated.map(({ level }) => level),
        weakest,
        `seed ${seed}`,
      );
      assert.ok(violated.every(({ example }) => example.explanation !== ''));
      failing += weakest.length;
    }
    assert.ok(failing > REASON_RUNS / 4, `${failing}`);
  });

  it('should reject no level because some transactions wrote the same value', async () => {
    let rejected = 0;
    for (let seed = 0; seed < EQUAL_RUNS; seed++) {
      const random = createRandom(seed);
      const history = randomTransactions(random);
      const holds = bruteForce(history);
      const [one, other] = [1 + random.int(8), 1 + random.int(8)];
      const { levels: found } = await checkIsolation(replace(history, one, other));
      const wrong = levels.filter((level) => found[level] === false && holds[level]);
      assert.deepEqual(wrong, [], `seed ${seed}`);
      if (one !== other && found['strict-serializable'] === false) rejected++;
    }
    assert.ok(rejected > EQUAL_RUNS / 4, `${rejected}`);
  });
});
