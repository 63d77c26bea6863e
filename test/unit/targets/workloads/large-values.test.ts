/** The workload `large-values`: which runs get a flood. */
import assert from 'node:assert/strict';
import { NANOS_PER_MS } from '../../../../harness/base/time.ts';
import { clients, simulate, timeLimit, type Outcomes } from '../../../../harness/generator/index.ts';
import { largeValues } from '../../../../targets/workloads/store/large-values.ts';

const outcomes: Outcomes = ({ value }) => ({ type: 'ok', value, tookNs: 200 * NANOS_PER_MS });

describe('large-values', () => {
  for (const [timeLimitMs, floods] of [
    [20_000, false],
    [30_000, true],
  ] as const) {
    it(`should send ${floods ? 'a' : 'no'} flood in a prolonged run that was planned for ${timeLimitMs} ms`, () => {
      const generator = timeLimit(40_000, largeValues.generator({ concurrency: 2, timeLimitMs }));
      const text = JSON.stringify(simulate(clients(generator), outcomes, { clients: 2 }));
      assert.deepEqual([text.includes('(80000 bytes)'), text.includes('(1900000 bytes)')], [true, floods]);
    });
  }
});
