import assert from 'node:assert/strict';
import { assertKnown, isNamed } from '../../../../../harness/races/planning/selection.ts';

describe('the names of recorded requests', () => {
  const [SEND, VERIFY, FORMER] = ['sendOTP', 'verifyOTP', ':id'].map((part) => `POST /api/${part}`);

  it('should match the names that the regressions of releases have', () => {
    assert.ok(isNamed([SEND, SEND], [FORMER, FORMER]));
    assert.ok(isNamed([SEND, VERIFY], [FORMER, `another ${FORMER}`]));
    assertKnown([SEND, VERIFY], { only: [[FORMER, `another ${FORMER}`]], record: 'npm test' });
  });

  it('should match no other route', () => {
    assert.ok(!isNamed([SEND, SEND], [VERIFY, VERIFY]));
    assert.ok(!isNamed(['POST /api/send'], [FORMER]));
    assert.throws(() => assertKnown([SEND], { only: [[VERIFY]], tests: 'npm test' }), /has no request/);
  });
});
