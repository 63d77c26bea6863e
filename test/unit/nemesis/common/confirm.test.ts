import assert from 'node:assert/strict';
import { combineConfirmations, maskedBecause } from '../../../../nemesis/common/confirm.ts';

const SEEN = { confirmed: true, evidence: 'seen' };
const MISSED = { confirmed: false, evidence: 'missed' };
const MASKED = maskedBecause('down');

describe('a fault of several parts', () => {
  it('should be confirmed only if each part is', () => {
    assert.equal(combineConfirmations([SEEN, SEEN]).confirmed, true);
    assert.deepEqual(combineConfirmations([SEEN, MISSED]), { confirmed: false, evidence: 'seen; missed' });
  });

  it('should leave out a masked part, unless all are masked', () => {
    assert.equal(combineConfirmations([SEEN, MASKED]).confirmed, true);
    assert.deepEqual(combineConfirmations([MASKED]), { confirmed: false, masked: true, evidence: 'down' });
  });
});
