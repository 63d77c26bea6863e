import assert from 'node:assert/strict';
import { Invariants } from '../../../../../harness/invariants/races/check.ts';
import { onCountingClock } from '../../../../support/clock.ts';

async function listViolated(invariants: object, isFinal: boolean): Promise<string[]> {
  const check = () => new Invariants(Object.entries(invariants), []).check([], { isFinal });
  const { result } = await onCountingClock(1000, check);
  return result.map(({ invariant }) => invariant);
}

describe('the invariants of a search for races', () => {
  const violated = { always: () => false, atTheEnd: { eventually: () => false } };

  it('should all be checked when the work is over', async () => {
    assert.deepEqual(await listViolated(violated, true), ['always', 'atTheEnd']);
  });

  it('should leave out those that must hold eventually while work goes on', async () => {
    assert.deepEqual(await listViolated(violated, false), ['always']);
  });

  it('should give those that must hold eventually time to become true', async () => {
    let looks = 0;
    const held = { always: () => true, atTheEnd: { eventually: () => ++looks > 1 } };
    assert.deepEqual(await listViolated(held, true), []);
  });
});
