/** Compares two runs of a scenario, and reports the first difference. */
import assert from 'node:assert/strict';
import { requireDeterminism } from '../../../harness/explore/evaluate/determinism.ts';
import { UsageError } from '../../../harness/base/errors.ts';
import type { Scenario } from '../../../harness/repro/run/scenario.ts';
import { simulate } from '../../../harness/explore/evaluate/simulate.ts';
import { moduleBeside } from '../../../harness/base/module-url.ts';
import { testbedOf, scenarioOf } from '../../support/simulate.ts';

const TARGET = moduleBeside(import.meta.url, '../../fixtures/targets/rumour-target');
const testbed = await testbedOf(TARGET);

function scenario(changes: { readonly variant?: string; readonly workload?: string } = {}): Scenario {
  return {
    ...scenarioOf(testbed, { seed: 1, timeLimitMs: 2000, rate: 50, nemesis: 'none', ...changes }),
    target: TARGET,
  };
}

/** The report on two runs, one of which has these changes. */
async function reportOn(changes: { readonly variant?: string; readonly workload?: string }): Promise<string> {
  const error = await requireDeterminism(scenario(changes), testbed).then(assert.fail, (thrown) => thrown);
  return error.message.split(', differ.\n')[1];
}

describe('verifying determinism', function () {
  it('should find a program repeatable if it keeps no state outside its nodes', async () => {
    const line = await requireDeterminism(scenario(), testbed);
    assert.ok(Number(/(\d+) events/.exec(line)[1]) > 200);
    assert.match(line, / 80 history entries \(checksum [0-9a-f]{8}\)$/);
  });

  it('should find Raft repeatable under partitions, kills and pauses', async () => {
    const raft = await testbedOf('raft');
    const line = await requireDeterminism(scenarioOf(raft, { seed: 1, timeLimitMs: 5000, rate: 100 }), raft);
    assert.match(line, /^repeatable: two runs had the same \d+ events and \d+ history entries/);
  });

  it('should not judge interrupted runs', async () => {
    const stopped = AbortSignal.abort();
    assert.match(
      await requireDeterminism(scenario({ variant: 'counter' }), testbed, stopped),
      /^interrupted before/,
    );
  });

  it('should name the first event that differs if answers differ, with the twenty events before it', async () => {
    const report = await reportOn({ variant: 'counter' });
    const [head, , ...rest] = report.split('\n');
    assert.match(head ?? '', /^The two runs diverge at event \d+\. The preceding events in both runs:$/);
    const shown = rest.slice(0, rest.indexOf('then in the first run:'));
    assert.equal(shown.length, 18);
    for (const line of shown) assert.match(line, /^ {2}\d+\.\d{9} s {2}\w+ (harness|n\d)/);
    assert.match(
      report,
      /then in the first run:\n {2}(.* s {2}reply n\d answer)\n[^]*and in the second:\n {2}\1\n/,
    );
    assert.match(report, /Both runs have the same event here, but its data .* differs\./);
    assert.match(report, /a module-level variable\nin the client/);
  });

  it('should name the first event that differs if a node iterates over state of an earlier run', async () => {
    const report = await reportOn({ variant: 'order' });
    assert.match(report, /message n\d>n\d rumour/);
    const [, first, second] = /first run:\n(.*)\n[^]*in the second:\n(.*)\n/.exec(report) ?? [];
    assert.notEqual(first, undefined);
    assert.notEqual(first, second);
  });

  it('should name the first history entry that differs if all events are the same', async () => {
    const report = await reportOn({ workload: 'peek' });
    assert.match(
      report,
      /^All \d+ events are the same; the histories diverge at entry \d+:\n {2}first run: {2}\{.*"peek".*\n/,
    );
  });

  it('should end a run if its program is refused, even if the program catches the error', async () => {
    const swallowing = scenario({ variant: 'file', workload: 'swallow' });
    for (const attempt of [simulate, requireDeterminism]) {
      await assert.rejects(attempt(swallowing, testbed), (error) => {
        assert.ok(error instanceof UsageError);
        assert.match(error.message, /forbidden-node\.ts:\d+: n\d calls \S+\(\), which is/);
        return true;
      });
    }
  });

  it('should make the difference the error of a command', async () => {
    await assert.rejects(requireDeterminism(scenario({ variant: 'counter' }), testbed), (error) => {
      assert.ok(error instanceof UsageError);
      assert.match(
        error.message,
        /^two runs of the same scenario, seed 1, differ\.\nThe two runs diverge at event/,
      );
      return true;
    });
  });
});
