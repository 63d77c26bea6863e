/** Reads of keys with siblings that miss an acknowledged change, and deleted siblings that come back. */
import assert from 'node:assert/strict';
import { freshReads } from '../../../../checkers/durability/fresh-reads.ts';
import { durability } from '../../../../checkers/index.ts';
import { alone, type Entry } from '../histories.ts';
import { judged } from '../workloads/any-history.ts';

const write = (value, replaced = []) => alone(0, 'write', value, replaced);
const remove = (replaced) => alone(0, 'delete', null, replaced);
const read = (values) => alone(1, 'read', null, values);
const open = (f, value = null): Entry[] => [
  [0, 'invoke', f, value],
  [0, 'info', f, value],
];

describe('fresh-reads', () => {
  const valid = (...calls) => judged(freshReads(), ...calls.flat()).valid;

  it('should judge every read, and not only the last', () => {
    assert.equal(valid(write(1), read([]), read([1])), false);
    assert.equal(valid(write(1), read([1]), read([1])), true);
  });

  it('should demand the newest acknowledged value, or one that replaced it', () => {
    assert.equal(valid(write(1), write(2, [1]), read([1])), false);
    assert.equal(valid(write(1), write(2, [1]), read([2])), true);
    assert.equal(valid(write(1), open('write', 2), read([2]), read([1])), true);
  });

  it('should demand that an acknowledged delete is seen', () => {
    assert.equal(valid(write(1), remove([1]), read([1]), read([])), false);
    assert.equal(valid(write(1), remove([1]), read([])), true);
  });

  it('should not excuse a missing value by a delete that began later', () => {
    assert.equal(valid(write(1), read([]), remove([1])), false);
    assert.equal(valid(write(1), open('delete'), read([])), true);
  });

  it('should not pass without a strict read after a write', () => {
    assert.equal(valid(read([]), write(1)), 'unknown');
    const never = freshReads(() => false);
    assert.equal(judged(never, ...write(1), ...read([1])).valid, 'unknown');
  });
});

describe('durability of deleted siblings', () => {
  const titles = (...calls) =>
    judged(durability({ siblings: true }), ...calls.flat()).problems.map(({ title }) => title);

  it('should report a deleted value that is back', () => {
    assert.deepEqual(titles(write(1), remove([1]), read([1])), ['Value 1 was resurrected']);
    assert.deepEqual(titles(write(1), remove([1]), read([])), []);
  });

  it('should report a value that vanished with a delete that had not seen it', () => {
    assert.deepEqual(titles(write(1), write(2), remove([1]), read([])), ['Value 2 was lost']);
    assert.deepEqual(titles(write(1), write(2), remove([1]), read([2])), []);
  });
});
