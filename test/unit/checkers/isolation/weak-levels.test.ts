/** The weak levels on histories that are too large for brute force, against their axioms without any shortcut. */
import assert from 'node:assert/strict';
import { checkIsolation } from '../../../../checkers/isolation/index.ts';
import { createRandom } from '../../../../harness/base/random.ts';
import { history } from '../histories.ts';
import { sized } from '../../../support/size.ts';

const RUNS = sized({ quick: 30, full: 150 });
const TRANSACTIONS = 60;
const KEYS = 24;

/** Transaction 0 wrote the initial values, and the others write their own number. A few reads are stale. */
function randomRun(random) {
  const sessions = random.pick([2, 8, 100]);
  const versions = Array.from({ length: KEYS }, () => [0]);
  const staleness = random.pick([0.01, 0.03, 0.1]);
  const all = [{ session: -1, reads: [], writes: [...versions.keys()] }];
  for (let number = 1; number <= TRANSACTIONS; number++) {
    const some = (count) => random.shuffle([...versions.keys()]).slice(0, count);
    const reads = some(random.int(5)).map((key) => {
      return { key, from: versions[key].at(random.chance(staleness) ? -2 : -1) ?? 0 };
    });
    const writes = some(random.chance(0.05) ? 20 : random.int(4));
    for (const key of writes) versions[key].push(number);
    all.push({ session: random.int(sessions), reads, writes });
  }
  return all;
}

function holds(all, level) {
  const direct = all.map(({ session, reads }, number) => [
    ...reads.map(({ from }) => from),
    ...[...all.keys()].filter((other) => other < number && (other === 0 || all[other].session === session)),
  ]);
  const past = [];
  for (const seen of direct) past.push([...new Set([...seen, ...seen.flatMap((other) => past[other])])]);
  const before = direct.map((seen) => [...seen]);
  for (const [number, { reads }] of all.entries()) {
    for (const [at, { key, from }] of reads.entries()) {
      const readBefore = reads.slice(0, at).map((read) => read.from);
      const sight = { 'read-committed': readBefore, 'read-atomic': direct[number], causal: past[number] }[
        level
      ];
      before[from].push(...sight.filter((other) => other !== from && all[other].writes.includes(key)));
    }
  }
  const placed = new Set();
  const next = () =>
    before.findIndex((others, one) => !placed.has(one) && others.every((other) => placed.has(other)));
  for (let one = next(); one !== -1; one = next()) placed.add(one);
  return placed.size === all.length;
}

/** One session after another, so that the order of the entries helps no checker. */
function historyOf(all) {
  const sorted = [...all.entries()].slice(1).sort(([, one], [, other]) => one.session - other.session);
  return history(
    ...sorted.flatMap(([number, { session, reads, writes }]) => {
      const steps = [
        ...reads.map(({ key, from }) => ['r', key, from]),
        ...writes.map((key) => ['w', key, number]),
      ];
      return ['invoke', 'ok'].map((type) => [session, type, 'txn', steps]);
    }),
  );
}

describe('checkIsolation of one weak level', () => {
  for (const level of ['read-committed', 'read-atomic', 'causal']) {
    it(`should agree with the axiom of ${level}, and show a cycle for each violation`, async () => {
      let passed = 0;
      for (let seed = 0; seed < RUNS; seed++) {
        const all = randomRun(createRandom(seed));
        const options = { consistency: [level], othersMs: 0, isTimed: false, init: 0 };
        const { valid, violated, levels } = await checkIsolation(historyOf(all), options);
        assert.equal(valid, holds(all, level), `seed ${seed}`);
        assert.equal(levels.serializable, valid || level === 'causal' ? 'unknown' : false);
        if (valid) passed++;
        else {
          const { cycle } = violated[0].example;
          assert.ok(
            cycle.length > 1 && cycle.every(({ from }, at) => from === cycle.at(at - 1).to),
            `seed ${seed}`,
          );
        }
      }
      assert.ok(passed > RUNS / 10 && passed < RUNS - RUNS / 10, `${passed} passed`);
    });
  }
});
