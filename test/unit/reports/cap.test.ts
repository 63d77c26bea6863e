import assert from 'node:assert/strict';
import { capPage, capSummary, type CapCell, type CapReport, type CapTarget } from '../../../reports/index.ts';

const RUN = {
  seed: '7',
  valid: true,
  fault: 'n1 | n2 n3 cut both ways',
  evidence: '4 of 4 links silent',
} as const;
const claim = (verdict: CapCell['verdict']): CapCell['claims'][number] => ({
  property: 'linearizable',
  checker: 'linearizable',
  verdict,
});

const cell = (family: string, verdict: CapCell['verdict'], more: Partial<CapCell> = {}): CapCell => ({
  family,
  verdict,
  claims: [claim(verdict)],
  runs: [RUN],
  served: 1,
  recoveryMs: 0,
  ...more,
});

const target = (name: string, ...cells: readonly CapCell[]): CapTarget => ({
  name,
  summary: 'a store',
  workload: 'kv',
  nodes: 3,
  cells,
});

const BROKEN = { finding: 'two values at once', repeat: 'npx splitbrain replay store/repro.json' };
const RAFT = target(
  'raft',
  cell('none', 'kept'),
  cell('partition', 'kept', { served: 0.667, minority: 0, majority: 1, recoveryMs: 420 }),
  cell('kill', 'unknown', { recoveryMs: null }),
);
const GOSSIP = target(
  'gossip',
  cell('none', 'not tested'),
  cell('partition', 'broken', { minority: 1, majority: 0.98, ...BROKEN }),
  { family: 'kill', verdict: 'not claimed', notApplicable: 'it has no nodes', claims: [], runs: [] },
);

const reportOf = (...targets: readonly CapTarget[]): CapReport => ({
  valid: false,
  interrupted: false,
  runtime: 'sim',
  seed: '7',
  runsEach: 3,
  phases: { quietMs: 2500, faultMs: 5000, afterMs: 5000 },
  operationTimeoutMs: 2000,
  elapsedMs: 61_000,
  targets,
  command: 'npx splitbrain cap --seed 7',
  version: '1.0.0',
  started: '2026-01-01T00:00:00.000Z',
});

describe('the table of consistency and availability', () => {
  const linesOf = (report: CapReport): string[] =>
    capSummary(report, { colour: false, width: 100, page: 'store/report.html' }).split('\n');

  it('should have a line for each family if there is a single target', () => {
    const [head, none, partition, kill] = linesOf(reportOf(RAFT)).map((line) =>
      line.split(/ {2,}/).join('|'),
    );
    assert.equal(head, '|claims|served|minority|majority|back');
    assert.equal(none, 'no fault|✓ 1 held|100%|·|·|0.0s');
    assert.equal(partition, 'partition|✓ 1 held|67%|0%|100%|0.4s');
    assert.equal(kill, 'kill|? unknown: linearizable|100%|·|·|>5s');
  });

  it('should have a column for each of several targets, whose signs differ without colour', () => {
    assert.deepEqual(linesOf(reportOf(RAFT, GOSSIP)).slice(0, 12), [
      '                   gossip',
      '                raft    │',
      'no fault           ✓    ○',
      '  served        100% 100%',
      '  back          0.0s 0.0s',
      'partition          ✓    ✗',
      '  minority        0% 100%',
      '  majority      100%  98%',
      '  back          0.4s 0.0s',
      'kill               ?    ·',
      '  served        100%    ·',
      '  back           >5s    ·',
    ]);
  });

  it('should name the violation, the command that repeats it, and the page', () => {
    const text = linesOf(reportOf(RAFT, GOSSIP)).join('\n');
    assert.match(text, /FAIL +2 targets, 2 fault types, 3 runs each, seed 7/);
    assert.match(
      text,
      /Broken +gossip, partition: two values at once\nRepeat +npx splitbrain replay store\/repro.json/,
    );
    assert.match(text, /Page +store\/report.html$/);
  });

  it('should fit the terminal, however many targets there are', () => {
    const many = Array.from({ length: 40 }, (_, index) => ({
      ...RAFT,
      name: `a-target-with-a-long-name-${index}`,
    }));
    const lines = linesOf(reportOf(...many));
    assert.ok(
      lines.every(({ length }) => length <= 100),
      lines.find(({ length }) => length > 100),
    );
    assert.equal(lines.filter((line) => line.startsWith('partition')).length, 3);
  });
});

describe('the page of consistency and availability', () => {
  it('should show everything from users as text', () => {
    const evil = '<img src=x onerror=alert(1)>';
    const hostile = target(evil, cell('none', 'broken', { finding: evil, repeat: evil }));
    const page = capPage({ ...reportOf({ ...hostile, summary: evil, workload: evil }), command: evil });
    assert.ok(!page.includes('<img'));
    assert.ok(page.includes('&lt;img src=x'));
  });

  it('should say what a target gave up', () => {
    const priceOf = (verdict, more): string =>
      /<td class="wide">(.*?)<\/td>/
        .exec(capPage(reportOf(target('t', cell('partition', verdict, more)))))[1]
        .replaceAll(/<.*?>/g, '');
    const weak = [{ property: 'converges', checker: 'convergence', verdict: 'kept' }];
    assert.equal(priceOf('kept', { minority: 0, majority: 1 }), 'Service: 100% less for the minority');
    assert.match(priceOf('kept', { minority: 1, majority: 1, claims: weak }), /^Consistency: /);
    assert.equal(priceOf('not claimed', {}), 'Not claimed: linearizable');
    assert.deepEqual([priceOf('kept', {}), priceOf('not tested', {})], ['nothing', 'not known']);
  });

  it('should have the shares of both sides, and the command for a broken promise', () => {
    const page = capPage(reportOf(RAFT, GOSSIP));
    assert.match(page, /What a partition costs/);
    assert.match(page, /<pre>npx splitbrain replay store\/repro.json<\/pre>/);
    assert.ok(!capPage(reportOf(target('calm', cell('none', 'kept')))).includes('What a partition costs'));
  });
});
