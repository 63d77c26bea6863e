import assert from 'node:assert/strict';
import { assertKnownRequests, matchesGivenNames } from '../../../../../harness/races/planning/selection.ts';

describe('the names of recorded requests', () => {
  const [SEND, VERIFY, FORMER] = ['sendOTP', 'verifyOTP', ':id'].map((part) => `POST /api/${part}`);

  it('should match the names that the regressions of releases have', () => {
    assert.ok(matchesGivenNames([SEND, SEND], [FORMER, FORMER]));
    assert.ok(matchesGivenNames([SEND, VERIFY], [FORMER, `another ${FORMER}`]));
    assertKnownRequests([SEND, VERIFY], { only: [[FORMER, `another ${FORMER}`]], record: 'npm test' });
  });

  it('should match no other route', () => {
    assert.ok(!matchesGivenNames([SEND, SEND], [VERIFY, VERIFY]));
    assert.ok(!matchesGivenNames(['POST /api/send'], [FORMER]));
    assert.throws(
      () => assertKnownRequests([SEND], { only: [[VERIFY]], tests: 'npm test' }),
      /has no request/,
    );
  });
});
