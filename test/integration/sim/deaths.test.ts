/**
 * Programs that end themselves. That is right after an injected fault broke something for them, and a finding in any
 * other case.
 */
import assert from 'node:assert/strict';
import {
  judge,
  simulate,
  type Judgement,
  type SimulatedRun,
} from '../../../harness/explore/evaluate/simulate.ts';
import type { JsonObject } from '../../../harness/base/json.ts';
import { moduleBeside } from '../../../harness/base/module-url.ts';
import { testbedOf, scenarioOf } from '../../support/simulate.ts';

const TARGET = moduleBeside(import.meta.url, '../../fixtures/targets/brittle-target');
const CHECK_MS = 60_000;

interface Ended extends Judgement {
  readonly ran: SimulatedRun;
}

async function run(nemesis: string, options: JsonObject = {}): Promise<Ended> {
  const testbed = await testbedOf(TARGET);
  const told = { ...testbed, target: { ...testbed.target, options } };
  const scenario = scenarioOf(testbed, { target: TARGET, seed: 1, nemesis, rate: 50, timeLimitMs: 10_000 });
  const ran = await simulate({ ...scenario, concurrency: 1 }, told);
  return { ran, ...(await judge(ran, told, CHECK_MS)) };
}

/** The last messages of the node each time it ended itself, with their causes. */
function lastWords({ ran: { logs } }: Ended): string[] {
  return (logs['n1'] ?? [])
    .filter(({ event }) => event === 'crashed')
    .map((entry) => entry['stack'] as string);
}

describe('simulator: a program that ends itself', () => {
  for (const [nemesis, error] of [
    ['descriptors', /EMFILE/],
    ['disk:full', /ENOSPC/],
    ['disk:failing', /EIO/],
  ] as const) {
    it(`should be judged only by its promises if a fault explains its end: ${nemesis}`, async () => {
      const ended = await run(nemesis);
      const [first = ''] = lastWords(ended);
      assert.match(first, /^Error: the values are not saved/);
      assert.match(first, error);
      assert.deepEqual([ended.valid, ended.problems, ended.unknownReasons], [true, [], []]);
      assert.ok(
        ended.ran.history.findLast(({ type }) => type === 'ok')?.f === 'read',
        'it is up again at the end',
      );
    });
  }

  it('should be reported if no fault explains its end, even with the same error', async () => {
    for (const nemesis of ['none', 'kill', 'disk:full']) {
      const ended = await run(nemesis, { leaks: 20 });
      assert.ok(lastWords(ended).some((words) => words.startsWith('Error: EMFILE')));
      assert.equal(ended.valid, false, nemesis);
      assert.equal(ended.checks.find(({ valid }) => valid === false)?.checker, 'log-patterns');
    }
  });
});
