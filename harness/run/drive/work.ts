/**
 * Creates the generator of the clients' operations in the main phase of a run: the workload's own generator, at the
 * plan's rate. If the plan has *habits*, which are unusual behaviours of the clients that a search picks at random,
 * they are applied here too.
 */
import { followsRule } from '../../cluster/rules.ts';
import type { Generator } from '../../generator/generator.ts';
import { withHabits } from '../../generator/habits.ts';
import { staggerBy } from '../../generator/time.ts';
import type { Kind } from '../kind.ts';
import { createGenerator } from '../operations.ts';
import type { DriveRequest } from './request.ts';

const MS_PER_SECOND = 1000;

/** @param slowdown returns the current factor for the time between two operations; 2 halves the rate */
export function createWork(
  { plan, workload, runtime }: DriveRequest,
  { variesDataWithinRun = false }: Kind,
  slowdown: () => number,
): Generator {
  const { concurrency, timeLimitMs, habits, rate } = plan;
  const work = createGenerator(workload, 'generator', {
    concurrency,
    timeLimitMs,
    contention: habits?.contention,
    keyLife: habits?.keyLife,
    varies: variesDataWithinRun,
    sparesKeys: followsRule(plan, 'freeRefusals'),
    isReal: runtime.simulates !== true,
  });
  // The rate is in operations per second. Without a rate, the clients work as fast as they can.
  const paced = rate === undefined ? work : staggerBy(() => (MS_PER_SECOND * slowdown()) / rate, work);
  return habits === undefined ? paced : withHabits(habits, paced);
}
