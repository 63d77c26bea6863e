/** The summary that a test prints without --verbose. */
import assert from 'node:assert/strict';
import { pairCalls } from '../../../../harness/history/operation.ts';
import { NO_INNER_RACES } from '../../../../harness/history/external/background.ts';
import { formatProofTable } from '../../../../reports/proof-table.ts';
import { terminalSummary } from '../../../../reports/terminal/summary.ts';
import { sampleRecord } from '../../../support/run-record.ts';

function summarize(valid, changes = {}): string {
  const record = sampleRecord({ valid, operations: 500 });
  const options = { colour: false, width: 100, directory: 'store/x', brief: true };
  return terminalSummary({ ...record, results: { ...record.results, ...changes } }, options);
}

describe('brief summary', () => {
  const held = { property: 'durable', checker: 'c', valid: true, claimed: 'yes' };
  const untested = {
    ...held,
    property: 'fair',
    valid: 'unknown',
    untested: true,
    why: 'needs --workload locks',
  };

  it('should give each claim of a pass its evidence', () => {
    const checks = [{ checker: 'c', valid: true, problems: [], examined: { judged: 119, what: 'writes' } }];
    assert.match(summarize(true, { claims: [held], checks }), /^Claims +✓ durable: checked 119 writes$/m);
  });

  it('should tick a claim of an unknown run only if another claim is the reason', () => {
    const killed = { ...held, under: ['kill'] };
    const missed = { ...held, property: 'kept', valid: 'unknown', why: 'not tested under power' };
    assert.match(summarize('unknown', { claims: [killed] }), /^Claims +\? durable under kill$/m);
    assert.match(
      summarize('unknown', { claims: [killed, missed] }),
      /^Claims +\? kept: not tested under power\n +✓ durable under kill$/m,
    );
  });

  it('should stay short with many claims, and name what was not tested unless the run has failed', () => {
    const changes = {
      claims: [...Array.from({ length: 30 }, () => held), untested],
      notes: ['long '.repeat(99)],
    };
    for (const valid of [true, false, 'unknown']) {
      const text = summarize(valid, changes);
      assert.ok(text.split('\n').length <= (valid === true ? 16 : 23), text);
      assert.equal(text.includes('"fair"'), valid !== false, text);
    }
  });

  it('should give the limits of a pass one line, and none if it has no limits', () => {
    const shown = { met: [], obstacles: { 'fault kill:leader': 'skipped' } };
    const limitsOf = (changes) => summarize(true, changes).match(/^Not covered .*(?=\nReport)/m)?.[0];
    assert.equal(limitsOf({ claims: [held] }), undefined);
    assert.equal(
      limitsOf({ claims: [held, untested], shown }),
      'Not covered the claim "fair"; the fault kill:leader (see --verbose)',
    );
    const unclaimed = { ...held, property: 'long '.repeat(20), claimed: 'no' };
    assert.equal(
      limitsOf({ claims: [held, untested, unclaimed], shown, notes: [NO_INNER_RACES] }),
      'Not covered 2 claims; 1 fault type; races inside a statement (see --verbose)',
    );
  });

  it('should still show the unusual notes of a pass', () => {
    const text = summarize(true, { notes: [NO_INNER_RACES, 'The supervisor restarted n1 1 time.'] });
    assert.match(text, /^Note +The supervisor restarted n1 1 time\.\nNot covered /m);
  });

  it('should keep the impossible operation in a shortened table, and count the omitted ones', () => {
    const calls = pairCalls(sampleRecord({ valid: false, operations: 500 }).history).slice(0, 20);
    const lines = formatProofTable({ calls, culprit: calls[0], figures: [] }, 88, 4);
    assert.match(lines[1], /^✗/);
    assert.deepEqual(lines.slice(3), ['… and 18 more operations in the report']);
  });

  it('should show an HTTP request that was broken and sent again, below the operations', () => {
    const calls = pairCalls(sampleRecord({ valid: false, operations: 500 }).history);
    const lost = { wrong: 'POST /charges 7 → 200 (reply lost)' };
    const format = (cells, count, linesMax) => {
      const rows = cells.map((cell, at) => [{ at: at * 1e9 }, '', cell]);
      return formatProofTable(
        { calls: calls.slice(0, count), figures: [{ shape: 'table', rows }] },
        88,
        linesMax,
      );
    };
    const retried = [lost, 'POST /charges 8 → 200', 'POST /charges 7 → 200'];
    const both = [`0.000 s  ${lost.wrong}`, '2.000 s  POST /charges 7 → 200'];
    assert.deepEqual(format(retried, 1, 4), [...format([], 1, 4), ...both]);
    assert.deepEqual(format(retried, 9, 6), [...format([], 9, 4), ...both]);
    assert.deepEqual(format(retried, 9, 4), both);
    const long = `POST /${'a'.repeat(90)}`;
    assert.match(
      format([{ wrong: `${long} → 200 (reply lost)` }, `${long} → 200`], 0, 4)[0],
      /a… → 200 \(reply lost\)$/,
    );
    for (const others of [
      retried.slice(0, 2),
      [retried[2], retried[2]],
      [{ wrong: 'COMMIT → ' }, 'COMMIT → '],
    ])
      assert.deepEqual(format(others, 1, 4), format([], 1, 4));
  });
});
