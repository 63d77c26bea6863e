/** The scheduler in the simulator. Runs repeat, and it keeps its promises while jobs are retried and fenced. */
import assert from 'node:assert/strict';
import { verify } from '../../../../harness/api/mocha.ts';
import { judge } from '../../../../harness/explore/evaluate/simulate.ts';
import { inSimulator } from '../../../support/in-simulator.ts';
import { assertRepeatable } from '../../../support/repeatable.ts';
import { simulate, testbedOf } from '../../../support/simulate.ts';

const target = 'scheduler';

describe('the scheduler in the simulator', () => {
  it('should give the same history for the same seed, byte for byte', () => assertRepeatable(target));

  const faults = ['partition,kill,pause', 'crash-point,power,packets', 'hunt'];
  verify(target, inSimulator({ nemesis: faults, rate: 60 }));

  for (const nemesis of faults) {
    it(`should retry, give up and fence jobs under ${nemesis}`, async () => {
      const { history } = await simulate({ target, seed: 1, nemesis, rate: 60 });
      const { jobs } = history.findLast(({ f, type }) => f === 'audit' && type === 'ok').value;
      assert.ok(jobs.some(({ committed }) => committed > 1));
      assert.ok(jobs.some(({ state }) => state === 'dead'));
      assert.ok(history.some(({ value }) => value?.accepted === false));
    });
  }

  it('should keep and test every claim under job-control, while it forgets jobs', async () => {
    const run = await simulate({
      target,
      workload: 'job-control',
      seed: 1,
      nemesis: 'none',
      rate: 80,
      timeLimitMs: 8000,
    });
    const { claims } = await judge(run, await testbedOf(target), 20_000);
    assert.deepEqual(
      claims.filter(({ valid, checker }) => valid !== true && checker !== 'progress'),
      [],
    );
  });

  it('should lose only real time under wrong clocks', async () => {
    const run = await simulate({ target, seed: 1, nemesis: 'clock,kill', rate: 60 });
    const { claims } = await judge(run, await testbedOf(target), 20_000);
    const unkept = claims
      .filter(({ valid, untested }) => valid !== true && !untested)
      .map(({ checker }) => checker);
    assert.deepEqual(unkept, ['queue-clock']);
  });
});
