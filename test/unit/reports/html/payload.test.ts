/** What the page's script is given: log lines that fit a table, and one mark for each group of problems. */
import assert from 'node:assert/strict';
import { gunzipSync } from 'node:zlib';
import { encodePayload, logLines, listWalks } from '../../../../reports/html/payload.ts';
import { longRecord } from '../../../support/run-record.ts';

describe('payload of the page', () => {
  const record = longRecord(200);
  const shown = (text: string): string =>
    logLines({ ...record, logs: { n1: [{ time: 0, level: 'info', event: 'output', text }] } }).lines[0]
      .fields;

  it('should keep the text of a log line, without colours and control characters', () => {
    assert.equal(shown('größe\t😀 \u001b[31mred\u001b[0m \u202eend'), 'größe\t😀 red �end');
  });

  it('should cut huge and binary lines, and say where the rest is', () => {
    assert.match(shown('x'.repeat(1e6)), /^x{2000} … \(998,000 more characters in node\.log\)$/);
    assert.match(shown('\0a'.repeat(100)), /^(�a){30} … \(140 more/);
  });

  it('should mark equal problems once', () => {
    const problems = ['Lost 1', 'Lost 2', 'Stale 3'].map((title, time) => ({ title, window: [time, 9] }));
    const results = { ...record.results, checks: [{ ...record.results.checks[0], problems }] };
    const data = JSON.parse(gunzipSync(Buffer.from(encodePayload({ ...record, results }, []), 'base64')));
    assert.deepEqual(
      data.problems.map(({ number, from }) => `${number} at ${from}`),
      ['1 at 0', '2 at 2'],
    );
  });

  it('should have a walk only if the history has its calls', () => {
    assert.equal(listWalks(record).length, 1);
    assert.equal(listWalks({ ...record, history: record.history.slice(0, 100) }).length, 0);
  });
});
