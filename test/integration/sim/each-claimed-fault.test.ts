/** For each fault type that a claim can name, a system that breaks only under it gets no tick by default. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { FAULT_NAMES } from '../../../harness/run/target/names.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';

const FIXTURES = join(ROOT, 'test/fixtures');
/** The systems for the faults that a node program cannot have. */
const EXTERNAL = {
  terminate: 'external/relay/target.ts',
  maintenance: 'external/relay/target.ts',
  statements: 'external/app/jobs.ts',
  steps: 'external/app/jobs.ts',
  outage: 'external/app/jobs.ts',
  offline: 'cases/devices/target.ts',
};

describe('a claim under one fault', () => {
  const scratch = temporaryDirectory();
  before(() => {
    for (const folder of ['external', 'cases/devices'])
      cpSync(join(FIXTURES, folder), join(scratch.path, folder), { recursive: true });
    symlinkSync(join(ROOT, 'node_modules'), join(scratch.path, 'node_modules'));
    writeFileSync(join(scratch.path, 'package.json'), '{ "type": "module" }');
  });
  after(() => scratch.remove());

  function writeTarget(claimed, weakness) {
    const source = Object.hasOwn(EXTERNAL, claimed)
      ? readFileSync(join(FIXTURES, EXTERNAL[claimed]), 'utf8').replace('export default', 'const target =')
      : `import target from '${join(ROOT, 'targets/raft/target.ts')}';`;
    const file = join(scratch.path, EXTERNAL[claimed] ?? 'raft.ts');
    const wrapper = `import { withOneWeakness } from '${join(FIXTURES, 'targets/one-weakness.ts')}';
export default withOneWeakness(target, '${claimed}', '${weakness}');`;
    writeFileSync(file, `${source}\n${wrapper}`);
    return file;
  }

  async function run(command, claimed, weakness) {
    const target = writeTarget(claimed, weakness);
    const config = { tests: [{ target, runtime: 'sim', shrink: false, runs: 2 }] };
    writeFileSync(join(scratch.path, 'splitbrain.config.ts'), `export default ${JSON.stringify(config)};`);
    const flags = [target, '--runtime', 'sim', '--no-shrink'];
    const args = {
      test: [...flags, '--seed', '1'],
      explore: [...flags, '--seeds', '1..20'],
      suite: ['--seed', '1'],
    }[command];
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
        assert.match(output, /^(?!.*✓)FAIL.*(violated its claim "intact"|Found intact)/);
      });
  }
});
