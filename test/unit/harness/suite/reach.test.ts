/** How assertions and coverage add up in a suite. */
import assert from 'node:assert/strict';
import { packFlags } from '../../../../harness/explore/coverage/flags.ts';
import { expandEntries } from '../../../../harness/suite/entries.ts';
import { countAssertionsByEntry, sumCoverage } from '../../../../harness/suite/reach.ts';
import { lcovText } from '../../../../reports/coverage.ts';

describe('the assertions of a suite', () => {
  const assertions = [{ kind: 'sometimes', name: 'a reset', at: 'a.ts:3' }];
  const entries = [
    { target: 'a', runtime: 'sim', assertions },
    { target: 'a', runtime: 'docker', assertions },
    { target: 'a', variant: 'broken' },
  ];
  const runsOfFirst = (entry, valid) =>
    countAssertionsByEntry({ entries }, [
      { entry, valid, asserted: { sometimes: ['a reset'], always: [] } },
    ])[0][0].runs;

  it('should add up over the runtimes of one program', () => assert.equal(runsOfFirst(1, true), 1));
  it('should not count the runs of a variant', () => assert.equal(runsOfFirst(2, true), 0));
  it('should not count a run without a verdict', () => assert.equal(runsOfFirst(1, 'unknown'), 0));

  it('should be required by one entry, however many names it has', () => {
    const expanded = expandEntries({ target: 'a', coverage: true, requireSometimes: ['x', 'y'] });
    assert.deepEqual(
      expanded.map(({ name, requireSometimes }) => [name, requireSometimes]),
      [['a', ['x', 'y']]],
    );
  });
});

describe('the coverage of a suite', () => {
  it('should add up the programs that share a file, in lcov', () => {
    const line = ['line', 1, 0, ''];
    const [first, second] = [1, 9].map((column) => ['function', 1, column, 'f']);
    const entries = [
      [line, first],
      [line, second, ['branch', 1, 12, 'then']],
    ].map((points) => ({ points: [{ file: 'a.ts', points }] }));
    const runs = [
      [true, true],
      [true, false, false],
    ].map((flags, entry) => ({ entry, valid: true, covered: packFlags(flags) }));
    assert.equal(
      lcovText(sumCoverage({ entries }, runs)).replaceAll('\n', ' '),
      'TN: SF:a.ts FN:1,f@1:1 FN:1,f@1:9 FNDA:1,f@1:1 FNDA:0,f@1:9 FNF:2 FNH:1 ' +
        'BRDA:1,0,0,0 BRDA:1,0,1,2 BRF:2 BRH:1 DA:1,2 LF:1 LH:1 end_of_record ',
    );
  });
});
