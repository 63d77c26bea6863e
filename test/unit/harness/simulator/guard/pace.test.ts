/** The number of steps that a node may take in a span of simulated time. */
import assert from 'node:assert/strict';
import { Pace } from '../../../../../harness/simulator/guard/pace.ts';
import { NANOS_PER_MS } from '../../../../../harness/base/time.ts';

/** The verdict after this number of steps, `apart` nanoseconds from each other. */
function verdictOn(things: number, apart: number): string | undefined {
  const pace = new Pace();
  for (let thing = 0; thing < things; thing++) {
    const exceeded = pace.exceeds(thing * apart);
    if (exceeded !== undefined) return exceeded;
  }
  return undefined;
}

describe('simulator: pace', () => {
  it('should let a node take a hundred thousand steps at once, and no more', () => {
    assert.equal(verdictOn(100_000, 0), undefined);
    assert.equal(verdictOn(100_001, 0), '100000 events and messages in a simulated millisecond');
  });

  it('should let a node take a million steps in a second, and no more', () => {
    const apart = (1000 * NANOS_PER_MS) / 1_100_000;
    assert.equal(verdictOn(1_000_000, apart), undefined);
    assert.equal(verdictOn(1_100_000, apart), '1000000 events and messages in a simulated second');
  });

  it('should let a node take half as many for ever', () => {
    assert.equal(verdictOn(2_000_000, (1000 * NANOS_PER_MS) / 500_000), undefined);
  });
});
