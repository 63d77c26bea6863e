/** A run breaks a promise. It counts under the faults that the promise covers, and on request under all faults. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../../support/e2e/command-lines.ts';

const FORGETFUL_NODE = new URL('../../fixtures/nodes/forgetful-node.ts', import.meta.url).href;

/** A register that loses its values when it is killed, with a claim under these faults. */
function forgetful(under: string): string {
  return `
import { defineTarget } from 'splitbrain';
import { register } from 'splitbrain/workloads';

export default defineTarget({
  name: 'forgetful',
  summary: 'a register that forgets',
  nodeModule: '${FORGETFUL_NODE}',
  nodes: 1,
  workloads: [register],
  claims: [{ property: 'linearizable', checker: 'linearizable', under: ${under} }],
});
`;
}

describe('claims on the command line', function () {
  shareCommandProcess();
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  const run = (command: string, under: string, ...options: readonly string[]) => {
    writeFileSync(join(scratch.path, 'forgetful.ts'), forgetful(under));
    return runCommand([command, './forgetful.ts', '--nemesis', 'kill', ...options], { cwd: scratch.path });
  };
  const test = (under: string, ...options: readonly string[]) =>
    run('test', under, '--runtime', 'sim', '--rate', '100', '--time-limit', '8s', '--seed', '1', ...options);

  it('should be unknown, with a reason, if a run tested none of them', async () => {
    const { code, stdout } = await test("['pause']");
    assert.equal(code, 2, stdout);
    assert.match(
      stdout,
      /no claim was tested,\s+because\s+the\s+target\s+makes\s+none\s+under\s+the\s+faults\s+kill/,
    );
    assert.match(stdout, /NOT CLAIMED "linearizable" \(not claimed under these faults; it did not hold/);
  });

  it('should all be judged under any fault with --claims all, also when the run is checked again', async () => {
    const { code, stdout } = await test("['pause']", '--claims', 'all');
    assert.equal(code, 1, stdout);
    assert.match(stdout, /violated its claim "linearizable"/);
    assert.match(stdout, /--claims all/, 'the command that repeats the run says so');
    const again = await runCommand(['check', 'store/latest'], { cwd: scratch.path });
    assert.equal(again.code, 1, again.stdout);
  });

  it('should all be judged in a search as well @full', async () => {
    for (const [claims, expected] of [
      [[], 2],
      [['--claims', 'all'], 1],
    ] as const) {
      const seeds = ['--seeds', '40', '--rate', '50', '--time-limit', '2s', '--jobs', '1', '--no-shrink'];
      const { code, stdout } = await run('explore', "['pause']", ...seeds, ...claims);
      assert.equal(code, expected, stdout);
    }
  });

  it('should be judged under the faults for which they are made', async () => {
    const { code, stdout } = await test("['kill']");
    assert.equal(code, 1, stdout);
  });

  it('should be refused under unknown faults', async () => {
    for (const command of ['test', 'explore']) {
      const { code, stderr } = await run(command, "['kills']");
      assert.equal(code, 254, stderr);
      assert.match(stderr, /claims\.0\.under: .* "kills", which do not exist \(did you mean kill\?\)/);
    }
  });
});
