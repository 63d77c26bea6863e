import assert from 'node:assert/strict';
import type { Random } from '../../../../harness/base/random.ts';
import { labelled, randomAt } from '../../../../harness/generator/draws.ts';

const some = (random: Random, count: number): number[] => Array.from({ length: count }, () => random.next());

describe('the draws of a stream', () => {
  it('should equal fresh draws, whatever was drawn before', () => {
    const draws = labelled('x');
    const questions = [
      ['a', 0, 2],
      ['a', 0, 5],
      ['a', 0, 1],
      ['a', 1, 3],
      ['b', 1, 3],
      ['a', 0, 6],
    ] as const;
    for (const [seed, position, count] of questions)
      assert.deepEqual(some(draws.at(seed, position), count), some(randomAt(seed, position), count));
    assert.deepEqual(some(draws.at('a', 0).fork('y'), 2), some(randomAt('a', 0).fork('y'), 2));
  });

  it('should go on undisturbed while another position is asked for', () => {
    const draws = labelled('x');
    const first = draws.at('a', 0);
    const before = some(first, 2);
    assert.notDeepEqual(some(draws.at('a', 1), 2), before);
    assert.deepEqual([...before, ...some(first, 2)], some(randomAt('a', 0), 4));
  });

  it('should follow the seed of the context', () => {
    const draws = labelled(7);
    assert.deepEqual(
      ['a', 'a', 'b'].map((outer) => draws.seedIn(outer)),
      ['a/7', 'a/7', 'b/7'],
    );
  });
});
