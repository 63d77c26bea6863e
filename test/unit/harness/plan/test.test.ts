/**
 * From options to a plan. That each mistake has its message and exit code is in test/e2e/commands/bad-input.test.ts.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { duration, listSeeds, wholeNumber } from '../../../../harness/plan/values.ts';
import { parseOptions } from '../../../../harness/plan/options.ts';
import { loadSubject } from '../../../../harness/plan/plan.ts';
import { planTest } from '../../../../harness/plan/test.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';

const ROSTER = fileURLToPath(new URL('../../../fixtures/targets/roster-target.ts', import.meta.url));
const CHECKED = fileURLToPath(new URL('../../../fixtures/targets/checked-target.ts', import.meta.url));

const OPTIONS = {
  runtime: 'process',
  nemesis: 'partition,kill',
  interval: '3s',
  concurrency: '2n',
  timeLimit: '30s',
  operationTimeout: '3s',
};

async function prepare(reference, options) {
  const test = planTest(await loadSubject(reference, options), options);
  return { ...test, plan: { ...test.createScenario('1'), ...test.requestFaults('1') } };
}

const countClients = (concurrency, nodes) => parseOptions({ concurrency }, 'test').concurrency(nodes);

describe('plan', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  it('should read numbers and durations, and nothing else', () => {
    assert.equal(wholeNumber('--nodes', '3', 1), 3);
    for (const text of ['0', '-1', '1.5', 'x', '', ' '])
      assert.throws(() => wholeNumber('--nodes', text, 1), /--nodes: expected an integer of at least 1/);
    assert.equal(duration('--interval', '250ms'), 250);
    for (const text of ['0s', 'soon', '']) assert.throws(() => duration('--interval', text), /--interval/);
    assert.deepEqual([countClients('10', 5), countClients('2n', 5)], [10, 10]);
    for (const text of ['0n', 'n', '2x', '0']) assert.throws(() => countClients(text, 5), /--concurrency/);
  });

  it('should write out in the command all that the run depends on', async () => {
    const { command } = await prepare('raft', { ...OPTIONS, variant: 'no-dedup' });
    assert.equal(
      command("it's 7"),
      'npx splitbrain test raft --variant no-dedup --runtime process --workload kv ' +
        '--nemesis partition,kill --interval 3s --nodes 5 --concurrency 10 --time-limit 30s ' +
        "--operation-timeout 3s --seed 'it'\\''s 7'",
    );
  });

  it('should refuse an empty seed, such as a variable of a script that was never set', async () => {
    await assert.rejects(prepare('raft', { ...OPTIONS, seed: '' }), /--seed: expected a number or a word/);
    await prepare('raft', { ...OPTIONS, seed: '0' });
  });

  it('should take its faults from a file, and name it in the command', async () => {
    const schedule = join(scratch.path, 'given.json');
    const given = [
      { family: 'kill', kind: 'leader', start: 100, lastsMs: 50 },
      { family: 'partition', kind: 'one', trigger: { operations: 7 } },
    ];
    writeFileSync(schedule, JSON.stringify(given));
    const options = { ...OPTIONS, schedule };
    const { plan, command } = await prepare('raft', options);
    assert.deepEqual([plan.nemesis, plan.scheduleFile, plan.intervalMs], ['partition,kill', schedule, 0]);
    assert.deepEqual(
      plan.faults.map(({ plan: { family, kind }, start, trigger }) => [family, kind, start, trigger]),
      [
        ['kill', 'leader', 100, undefined],
        ['partition', 'one', 0, { operations: 7 }],
      ],
    );
    assert.match(command('7'), /--workload kv --schedule (\S+given\.json|'[^']+given\.json') --nodes 5/);
    await assert.rejects(
      prepare('raft', { ...options, timeLimit: '50ms' }),
      /\[0\]\.start: must be before the end/,
    );
  });

  it('should have as many spares as the faults want, or as are asked for', async () => {
    const sparesOf = async (reference: string, options: object): Promise<unknown> => {
      const all = { ...OPTIONS, runtime: 'sim', ...options };
      return (await prepare(reference, all)).plan.spares;
    };
    assert.equal(await sparesOf('raft', {}), undefined);
    assert.deepEqual(await sparesOf('raft', { spares: '2' }), ['n6', 'n7']);
    assert.deepEqual(await sparesOf(ROSTER, { nemesis: 'membership' }), ['n4']);
    assert.equal(await sparesOf(ROSTER, { nemesis: 'membership', spares: '0' }), undefined);
    await assert.rejects(
      sparesOf(CHECKED, { nemesis: 'membership' }),
      /checked does not define how to add and remove nodes/,
    );
  });

  it('should follow the run with --fail-fast, which a repetition does as well', async () => {
    const { plan, command } = await prepare('raft', { ...OPTIONS, failFast: true });
    assert.equal(plan.failFast, true);
    assert.match(command('7'), / --fail-fast --seed 7$/);
    const usual = await prepare('raft', OPTIONS);
    assert.equal(usual.plan.failFast, undefined);
    assert.doesNotMatch(usual.command('7'), /fail-fast/);
  });

  it('should require progress in the simulator, elsewhere on request, and name it in the command', async () => {
    for (const [runtime, progressLimit, operationTimeout, ms, words] of [
      ['process', undefined, '3s', 0, undefined],
      ['process', '20s', '3s', 20_000, '20s'],
      ['sim', undefined, '3s', 10_000, '10000ms'],
      ['sim', undefined, '5s', 15_000, '15000ms'],
      ['sim', '0', '3s', 0, '0'],
    ] as const) {
      const given = progressLimit === undefined ? {} : { progressLimit };
      const options = { ...OPTIONS, runtime, operationTimeout, ...given };
      const { plan, command } = await prepare('raft', options);
      assert.equal(plan.progressLimitMs, ms);
      assert.equal(/ --progress-limit (\S+)/.exec(command('1'))?.[1], words);
    }
  });

  it('should refuse a bound of progress that no client can keep, or that nothing is bound by', async () => {
    for (const [reference, progressLimit, message] of [
      ['raft', '5s', /--progress-limit: expected at least twice the --operation-timeout of 3s, got "5s"/],
      ['raft', 'soon', /--progress-limit: expected a duration such as/],
      [CHECKED, '10s', /--progress-limit: .* checked must claim progress .*; remove the option/],
    ] as const)
      await assert.rejects(prepare(reference, { ...OPTIONS, progressLimit }), {
        name: 'UsageError',
        message,
      });
    const { plan } = await prepare(CHECKED, { ...OPTIONS, runtime: 'sim' });
    assert.equal(plan.progressLimitMs, 0);
  });

  it('should give consecutive seeds, each of which repeats its run alone', () => {
    assert.deepEqual(listSeeds('7', 3), ['7', '8', '9']);
    assert.deepEqual(listSeeds('x', 2), ['x', 'x+1']);
    assert.equal(new Set(listSeeds(undefined, 4)).size, 4);
  });
});
