/**
 * The thread in which checkers run. Whatever a checker does, it gets a verdict, and that is never a pass by mistake.
 */
import assert from 'node:assert/strict';
import { moduleBeside } from '../../../../../harness/base/module-url.ts';
import { checkRun } from '../../../../../harness/run/checks/check-run.ts';
import { FakeClock } from '../../../../support/clock.ts';
import { until } from '../../../../support/until.ts';

const MODULE = moduleBeside(import.meta.url, '../../../../fixtures/targets/checked-target');

async function check(workload: string, timeoutMs = 60_000, signal?: AbortSignal): Promise<string[]> {
  const request = {
    targetModule: MODULE,
    standardModule: MODULE,
    history: [],
    logs: {},
    workload,
    timeoutMs,
  };
  const results = await checkRun(request, signal);
  return results.map(({ checker, valid, summary }) => `${checker} ${valid}: ${summary}`);
}

/** Waits until the second checker has begun. The deadline sets one timer, and so does each checker that begins. */
const untilSecondChecker = (clock: FakeClock): Promise<void> => until(() => clock.timersSet >= 3);

describe('checkRun', () => {
  it('should return the verdicts of the checkers', async () => {
    assert.deepEqual(await check('fine'), ['fine true: fine']);
  });

  it('should show the checkers all of a history that is larger than a pipe holds', async () => {
    const history = Array.from({ length: 100_000 }, (_, index) => {
      const type = index % 2 === 0 ? 'invoke' : 'ok';
      return { index, time: index, process: 0, type, f: 'write', value: Math.sqrt(index) } as const;
    });
    const standardModule = moduleBeside(import.meta.url, '../../../../../checkers/standard/index');
    const results = await checkRun({
      targetModule: MODULE,
      standardModule,
      workload: 'fine',
      history,
      logs: {},
      timeoutMs: 60_000,
    });
    assert.match(
      results.find(({ checker }) => checker === 'stats')?.summary ?? '',
      /^50,000 operations: 50,000 ok/,
    );
  });

  it('should return unknown for a checker that throws', async () => {
    const [fine, throwing = ''] = await check('fine+throwing');
    assert.equal(fine, 'fine true: fine');
    assert.match(
      throwing,
      /^throwing unknown: the checker failed: lost my way \(at .*checked-target\.ts:\d+\)$/,
    );
  });

  it('should name the remedy if a checker runs out of memory', async () => {
    const [, greedy] = await check('fine+greedy');
    assert.match(greedy, /^greedy unknown: .*ran out of memory\. Use a machine/);
  });

  it('should not accept an invalid verdict', async () => {
    const [, silent] = await check('fine+silent');
    assert.match(
      silent ?? '',
      /^silent unknown: the checker failed: expected the checker to return \{ valid, summary, problems \}/,
    );
  });

  it('should keep earlier verdicts if a checker ends the thread, and give later checkers their turn', async () => {
    const [fine, leaving, timed] = await check('fine+leaving+timed');
    assert.equal(fine, 'fine true: fine');
    assert.match(
      leaving,
      /^leaving unknown: the check ended early: .*checked-target\.ts:\d+ calls process\.exit/,
    );
    assert.match(timed, /^timed true/);
  });

  it('should not wait for a verdict that never comes', async () => {
    const [fine, waiting] = await check('fine+waiting');
    assert.equal(fine, 'fine true: fine');
    assert.match(waiting ?? '', /^waiting unknown: the check ended early: a promise never settles/);
  });

  it('should end a checker at the deadline, and keep earlier verdicts', async () => {
    using clock = new FakeClock();
    const checking = check('fine+busy', 10_000);
    await untilSecondChecker(clock);
    await clock.advance(10_000);
    assert.deepEqual(await checking, ['fine true: fine', 'busy unknown: the check timed out after 10 s']);
  });

  it('should hand the later checkers over to a new thread while one is slow, and keep their order', async () => {
    const [busy, timed] = await check('busy+timed', 20_000);
    assert.equal(busy, 'busy unknown: the check timed out after 20 s');
    assert.match(timed, /^timed true/);
  });

  it('should tell a checker the remaining time, which is less than the whole', async () => {
    const [timed] = await check('timed', 60_000);
    const left = Number(/timed true: (.*)/.exec(timed ?? '')?.[1]);
    assert.ok(left > 0 && left < 54_000, timed);
  });

  it('should end early when it is interrupted', async () => {
    const stop = new AbortController();
    using clock = new FakeClock();
    const checking = check('fine+busy', 60_000, stop.signal);
    await untilSecondChecker(clock);
    stop.abort();
    const results = await checking;
    assert.match(
      results.at(-1) ?? '',
      /^busy unknown: interrupted before the check finished; `splitbrain check` can/,
    );
  });
});
