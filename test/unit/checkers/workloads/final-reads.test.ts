/** Which reads of a set are final, and what is said about an element that they lack. */
import assert from 'node:assert/strict';
import { set, setFull } from '../../../../checkers/index.ts';
import { alone, history, type Entry } from '../histories.ts';
import { verdictOf } from './any-history.ts';

const PAUSE = 'pause';
const read = (process: number, elements: readonly number[], node?: string): Entry[] => [
  [process, 'invoke', 'read'],
  [process, 'ok', 'read', elements, node === undefined ? {} : { node }],
];
const together = (...reads: readonly Entry[][]): Entry[] =>
  [0, 1].flatMap((end) => reads.map((one) => one[end]));

for (const checker of [set, setFull()]) {
  /** The titles of the problems after an addition of 1. A pause lasts ten seconds. */
  function found(...steps: readonly (Entry[] | typeof PAUSE)[]): string[] {
    const all = [alone(9, 'add', 1), ...steps];
    const pauses = all.flatMap((step, place) =>
      step === PAUSE ? [] : step.map(() => all.slice(0, place).filter((one) => one === PAUSE).length),
    );
    const entries = history(...all.filter((step) => step !== PAUSE).flat());
    const timed = entries.map((entry) => ({ ...entry, time: entry.time + 1e10 * pauses[entry.index] }));
    const { valid, problems } = verdictOf(checker, timed);
    assert.equal(valid, problems.length === 0);
    return problems.map(({ title }) => title);
  }

  describe(`the final reads of ${checker.name}`, () => {
    it('should all count if they overlap, in any order', () => {
      const missing = ['Element 1 is missing in 1 final read'];
      assert.deepEqual(found(together(read(0, []), read(1, [1]))), missing);
      assert.deepEqual(found(together(read(0, [1]), read(1, []))), missing);
      assert.deepEqual(found(together(read(0, [1]), read(1, [1]))), []);
    });

    it('should tell an element that is lost from one that some nodes lack', () => {
      const on = (...shown: number[][]): string[] =>
        found(...shown.map((own, n) => read(n, own, `n${n + 1}`)));
      assert.deepEqual(on([1], [], [1]), ['Element 1 is missing on n2']);
      assert.deepEqual(on([], [1], []), ['Element 1 is missing on n1 and n3']);
      assert.deepEqual(on([], [], []), ['Element 1 was lost']);
      assert.deepEqual(on([1], [1], [1]), []);
    });

    it('should let a node catch up', () => {
      assert.deepEqual(found(read(0, [], 'n1'), read(1, [1], 'n2'), read(2, [1], 'n1')), []);
      assert.deepEqual(found(read(0, [], 'n1'), PAUSE, read(1, [1], 'n2')), []);
      assert.deepEqual(found(read(0, [], 'n1'), alone(9, 'add', 2), read(1, [1, 2], 'n2')), []);
    });

    it('should take processes for nodes once the set had time to settle', () => {
      assert.deepEqual(found(read(0, []), read(1, [1])), []);
      assert.deepEqual(found(PAUSE, read(0, []), read(1, [1])), ['Element 1 is missing in 1 final read']);
      assert.deepEqual(found(PAUSE, read(0, []), read(0, [1])), []);
    });

    it('should take a broadcast for an addition', () => {
      assert.deepEqual(found(alone(9, 'broadcast', 2), read(0, [1])), ['Element 2 was lost']);
      assert.deepEqual(found(alone(9, 'broadcast', 2), read(0, [1, 2])), []);
    });
  });
}
