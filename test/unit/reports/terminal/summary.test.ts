/** The summary of a test in the terminal, which fits on one screen. */
import assert from 'node:assert/strict';
import { stripVTControlCharacters } from 'node:util';
import type { Validity } from '../../../../harness/history/checker.ts';
import type { RunRecord } from '../../../../harness/store/reporter.ts';
import type { ClaimResult } from '../../../../harness/store/results.ts';
import { terminalSummary } from '../../../../reports/terminal/summary.ts';
import { sampleRecord } from '../../../support/run-record.ts';

const VALIDITIES: readonly Validity[] = [true, false, 'unknown'];
const plain = { colour: false, width: 100, directory: 'store/raft/latest' } as const;

const claim = (property: string, valid: Validity, more: Partial<ClaimResult> = {}): ClaimResult => ({
  property,
  checker: 'linearizable',
  valid,
  claimed: 'yes',
  ...more,
});

/** A record in which everything is too long and there is too much of it. */
function excessive(): RunRecord {
  const record = sampleRecord({ valid: false, operations: 500 });
  const long = 'an explanation that goes on and on '.repeat(40);
  const claims = Array.from({ length: 30 }, (_, place) =>
    claim(`${long} ${place}`, place > 22 ? false : true),
  );
  const counts = Object.fromEntries(
    Array.from({ length: 30 }, (_, place) => [`function-${place}`, { ok: 1, fail: 1, info: 1 }]),
  );
  const problems = [{ title: long, explanation: long }];
  const checks = [{ checker: 'linearizable', valid: false as const, summary: long, problems, tookMs: 1 }];
  const stopped = { checker: 'linearizable', operation: 412, time: 3.2e9, why: long };
  const notes = [long, long];
  return { ...record, results: { ...record.results, summary: long, claims, counts, checks, stopped, notes } };
}

