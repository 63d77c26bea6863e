import assert from 'node:assert/strict';
import { findPlace } from '../../../../../harness/history/external/races.ts';
import { RouteNames } from '../../../../../harness/races/planning/route-names.ts';
import { toFinding } from '../../../../../harness/races/search/stored-finding.ts';
import { createProfile, run } from '../runs.ts';

describe('toFinding', () => {
  const SEND = 'POST /api/sendOTP';
  const statements = ['SELECT * FROM code', '!UPDATE code SET used = true'].map((text) => [0, text]);
  const trial = run('a:ok a:ok', [], statements, { requests: [SEND, SEND], waited: [] });
  const places = [11, 12].map((line) => ({ file: 'otp.ts', line }));
  const routes = new RouteNames(createProfile().ignored);
  const confirm = (anomaly) => toFinding(anomaly, { schedule: { order: [0, 1] }, trial, places }, routes);

  it('should keep the name that known failures have for a recorded request', () => {
    const listFormer = (origin) => confirm({ kind: 'serial error', origin }).formerNames;
    assert.deepEqual(listFormer(SEND), [{ kind: 'serial error', origin: 'POST /api/:id' }]);
    assert.equal(listFormer('payment'), undefined);
  });

  it('should keep that name also for a warning that has got the code of its error', () => {
    const formerNames = [{ kind: 'serial error', origin: SEND }];
    const finding = confirm({ kind: 'serial error', origin: `${SEND}, error 1062`, formerNames });
    assert.deepEqual(finding.formerNames, [
      ...formerNames,
      { kind: 'serial error', origin: 'POST /api/:id, error 1062' },
      { kind: 'serial error', origin: 'POST /api/:id' },
    ]);
  });

  it('should take the line of a leak from the statement that has begun the transaction', () => {
    const leaking = { ...trial, sent: trial.sent.toReversed(), leaks: [trial.sent[0]] };
    const finding = toFinding(
      { origin: SEND },
      { schedule: { order: [0, 1] }, trial: leaking, places },
      routes,
    );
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
