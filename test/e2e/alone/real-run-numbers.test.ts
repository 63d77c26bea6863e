/** The comparison of reports/run-numbers.test.ts, for runs outside the simulator. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { requireDocker } from '../../integration/docker/engine.ts';
import { useBrowser } from '../../support/browser.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { assertFacts, countStoredRun, readOutputs } from '../../support/e2e/run-numbers.ts';
import { buildRegister, requireVm } from '../../support/vm.ts';

const SEED = 5;

describe('the numbers of a real run', () => {
  const browser = useBrowser();
  let project;
  beforeEach(() => void (project = temporaryDirectory()));
  afterEach(() => project.remove());

  /** Returns the verdict. That of real nodes may be unknown on a busy machine, and the numbers must agree even then. */
  async function compare(command: string): Promise<unknown> {
    const line = `test ${command} --time-limit 3s --interval 1s --rate 40 --seed ${SEED} --no-shrink`;
    const { code, stdout, stderr } = await splitbrain(line.split(' '), { cwd: project.path });
    assert.ok(code <= 2, stdout + stderr);
    const directory = join(project.path, 'store/latest');
    const facts = countStoredRun(directory, { code, seed: SEED });
    assert.ok(facts.ok > 0 && facts.confirmed > 0, stdout);
    assertFacts(await readOutputs(browser(), directory, stdout), facts);
    return facts.verdict;
  }

  it('should agree with the history on processes', async () => {
    assert.notEqual(await compare('raft --runtime process --nodes 3 --nemesis kill'), 'FAIL');
  });

  it('should agree with the history in containers', async function () {
    await requireDocker.call(this);
    assert.notEqual(await compare('raft --runtime docker --nodes 3 --nemesis kill,partition'), 'FAIL');
  });

  it('should agree with the history in a guest', async function () {
    await requireVm(this);
    buildRegister(project.path, { syncs: false });
    assert.equal(await compare('./register.ts --runtime vm --nemesis power'), 'FAIL');
  });
});