describe('terminal summary', () => {
  it('should tell a target without claims from one whose claims were not tested', () => {
    const record = sampleRecord({ valid: true });
    const summaryWith = (fields) =>
      terminalSummary({ ...record, results: { ...record.results, ...fields } }, plain);
    assert.match(summaryWith({ claims: [] }), /^Claims +none stated, so every checker decides$/m);
    assert.match(
      summaryWith({ claims: [claim('a', 'unknown', { untested: true })] }),
      /^Claims +none tested$/m,
    );
    assert.match(summaryWith({ claims: [], checks: [] }), /^Claims +none tested$/m);
  });

  it('should give the stable latency if a checker measured it', () => {
    const record = sampleRecord({ valid: true });
    const checks = [{ ...record.results.checks[0], details: { stableLatency: { medianMs: 3, maxMs: 8 } } }];
    const summary = terminalSummary({ ...record, results: { ...record.results, checks } }, plain);
    assert.match(summary, /^Latency +stable after 3 ms \(median\), 8 ms \(maximum\)$/m);
    assert.doesNotMatch(terminalSummary(record, plain), /Latency/);
    const untimed = [{ ...checks[0], details: { noStableLatency: 'too long' } }];
    const without = terminalSummary({ ...record, results: { ...record.results, checks: untimed } }, plain);
    assert.match(without, /^Latency +too long$/m);
  });

  it('should name the first crash beside a broken claim', () => {
    const record = sampleRecord({ valid: false });
    const ended = (time: number, level: string) => [{ time, level, event: 'ended', message: `code ${time}` }];
    const logs = { n1: ended(3, 'error'), n2: ended(2, 'error'), n3: ended(1, 'warn') };
    assert.match(
      terminalSummary({ ...record, logs }, plain),
      /^Crash +n2 \(the first of 2 nodes\) exited with code 2$/m,
    );
    assert.doesNotMatch(terminalSummary(record, plain), /Crash/);
  });

  for (const valid of VALIDITIES) {
    it(`should fit on a screen and begin with the verdict of a run that is ${valid}`, () => {
      const lines = terminalSummary(sampleRecord({ valid }), plain).split('\n');
      assert(lines.length <= 24, `${lines.length} lines`);
      assert(lines.every((line) => line.length <= 100));
      assert(lines[0]?.startsWith({ true: 'PASS', false: 'FAIL', unknown: 'UNKNOWN' }[String(valid)] ?? ''));
    });
  }

  it('should stay within 24 lines and the width when there is too much of everything', () => {
    for (const width of [40, 80, 100]) {
      const lines = terminalSummary(excessive(), { ...plain, width }).split('\n');
      assert(lines.length <= 24, `${lines.length} lines`);
      const overlong = lines.filter((line) => line.length > width && !/^(Repeat|Report| +--)/.test(line));
      assert.deepEqual(overlong, []);
    }
  });

  it('should begin with the claims that were broken, and leave out none of them', () => {
    const record = sampleRecord({ valid: false });
    const aside = claim('elsewhere', false, { claimed: 'no' });
    const untested = claim('idle', 'unknown', { untested: true });
    const kept = ['a', 'b', 'c', 'd', 'e'].map((name) => claim(name, true));
    const told = (...claims: ClaimResult[]) => {
      const text = terminalSummary({ ...record, results: { ...record.results, claims } }, plain);
      return text.slice(text.indexOf('Claims'), text.indexOf('Operations')).trimEnd().split(/\n\s+/);
    };
    const broken = ['x', 'y', 'z', 'u', 'v', 'w'].map((name) => claim(name, false));
    assert.deepEqual(told(...kept, ...broken), [
      'Claims      FAIL       x',
      ...['y', 'z', 'u', 'v', 'w'].map((name) => `FAIL       ${name}`),
      '… and 5 more',
    ]);
    assert.deepEqual(told(aside, untested, claim('kept', true)), ['Claims      PASS       kept']);
  });

  it('should name every claim that a pass leaves open, and never say FAIL under it', () => {
    const record = sampleRecord({ valid: true });
    const told = (...claims: ClaimResult[]) =>
      terminalSummary({ ...record, results: { ...record.results, claims } }, plain);
    const untested = (name: string) =>
      claim(name, 'unknown', { untested: true, why: `needs ${name.repeat(3)}` });
    const text = told(claim('kept', true), claim('elsewhere', false, { claimed: 'no' }), untested('x'));
    assert.match(text, /^NOT TESTED +"x" \(needs xxx\)$/m);
    assert.match(text, /^NOT CLAIMED "elsewhere" \(not claimed under these faults; it did not hold\)$/m);
    assert.doesNotMatch(text, /FAIL/);
    const names = Array.from({ length: 16 }, (_, place) => `a-long-promise-${place}`);
    const many = told(...names.map(untested));
    assert.ok(many.split('\n').length <= 24);
    for (const name of names) assert.ok(many.includes(`"${name}"`), name);
  });

  it('should use colours only when asked for, and change nothing else', () => {
    const record = sampleRecord({ valid: false });
    const without = terminalSummary(record, plain);
    const coloured = terminalSummary(record, { ...plain, colour: true });
    assert(!without.includes('\u001b'));
    assert(coloured.includes('\u001b[1;31mFAIL'));
    assert.equal(stripVTControlCharacters(coloured), without);
  });

  it('should tell the first problem that decides, the faults by family and the way to the report', () => {
    const text = terminalSummary(sampleRecord({ valid: false }), plain);
    assert.match(text, /^Problem +Stale read of key \d, found by linearizable\.$/m);
    assert.match(text, /^Faults +partition 3, 3 confirmed; kill 2, 2 confirmed; pause 1, 1 confirmed$/m);
    assert.match(text, /^Report +store\/raft\/latest\/report\.html$/m);
  });

  it('should say when and why a run stopped early, and show notes; neither for other runs', () => {
    const record = sampleRecord({ valid: false });
    assert.doesNotMatch(terminalSummary(record, plain), /^(Stopped|Note)/m);
    const why = 'key 7 fails the check "linearizable" up to index 412';
    const stopped = { checker: 'linearizable', operation: 412, time: 3.2e9, why };
    const results = { ...record.results, stopped, notes: ['One did not.', 'Nor did another.'] };
    const text = terminalSummary({ ...record, results }, plain);
    assert.match(text, /^Stopped +at 3\.2 s: key 7 fails the check "linearizable" up to index 412$/m);
    assert.match(text, /^Note +One did not\.\n +Nor did another\.$/m);
  });

  it('should print a command that can be pasted: the wrapped lines joined are the command', () => {
    const record = sampleRecord({ valid: true });
    const text = terminalSummary(record, plain);
    const command = text.slice(text.indexOf('Repeat') + 'Repeat'.length);
    assert.equal(command.replaceAll(/ \\\n\s+/g, ' ').trim(), record.plan.command);
    assert.match(command, /\\\n/, 'the sample is long enough to be wrapped');
  });
});
