/**
 * Seeded random programs run as a real process and in the simulator. What they leave out is listed in the manual, under
 * "What simulation hides".
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { sized } from '../../../../support/size.ts';
import { skip } from '../../../../support/skip.ts';
import { runForReal, runSimulated } from './network/scripts.ts';

const PROGRAMS = join(import.meta.dirname, '../../../../fixtures/differential');

/** Returns what each seed has printed, for real and simulated. */
async function runBoth(name, seeds) {
  const file = JSON.stringify(join(PROGRAMS, `${name}.js`));
  const source = `import run from ${file}; await run(${seeds}, process.env.DATA);`;
  const { output, ...end } = await runSimulated(source);
  assert.deepEqual(end, { ending: 'exit code 0', refusal: undefined }, output.slice(-2000));
  return [await runForReal(source), output].map((text) => {
    const lines = text.trim().split('\n');
    assert.equal(lines.length, seeds);
    return lines.map((line) => JSON.parse(line));
  });
}

describe('the simulator beside Node.js on Linux', () => {
  before(function () {
    if (process.platform !== 'linux') skip(this, 'they need Linux');
  });

  for (const name of ['fs', 'net', 'dgram'])
    it(`should give the same results, errors and events for random calls of ${name}`, async () => {
      const [real, simulated] = await runBoth(name, sized({ quick: 20, full: 300 }));
      for (const [at, steps] of real.entries())
        assert.deepEqual({ seed: at + 1, steps: simulated[at] }, { seed: at + 1, steps });
    });

  it('should reach every outcome that two file calls at once really have @full', async () => {
    const [real, simulated] = await runBoth('fs-races', 30);
    const reached = new Set(simulated.flat());
    assert.deepEqual(
      real.flat().filter((outcome) => !reached.has(outcome)),
      [],
    );
    assert.ok(reached.size > simulated.length);
  });
});
