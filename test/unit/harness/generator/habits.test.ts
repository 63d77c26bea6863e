/** The mix and the bursts that a search imposes on a workload. */
import assert from 'node:assert/strict';
import { withHabits } from '../../../../harness/generator/habits.ts';
import {
  clients,
  cycle,
  limit,
  mix,
  op,
  rate,
  repeat,
  sequence,
} from '../../../../harness/generator/index.ts';
import type { Generator } from '../../../../harness/generator/generator.ts';
import type { Habits } from '../../../../harness/history/habits.ts';
import { MS, perfect } from './helpers.ts';

const EVEN = mix(repeat(op('read')), repeat(op('write')));

const run = (habits: Habits, work: Generator): ReturnType<typeof perfect> =>
  perfect(clients(withHabits(habits, limit(800, work))), { operationsMax: 1000 });

describe('habits of generators', () => {
  it('should make one function rare at a time, but only until the habits end', () => {
    const readShares = (untilMs: number): number[] =>
      [...Map.groupBy(run({ untilMs, mixMs: 500 }, EVEN), ({ time }) => Math.floor(time / MS / 500)).values()]
        .filter(({ length }) => length > 50)
        .map((period) => period.filter(({ f }) => f === 'read').length / period.length);
    assert.ok(readShares(20_000).some((share) => share < 0.2 || share > 0.8));
    assert.ok(readShares(0).every((share) => share > 0.3 && share < 0.7));
  });

  it('should keep every step of a sequence', () => {
    const steps = cycle(sequence(op('open'), op('close')));
    const functions = run({ untilMs: 20_000, mixMs: 1000 }, steps).map(({ f }) => f);
    assert.equal(functions.join(' '), Array<string>(400).fill('open close').join(' '));
  });

  it('should begin no operation in a rest, and catch up afterwards', () => {
    const times = run({ untilMs: 10_000, bursts: { workMs: 500, restMs: 500 } }, rate(50, EVEN)).map(
      ({ time }) => time / MS,
    );
    assert.ok(times.every((ms) => ms % 1000 < 500 || ms >= 9000));
    assert.ok(times.some((ms) => ms % 1000 >= 500));
    assert.ok(times.filter((ms) => ms < 8500).length > 380);
  });
});
