/** Names and operations that the compiler checks are those of the registries, and a run checks them too. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { standardCheckers } from '../../../../../checkers/standard/index.ts';
import { STANDARD_CHECKER_NAMES } from '../../../../../harness/history/checker.ts';
import { loadSubject } from '../../../../../harness/plan/plan.ts';
import { planTest } from '../../../../../harness/plan/test.ts';
import { FAULT_NAMES } from '../../../../../harness/run/target/names.ts';
import { faults } from '../../../../../nemesis/index.ts';
import { splitbrain, temporaryDirectory } from '../../../../support/e2e/cli.ts';

const OPTIONS = { interval: '3s', concurrency: '2', timeLimit: '1s', operationTimeout: '1s', variant: 'v' };
const prepare = async (file, options) => planTest(await loadSubject(file, options), options);

describe('names in a target', () => {
  const directory = temporaryDirectory();
  let files = 0;
  after(() => directory.remove());

  function fileOf(variant: string): string {
    const file = join(directory.path, `target-${files++}.ts`);
    const text = `
      import { defineTarget, service } from 'splitbrain';
      import { readWrite } from 'splitbrain/workloads';
      export default defineTarget({
        name: 'db', system: service({ image: 'db', command: 'not-installed', ports: ['client'] }),
        client: { read() {}, write() {} }, workloads: [readWrite], variants: { v: { mistake: '', ${variant} } },
      });`;
    writeFileSync(file, text);
    return file;
  }

  it('should have every fault and standard checker in harness/run/target/names.ts', () => {
    const namesIn = (registry) => registry.map(({ name }) => name).sort();
    assert.deepEqual(FAULT_NAMES.toSorted(), namesIn(faults));
    assert.deepEqual(STANDARD_CHECKER_NAMES.toSorted(), namesIn(standardCheckers));
  });

  for (const [wrong, right, message] of [
    ["caughtBy: 'durabilty'", "caughtBy: 'durability'", /variants.v.caughtBy: .*did you mean durability/],
    ['client: { raed() {} }', 'client: { read() {} }', /variants.v.client: .*"raed" \(did you mean read/],
    ['clinet: {}', 'client: {}', /variants.v: there is no option "clinet" \(did you mean client/],
  ]) {
    it(`should refuse a variant with ${wrong}`, async () => {
      await assert.rejects(prepare(fileOf(wrong), OPTIONS), { name: 'UsageError', message });
      assert.equal((await prepare(fileOf(right), OPTIONS)).fixed.variant, 'v');
    });
  }

  it('should list the faults of an image without its program or an engine, and say what is missing', async () => {
    const env = { DOCKER_HOST: `unix://${join(directory.path, 'no.sock')}` };
    const { code, stdout, stderr } = await splitbrain(['faults', fileOf('')], { env });
    assert.equal(code, 0, stderr);
    assert.match(stdout, /fault +docker +vm\n +partition/);
    assert.match(stdout, /^docker is not available here: Docker is missing or not running/m);
    assert.match(stdout, /^process is not available here: .*no program "not-installed"/m);
  });
});
