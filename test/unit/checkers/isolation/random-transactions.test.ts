/**
 * Tests that the random histories have what a checker may stumble over, and that each level holds for many of them and
 * fails for many.
 */
import assert from 'node:assert/strict';
import { levels } from '../../../../checkers/isolation/levels.ts';
import { pairCalls } from '../../../../harness/history/operation.ts';
import { createRandom } from '../../../../harness/base/random.ts';
import { bruteForce } from '../../../support/isolation/brute-force.ts';
import { randomTransactions } from './random-transactions.ts';

const RUNS = 3000;
const histories = Array.from({ length: RUNS }, (_, seed) => randomTransactions(createRandom(seed)));

/** The share of the histories for which this is true. */
const share = (isTrue) => histories.filter(isTrue).length / RUNS;
const steps = (history) => pairCalls(history).flatMap(({ completion }) => completion.value);
const isList = (history) => steps(history).some(([f]) => f === 'append');

/** Whether a committed transaction appended an element that no read returned. */
function hasUnreadAppend(history) {
  const read = new Set(steps(history).flatMap(([f, , value]) => (f === 'r' ? value : [])));
  const committed = history.filter(({ type }) => type === 'ok');
  return committed.some(({ value }) => value.some(([f, , element]) => f === 'append' && !read.has(element)));
}

describe('randomTransactions', () => {
  it('should give histories of every kind', () => {
    const kinds = {
      lists: isList,
      registers: (history) => steps(history).some(([f]) => f === 'w'),
      'unread appends': hasUnreadAppend,
      crashes: (history) => history.some(({ type }) => type === 'info'),
      aborts: (history) => history.some(({ type }) => type === 'fail'),
      overlaps: (history) =>
        history.some(({ type }, at) => type === 'invoke' && history[at - 1]?.type === 'invoke'),
      'no overlaps': (history) => history.every(({ type }, at) => (type === 'invoke') === (at % 2 === 0)),
      'a single process': (history) => new Set(history.map(({ process }) => process)).size === 1,
    };
    for (const [kind, isTrue] of Object.entries(kinds)) {
      assert.ok(share(isTrue) > 0.05, `${kind}: ${share(isTrue)}`);
      assert.ok(share(isTrue) < 0.95, `${kind}: ${share(isTrue)}`);
    }
  });

  it('should give histories for which each level holds, and others for which it fails', () => {
    const lists = histories.filter(isList).map((one) => bruteForce(one));
    for (const level of levels) {
      const holding = lists.filter((holds) => holds[level]).length / lists.length;
      assert.ok(holding > 0.3 && holding < 0.99, `${level} holds for a share of ${holding}`);
    }
  });
});
