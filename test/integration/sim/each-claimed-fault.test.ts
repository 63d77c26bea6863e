/** For each fault type that a claim can name, a system that breaks only under it gets no tick by default. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { FAULT_NAMES } from '../../../harness/run/target/names.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';

const TARGET = join(ROOT, 'test/fixtures/targets/one-weakness-target.ts');

describe('a claim under one fault', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  async function run(command, claimed, weakness) {
    const param = `claimed=${claimed},weakness=${weakness}`;
    const config = { tests: [{ target: TARGET, runtime: 'sim', param, shrink: false, runs: 2 }] };
    writeFileSync(join(scratch.path, 'splitbrain.config.ts'), `export default ${JSON.stringify(config)};`);
    const flags = [TARGET, '--runtime', 'sim', '--param', param, '--no-shrink'];
    const args = { test: [...flags, '--seed', '1'], explore: flags, suite: ['--seed', '1'] }[command];
    const { code, stdout, stderr } = await splitbrain([command, ...args], {
      cwd: scratch.path,
      env: { SPLITBRAIN_VERBOSE: undefined },
    });
    return { code, output: (stdout + stderr).replaceAll(/\s+/g, ' ') };
  }

  for (const family of FAULT_NAMES) {
    it(`should get a tick that names ${family} if the system survives that`, async () => {
      const { code, output } = await run('test', family, 'none');
      assert.equal(code, 0, output);
      assert.match(output, new RegExp(`✓ intact under ${family}\\b`));
    });

    for (const command of ['test', 'explore', 'suite'])
      it(`should fail in ${command} if the system breaks only under ${family}`, async () => {
        const { code, output } = await run(command, family, family);
        assert.equal(code, 1, output);
        assert.match(output, new RegExp(`^(?!.*✓).*The fault ${family} broke the system`));
      });
  }
});
