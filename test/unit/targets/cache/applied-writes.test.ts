import assert from 'node:assert/strict';
import { AppliedWrites } from '../../../../targets/cache/applied-writes.ts';

const id = (write, oldest = write, session = 5, server = 'n2') => ({ server, session, write, oldest });

describe('the writes that the store has applied', () => {
  it('should recognise a copy, also when it has forgotten the write, and take one that was overtaken', () => {
    const applied = new AppliedWrites();
    applied.add(id(2, 1));
    assert.deepEqual([applied.isNew(id(2, 1)), applied.isNew(id(1))], [false, true]);
    applied.add(id(3));
    assert.deepEqual(applied.all(), [id(3)]);
    assert.deepEqual([applied.isNew(id(2, 1)), applied.isNew(id(4))], [false, true]);
  });

  it('should refuse the writes of an earlier session, but not those of another server', () => {
    const applied = new AppliedWrites();
    applied.add(id(7));
    applied.add(id(1, 1, 6));
    const writes = [id(8), id(2, 2, 6), id(1, 1, 4, 'n3')];
    assert.deepEqual(
      writes.map((write) => applied.isNew(write)),
      [false, true, true],
    );
  });
});
