/** A known failure excuses its runs only while it is no more frequent than it may be. */
import assert from 'node:assert/strict';
import { joinAttempts } from '../../../../../harness/suite/attempts.ts';
import { requireConfig } from '../../../../../harness/suite/config-shape.ts';
import { judgeSuite } from '../../../../../harness/suite/judge.ts';
import { hasRisen } from '../../../../../harness/findings/gate/known-shares.ts';
import { journalWith, runLine } from '../../../../support/journals.ts';

const LOST = 'safe: lost';
const KNOWN = { entries: [0], failures: [LOST], reason: 'rare', expires: '2030-01-01' };

const judge = (...journals) => judgeSuite(joinAttempts(journals), 'store');
const runsWith = (failed, runs, first = 0, failures = [LOST]) =>
  Array.from({ length: runs }, (_, at) => runLine(first + at, at < failed ? { valid: false, failures } : {}));
const onBase = (same, tried, more = {}) => ({
  line: 'base',
  entry: 0,
  failure: LOST,
  known: 0,
  seed: '0',
  same,
  tried,
  seen: [],
  ...more,
});
const journalOf = (lines, known = {}, index = 1, count = 1, more = {}) =>
  journalWith(lines, index, count, { known: [{ ...KNOWN, ...known }], ...more });

describe('the share of a known failure', () => {
  it('should be told, and not block without a ceiling or a base', () => {
    const { exitCode, findings } = judge(journalOf([...runsWith(10, 10), runLine(10, { valid: 'unknown' })]));
    assert.equal(exitCode, 0);
    assert.deepEqual(findings[0].shares, [
      'The known failure "safe: lost" occurred in 10 of 10 runs (100%) of raft on sim.',
    ]);
  });

  it('should block above its ceiling, which is rounded up to a whole run', () => {
    const codeOf = (failed, runs, maxShare) =>
      judge(journalOf(runsWith(failed, runs), { maxShare })).exitCode;
    assert.deepEqual([codeOf(3, 10, 0.25), codeOf(4, 10, 0.25)], [0, 1]);
    assert.deepEqual([codeOf(7, 100, 0.07), codeOf(8, 100, 0.07)], [0, 1]);
    assert.deepEqual([codeOf(1, 1, 0.1), codeOf(10, 10, 1)], [0, 0]);
    const [{ words, seeds }] = judge(journalOf(runsWith(4, 10), { maxShare: 0.25 })).entries;
    assert.match(words, /fails the suite, because its maxShare is 0.25/);
    assert.deepEqual(seeds, []);
  });

  it('should count a failure that stands behind another known one', () => {
    const codeOf = (failures) => {
      const known = [KNOWN, { ...KNOWN, failures: ['safe: twice'], maxShare: 0.2 }];
      return judge(journalWith(runsWith(5, 10, 0, failures), 1, 1, { known })).exitCode;
    };
    assert.deepEqual([codeOf([LOST]), codeOf([LOST, 'safe: twice'])], [0, 1]);
  });

  it('should be judged over all shards, and not by one of them', () => {
    const shard = (index, failed) => journalOf(runsWith(failed, 5, 10 * index), { maxShare: 0.5 }, index, 2);
    assert.equal(judgeSuite(joinAttempts([shard(1, 5)], { shard: 1 }), 'store', { shard: 1 }).exitCode, 0);
    assert.deepEqual(
      [0, 1].map((failed) => judge(shard(1, 5), shard(2, failed)).exitCode),
      [0, 1],
    );
  });

  it('should block a rise against the base, but neither chance nor a failure that was always frequent', () => {
    const codeOf = (failed, same) => judge(journalOf([...runsWith(failed, 10), onBase(same, 10)])).exitCode;
    assert.deepEqual([codeOf(10, 1), codeOf(7, 1)], [1, 1]);
    assert.deepEqual([codeOf(6, 1), codeOf(1, 1), codeOf(10, 10), codeOf(1, 10)], [0, 0, 0, 0]);
  });

  it('should add up the base runs of shards, but not those of a repeated shard', () => {
    const shard = (index, more) =>
      journalOf([...runsWith(2, 2, 10 * index), onBase(0, 3, { seed: String(index) })], {}, index, 2, more);
    const repeated = shard(1, { started: '2026-03-01T13:00:00.000Z' });
    const { exitCode, findings } = judge(shard(1), shard(2), repeated);
    assert.equal(exitCode, 1);
    assert.match(findings[0].shares[0], /4 of 4 runs .* 0 of 6 runs \(0%\) on the base commit/);
  });

  it('should stay excused if the base cannot be run, and say so', () => {
    const { exitCode, findings } = judge(
      journalOf([...runsWith(10, 10), onBase(0, 0, { doubt: 'no build' })]),
    );
    assert.equal(exitCode, 0);
    assert.match(findings[0].shares[0], /Not compared with the base commit: no build\.$/);
  });

  it('should find a rise among thousands of runs', () => {
    const base = { failed: 500, runs: 5000 };
    assert.deepEqual(
      [560, 600].map((failed) => hasRisen({ failed, runs: 5000 }, base)),
      [false, true],
    );
  });

  it('should refuse a ceiling that is not a share', () => {
    const check = (maxShare) => () => {
      const known = { target: 'raft', failure: LOST, reason: 'rare', expires: '2030-01-01', maxShare };
      requireConfig({ tests: [{ target: 'raft' }], knownFailures: [known] }, (path) => path.join('.'));
    };
    for (const wrong of [0, 20, '20%', NaN]) assert.throws(check(wrong), /maxShare: expected a share/);
    for (const right of [0.2, 1, undefined]) check(right)();
  });
});
