import assert from 'node:assert/strict';
import { buildCell, judgeCells, type MeasuredRun } from '../../../../../harness/tasks/cap/cell.ts';
import type { Outcome } from '../../../../../harness/explore/evaluate/evaluate.ts';
import type { MeasurementResult } from '../../../../../harness/explore/measurement.ts';
import { madeUp, outcomeOf } from '../../explore/scenarios.ts';

const KEPT = { property: 'linearizable', checker: 'linearizable', valid: true, claimed: 'yes' } as const;
const SEEN = { description: 'n1 killed', confirmed: true, evidence: 'n1 down' };
const CLIENT = { thread: 0, quiet: 1, fault: 1, backMs: 10 };

const measured = (result: Partial<MeasurementResult> = {}, outcome: Partial<Outcome> = {}): MeasuredRun => {
  const scenario = madeUp('1');
  return {
    scenario,
    outcome: {
      ...outcomeOf(scenario, undefined),
      availability: { claims: [KEPT], succeeded: 500, clients: [CLIENT], fault: SEEN, ...result },
      ...outcome,
    },
  };
};

describe('a cell of the table', () => {
  const verdictOf = (...runs: readonly MeasuredRun[]): string => buildCell('kill', runs).verdict;

  it('should count a promise as kept if the fault was confirmed and enough happened', () => {
    assert.equal(verdictOf(measured()), 'kept');
    assert.equal(verdictOf(measured({ fault: { ...SEEN, confirmed: false } })), 'not tested');
    assert.equal(verdictOf(measured({ succeeded: 3 })), 'not tested');
    assert.equal(
      verdictOf(measured({ claims: [{ ...KEPT, valid: 'unknown', untested: true }] })),
      'not tested',
    );
    assert.equal(verdictOf(measured({ succeeded: 3 }), measured()), 'kept', 'one run tested it');
    const { finding } = buildCell('kill', [
      measured({ fault: { ...SEEN, confirmed: false, evidence: 'n1 answers' } }),
    ]);
    assert.equal(finding, 'n1 answers');
  });

  it('should be undecided if a check was, or if the harness failed', () => {
    assert.equal(verdictOf(measured({ claims: [{ ...KEPT, valid: 'unknown' }] }), measured()), 'unknown');
    assert.equal(verdictOf(measured({}, { valid: 'unknown', harnessFailed: true }), measured()), 'unknown');
  });

  it('should be broken by a single run, and name what was found', () => {
    const failure = { kind: 'linearizable', summary: 'two values at once' };
    const broken = measured({ claims: [{ ...KEPT, valid: false }] }, { valid: false, failure });
    const { verdict, finding, claims } = buildCell('kill', [measured(), broken]);
    assert.deepEqual(
      [verdict, finding, claims.map((claim) => claim.verdict)],
      ['broken', 'two values at once', ['broken']],
    );
  });

  it('should tell promises that are not made from those that are, and whether they would have held', () => {
    const unclaimed = { ...KEPT, claimed: 'no', valid: false } as const;
    const { verdict, claims } = buildCell('kill', [measured({ claims: [unclaimed] })]);
    assert.deepEqual([verdict, claims[0].failedUnclaimed], ['not claimed', true]);
    const other = { ...unclaimed, property: 'durable' };
    assert.equal(verdictOf(measured({ claims: [KEPT, other] })), 'kept');
  });

  it('should not apply if the fault struck in no run, and say why', () => {
    const skipped = measured({ skipped: 'no node says that it leads' });
    assert.equal(buildCell('hunt', [skipped, skipped]).notApplicable, 'no node says that it leads');
    assert.equal(buildCell('hunt', [skipped, measured()]).notApplicable, undefined);
    const failure = { kind: 'linearizable', summary: 'two values at once' };
    const broken = { ...skipped, outcome: { ...skipped.outcome, valid: false, failure } as const };
    assert.equal(buildCell('hunt', [skipped, broken]).verdict, 'broken', 'a violation counts in any case');
  });

  it('should show a minority without service even if the majority gets more done than before', () => {
    const busy = { ...CLIENT, quiet: 0.4, fault: 0.8, side: 'majority' as const };
    const refused = { ...CLIENT, quiet: 0.4, fault: 0, backMs: null, side: 'minority' as const };
    const { served, majority, minority, recoveryMs } = buildCell('partition', [
      measured({ clients: [busy, busy, busy, refused] }),
    ]);
    assert.deepEqual([served, majority, minority, recoveryMs], [0.75, 1, 0, null]);
  });

  it('should leave the table without a pass if it was not tested', () => {
    const [kept, unclaimed, untested] = (['kept', 'not claimed', 'not tested'] as const).map((verdict) => ({
      verdict,
    }));
    assert.equal(judgeCells([kept, unclaimed]), true);
    assert.equal(judgeCells([kept, untested]), 'unknown');
    assert.equal(judgeCells([unclaimed]), 'unknown');
    assert.equal(judgeCells([kept, untested, { verdict: 'broken' }]), false);
  });

  it('should give the median time of the runs, where a client that never returns takes longest', () => {
    const after = (backMs: number | null): MeasuredRun => measured({ clients: [{ ...CLIENT, backMs }] });
    assert.equal(buildCell('kill', [after(null), after(50), after(20)]).recoveryMs, 50);
    assert.equal(buildCell('kill', [after(null), after(50), after(null)]).recoveryMs, null);
  });
});
