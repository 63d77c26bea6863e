/** The facts of a run, and the one way to count its faults. */
import assert from 'node:assert/strict';
import { DEFAULT_SETTINGS } from '../../../../harness/simulator/options.ts';
import { countShrunkFaults, describeFaultCount } from '../../../../harness/store/fault-count.ts';
import { buildRunModel, describeRunSize } from '../../../../harness/store/run-model.ts';
import { sampleRecord } from '../../../support/run-record.ts';

const FAILED = sampleRecord({ valid: false, operations: 500 });
const LATE = { late: [{ types: ['vote'] }] };
const LABELS = ['kill: n1 killed', 'late messages: vote'];
const SHRUNK = { operations: 2, nodes: 1, faults: LABELS, settings: LABELS.slice(1), finished: true };
const problem = { title: 'Stale', explanation: '', sentence: 'The small run went wrong.' };
const diagnose = (checker: string) => ({
  ...FAILED.results,
  diagnosis: { checker, problem, operations: 3, nodes: 2, faults: FAILED.results.faults.slice(0, 2) },
});

describe('the model of a run', () => {
  it('should name the failure of a failed run only', () => {
    assert.equal(buildRunModel(FAILED).failure, 'linearizable: Stale read of key …');
    assert.equal(buildRunModel(sampleRecord({ valid: true, operations: 100 })).failure, undefined);
  });

  it('should name fault settings beside the faults, but not the default share of duplicates', () => {
    const describeFaults = (settings) =>
      describeFaultCount(buildRunModel({ ...FAILED, plan: { ...FAILED.plan, settings } }).faults);
    assert.equal(describeFaults(DEFAULT_SETTINGS), '6 faults');
    assert.equal(
      describeFaults({ ...DEFAULT_SETTINGS, ...LATE, duplicates: 0.5 }),
      '6 faults plus messages that arrive twice and late messages: vote',
    );
  });

  it('should name the default share of duplicates if the shrunk run still has it', () => {
    const settings = ['messages that arrive twice'];
    const repro = { shrunk: { ...SHRUNK, faults: settings, settings } };
    const plan = { ...FAILED.plan, settings: DEFAULT_SETTINGS };
    assert.deepEqual(buildRunModel({ ...FAILED, plan, repro }).faults.settings, settings);
  });

  it('should not count the fault settings that a repro lists', () => {
    assert.deepEqual(countShrunkFaults(LABELS, { settings: LATE }), { injected: 1, settings: [LABELS[1]] });
    assert.deepEqual(countShrunkFaults(LABELS.slice(0, 1), { settings: {} }), { injected: 1, settings: [] });
  });

  it('should take the size of the shrunk run from its diagnosis, or else from its repro', () => {
    const repro = { shrunk: SHRUNK };
    const sizes = [FAILED.results, diagnose('linearizable')].map((results) =>
      describeRunSize(buildRunModel({ ...FAILED, results, repro }).shrunk),
    );
    assert.deepEqual(sizes, [
      '2 operations, 1 node, 1 fault plus late messages: vote',
      '3 operations, 2 nodes, 2 faults plus late messages: vote',
    ]);
    assert.equal(
      buildRunModel({ ...FAILED, repro: { shrunk: { ...SHRUNK, unchanged: true } } }).shrunk,
      undefined,
    );
  });

  it('should tell the shrunk run and say so, unless that has another failure', () => {
    const [same, other] = ['linearizable', 'stats'].map((checker) =>
      buildRunModel({ ...FAILED, results: diagnose(checker) }),
    );
    assert.partialDeepStrictEqual(same, { sentence: problem.sentence, isSentenceShrunk: true });
    assert.deepEqual(other, buildRunModel(FAILED));
  });
});
