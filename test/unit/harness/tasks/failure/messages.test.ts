import assert from 'node:assert/strict';
import {
  formatInterrupted,
  formatKeptSize,
  formatShrinkProgress,
  formatNothingToShrink,
  shrunkJson,
  formatShrunk,
} from '../../../../../harness/tasks/failure/messages.ts';
import { madeUp, outcomeOf } from '../../explore/scenarios.ts';

const SCENARIO = { ...madeUp('1'), operations: [{ at: 0, thread: 0, f: 'read', value: null }], faults: [] };
const SHRUNK = {
  scenario: SCENARIO,
  outcome: { ...outcomeOf(SCENARIO, 'linearizable'), hasRemoval: false },
  tried: 1234,
  accepted: 56,
  finished: true,
};
const ABOUT = {
  failure: { kind: 'linearizable', summary: 'No order explains it.' },
  file: '/runs/a b/repro.json',
  tookMs: 12_345.6,
};

describe('the words of splitbrain shrink', () => {
  it('should say how far it has come', () => {
    assert.equal(formatShrinkProgress(undefined, 900), 'shrinking: 1 s, repeating the original run');
    assert.equal(
      formatShrinkProgress(SHRUNK, 61_000),
      'shrinking: 61 s, 1 client operation, 0 faults and 5 nodes left; 1,234 scenarios tried, 56 taken',
    );
  });

  it('should say what came of it, with the scenario as a table and a command that can be pasted', () => {
    const words = formatShrunk(SHRUNK, ABOUT);
    assert.match(
      words,
      /^Shrunk in 12\.3 s to 1 client operation, 0 faults and 5 nodes; 1,234 scenarios tried/,
    );
    assert.match(words, /linearizable: No order explains it\./);
    assert.match(words, /made-up: workload register/);
    assert.match(words, /npx splitbrain replay '\/runs\/a b\/repro\.json' --trace\n.* --debug$/);
    assert.doesNotMatch(words, /To continue/);
  });

  it('should say so when there was no time left', () => {
    assert.match(
      formatShrunk({ ...SHRUNK, finished: false }, ABOUT),
      /To continue: npx splitbrain shrink '\/runs\/a b\/repro\.json'$/m,
    );
  });

  it('should say so when it has finished with a large run', () => {
    const large = { ...SHRUNK, outcome: { ...SHRUNK.outcome, operations: 11 } };
    assert.match(formatShrunk(large, ABOUT), /found nothing smaller.*another seed/);
    assert.doesNotMatch(formatShrunk(SHRUNK, ABOUT), /nothing smaller/);
  });

  it('should say how often a result fails on real clusters, and offer no test for mocha', () => {
    const words = (fails) => formatShrunk({ ...SHRUNK, fails }, { ...ABOUT, runtime: 'docker' });
    assert.match(
      words({ times: 3, of: 5 }),
      /^The shrunk run fails in 3 of 5 runs\.$.*repro\.json' --runtime docker$/ms,
    );
    assert.match(words({ times: 0, of: 10 }), /failed once, and then in 0 of 10 runs/);
    assert.match(words(undefined), /not measured/);
    assert.doesNotMatch(words(undefined), /mocha/);
  });

  it('should not call a run shrunk that is no smaller', () => {
    const about = { ...ABOUT, runtime: 'docker', unchanged: true };
    assert.match(formatShrunk(SHRUNK, about), /^Not shrunk: no smaller run failed in 12\.3 s/);
    assert.doesNotMatch(formatShrunk(SHRUNK, about), /Shrunk|shrunk run/);
    assert.equal(shrunkJson(SHRUNK, about).unchanged, true);
  });

  it('should describe a recipe by its load', () => {
    const recipe = { workload: 'bank', clients: 25, rate: null, seconds: 3, faults: 0 };
    const about = { ...ABOUT, runtime: 'docker', recipe };
    assert.match(formatShrunk(SHRUNK, about), /to a recipe: workload bank, 25 clients at full speed for 3 s/);
    assert.deepEqual(shrunkJson(SHRUNK, about).recipe, recipe);
  });

  it('should be the same for machines', () => {
    assert.deepEqual(shrunkJson(SHRUNK, ABOUT), {
      file: ABOUT.file,
      failure: ABOUT.failure,
      operations: 1,
      faults: 0,
      broken: [],
      tried: 1234,
      accepted: 56,
      finished: true,
      tookMs: 12_346,
      scenario: SCENARIO,
    });
  });

  it('should distinguish a run that passes from one without a verdict', () => {
    const outcome = outcomeOf(SCENARIO, undefined);
    assert.match(formatNothingToShrink(outcome, '7', '/runs/1'), /does not fail in the simulator/);
    const unknown = { ...outcome, valid: 'unknown' as const, unknown: 'out of time' };
    assert.equal(
      formatNothingToShrink(unknown, '7', '/runs/1'),
      'The run with seed 7 has the verdict unknown, so there is nothing to shrink: out of time\n' +
        'To see more: npx splitbrain replay /runs/1',
    );
  });

  it('should say with which command to begin again when it was interrupted', () => {
    assert.match(formatInterrupted('/runs/a b'), /begin again: npx splitbrain shrink '\/runs\/a b'$/);
  });
});

describe('the words of splitbrain keep about a regression', () => {
  const small = { operations: 10, faults: ['kill: n1 killed'], finished: true };
  const large = { operations: 518, faults: Array(60).fill('kill: n1 killed'), finished: false };
  const format = (repro) => formatKeptSize({ scenario: SCENARIO, ...repro }, '/run').join('\n');

  it('should be missing if it is small and shrinking has finished, or if it is a race', () => {
    assert.equal(format({ shrunk: small }), '');
    assert.equal(format({ scenario: { ...madeUp('1'), races: {} } }), '');
  });

  it('should give its size and the remedy if shrinking stopped early', () => {
    assert.match(
      format({ shrunk: { ...large, stoppedEarly: true } }),
      /^Warning: .* 518 operations and 60 faults.* stopped early.*\n.* shrink \/run --budget 10m\n.* keep \/run$/,
    );
    assert.match(
      format({ shrunk: { ...small, finished: false, stoppedEarly: true } }),
      /^Note: .* stopped early/,
    );
  });

  it('should warn of a large one that was never shrunk, or shrunk by an older release', () => {
    const real = format({ scenario: madeUp('1'), runtime: 'docker' });
    assert.match(real, /200 operations .* not shrunk.*\n.* shrink \/run --runtime docker/);
    assert.match(format({ shrunk: large }), /^Warning: .* may exist/);
  });

  it('should not advise more time for a large one whose shrinking has finished', () => {
    assert.match(
      format({ shrunk: { ...large, finished: true } }),
      /^Warning: .* nothing smaller.*further\.$/,
    );
  });
});
