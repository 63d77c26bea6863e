import assert from 'node:assert/strict';
import { DEFAULTS, ringOptions } from '../../../../targets/hash-ring/options.ts';

describe('options of the hash ring', () => {
  it('should take the limits of a move, and leave the others to Raft', () => {
    assert.deepEqual(ringOptions({ keysAtOnce: 2, maxBatch: 1 }), {
      limits: { ...DEFAULTS, keysAtOnce: 2 },
      raft: { maxBatch: 1 },
    });
  });

  it('should name an impossible limit', () => {
    assert.throws(
      () => ringOptions({ keysPerPage: 0 }),
      /option "keysPerPage" is 0; expected a positive integer/,
    );
  });
});
