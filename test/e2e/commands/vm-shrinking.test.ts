/** Shrinking with `--runtime vm`, on a real guest. */
import assert from 'node:assert/strict';
import { readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { EXIT } from '../../../harness/base/errors.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { buildRegister, readRecording, requireVm } from '../../support/vm.ts';

describe('shrinking with --runtime vm', () => {
  let project;
  const fail = async (...args: string[]) => {
    const { code, stdout, stderr } = await splitbrain(args, { cwd: project.path });
    assert.equal(code, EXIT.invalid, stdout + stderr);
    return stdout;
  };
  const latest = (): string => realpathSync(join(project.path, 'store/latest'));

  beforeEach(async function () {
    await requireVm(this);
    project = temporaryDirectory();
    buildRegister(project.path, { syncs: false });
  });
  afterEach(() => project?.remove());

  it('should leave the power loss that drops a write, and replay the shrunk run byte for byte @full', async () => {
    const load = ['--time-limit', '8s', '--interval', '1s', '--rate', '20', '--seed', '1'];
    await fail('test', './register.ts', '--runtime', 'vm', '--nemesis', 'power,kill', ...load, '--no-shrink');
    const run = latest();
    assert.ok(JSON.parse(readFileSync(join(run, 'results.json'), 'utf8')).faults.length > 2);

    // Shrinking must finish, or the repro would depend on the speed of this machine.
    const shrunk = JSON.parse(await fail('shrink', run, '--budget', '20m', '--json'));
    assert.deepEqual(
      shrunk.scenario.faults.map(({ plan }) => plan.family),
      ['power'],
    );
    assert.ok(shrunk.operations <= 10, `${shrunk.operations} operations`);
    assert.equal(shrunk.diagnosis.needs.length, 1);

    // A second shrinking has no time to find anything, and must not lose the cause.
    await fail('shrink', run, '--budget', '1ms');
    assert.equal(JSON.parse(readFileSync(join(run, 'results.json'), 'utf8')).diagnosis.needs.length, 1);

    await fail('replay', join(run, 'repro.json'));
    assert.notEqual(latest(), run);
    assert.deepEqual(readRecording(latest()), readRecording(join(run, 'shrunk')));
  });
});
