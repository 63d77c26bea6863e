import assert from 'node:assert/strict';
import { findPlace } from '../../../../../harness/history/external/races.ts';
import { toFinding } from '../../../../../harness/races/search/stored-finding.ts';
import { run } from '../runs.ts';

describe('toFinding', () => {
  const SEND = 'POST /api/sendOTP';
  const statements = ['SELECT * FROM code', '!UPDATE code SET used = true'].map((text) => [0, text]);
  const trial = run('a:ok a:ok', [], statements, { requests: [SEND, SEND], waited: [] });
  const places = [11, 12].map((line) => ({ file: 'otp.ts', line }));
  const confirm = (anomaly) => toFinding(anomaly, { schedule: { order: [0, 1] }, trial, places });

  it('should take the line of a leak from the statement that has begun the transaction', () => {
    const leaking = { ...trial, sent: trial.sent.toReversed(), leaks: [trial.sent[0]] };
    const finding = toFinding({ origin: SEND }, { schedule: { order: [0, 1] }, trial: leaking, places });
    assert.equal(findPlace(finding).line, 12);
  });

  it('should take its line from the read that has decided, and otherwise from the hold', () => {
    assert.equal(findPlace(confirm({ origin: 'code', decidedBy: trial.sent[0] })).line, 11);
    assert.equal(findPlace(confirm({ origin: 'code' })).line, 12);
  });

  it('should store no field that only the search needs', () => {
    const finding = confirm({
      kind: 'used twice',
      origin: 'code',
      decidedBy: trial.sent[0],
      isUnread: false,
    });
    assert.deepEqual(Object.keys(finding), ['kind', 'origin', 'requests', 'outcomes', 'statements']);
  });
});
