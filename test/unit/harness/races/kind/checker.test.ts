import assert from 'node:assert/strict';
import { races } from '../../../../../harness/races/kind/checker.ts';
import { requireEvidence } from '../../../../../harness/history/examined.ts';
import { nameFailuresOfCheck } from '../../../../../harness/store/results.ts';

const PAIRS = [
  { requests: ['pay', 'pay'], state: 'passed', schedules: 3 },
  { requests: ['pay', 'view'], state: 'independent', schedules: 0 },
];
const CLEAN = {
  requests: ['pay', 'view'],
  pairs: PAIRS,
  breaks: 2,
  findings: [],
  doubts: [],
  noise: [],
  notes: [],
};
const HELD = { file: 'shop.ts', line: 12 };
const FAILURE = {
  severity: 'failure',
  kind: 'duplicate row',
  origin: 'payment',
  sentence: 'pay and pay at once left 2 rows in `payment`',
  remedy: 'Add a unique constraint.',
  requests: ['pay', 'pay'],
  statements: [{ place: { file: 'shop.ts', line: 9 } }, { event: 'held', place: HELD }],
};
const WARNING = {
  ...FAILURE,
  severity: 'warning',
  kind: 'server error',
  sentence: 'pay failed',
  statements: [],
};
const UNKNOWN_REASON = { requests: ['view'], sentence: 'view never succeeded' };

const entry = (f, value) => ({ process: 'nemesis', type: 'info', f, value });
const judge = (changes, services = { db: true }) =>
  requireEvidence(races.check([entry('races', { ...CLEAN, ...changes }), entry('services', services)]));
const names = (verdict) => nameFailuresOfCheck({ checker: 'races', ...verdict });

describe('the checker of races', () => {
  it('should say what a pass has tried', () => {
    const { valid, summary, notes } = judge({ noise: ['payment.id'], notes: ['files is not compared.'] });
    assert.equal(valid, true);
    assert.equal(
      summary,
      'Tried 2 pairs of requests (1 independent) in 3 interleavings, and broke 2 connections. ' +
        'Treated as noise: payment.id.',
    );
    assert.deepEqual(notes, ['files is not compared.']);
  });

  it('should fail with the name, the remedy and the held line of a finding', () => {
    const verdict = judge({ findings: [FAILURE] });
    assert.equal(verdict.valid, false);
    assert.deepEqual(names(verdict), ['races: duplicate row [payment]']);
    assert.deepEqual([verdict.problems[0].explanation, verdict.problems[0].place], [FAILURE.remedy, HELD]);
  });

  it('should prefer the line of the stale read to the held line', () => {
    const place = { file: 'shop.ts', line: 9 };
    const findLine = (read) =>
      judge({ findings: [{ ...FAILURE, statements: FAILURE.statements.with(0, read) }] }).problems[0].place;
    assert.deepEqual(findLine({ isStale: true, place }), place);
    assert.deepEqual(findLine({ isStale: true }), HELD);
  });

  it('should say what a pass has excused, by table', () => {
    const excused = ['repeated bookkeeping', 'log of other outcomes'].map((rule) => ({ table: 'log', rule }));
    assert.match(
      judge({ excused }).summary,
      / Excused: log \(repeated bookkeeping; log of other outcomes\)\.$/,
    );
    assert.doesNotMatch(judge({ excused: [] }).summary, /Excused/);
  });

  it('should fail on a warning only if it is strict, and list failures first', () => {
    const { valid, notes } = judge({ findings: [WARNING] });
    assert.deepEqual([valid, notes], [true, ['Warning: pay failed. (races: server error [payment])']]);
    assert.equal(judge({ findings: [WARNING], strict: true }).valid, false);
    assert.deepEqual(names(judge({ findings: [WARNING, FAILURE], strict: true })), [
      'races: duplicate row [payment]',
      'races: server error [payment]',
    ]);
  });

  it('should not pass an incomplete search, and keep the reason visible beside a failure', () => {
    const unknown = judge({ doubts: [UNKNOWN_REASON] });
    assert.deepEqual([unknown.valid, unknown.summary], ['unknown', 'view never succeeded.']);
    const failed = judge({ doubts: [UNKNOWN_REASON], findings: [FAILURE] });
    assert.deepEqual([failed.valid, failed.notes], [false, ['view never succeeded.']]);
  });

  it('should not pass if nothing was tested', () => {
    const independent = { pairs: [PAIRS[1]], breaks: 0 };
    for (const [verdict, why] of [
      [races.check([]), /left no report/],
      [judge({ pairs: [], breaks: 0 }), /No pair/],
      [judge({ pairs: [], breaks: 0, only: [['pay']] }), /No pair/],
      [judge(independent), /No request was ever held/],
      [judge({ pairs: [{ ...PAIRS[0], state: 'unknown' }] }), /pay and pay has no verdict/],
      [judge({ pairs: [{ ...PAIRS[0], state: 'failed' }] }), /pay and pay has no verdict/],
      [judge({}, { db: false }), /No instance connected/],
    ]) {
      assert.equal(verdict.valid, 'unknown');
      assert.match(verdict.summary, why);
    }
    // A fix may make the pair of a regression independent.
    assert.equal(judge({ ...independent, only: [['pay', 'view']] }).valid, true);
  });

  it('should pass a shard that has got no pair, unless it is the only one', () => {
    const shard = { pairs: [], breaks: 0, part: { index: 7, count: 8 } };
    assert.equal(judge(shard).valid, true);
    assert.equal(judge({ ...shard, part: { index: 1, count: 1 } }).valid, 'unknown');
  });
});
