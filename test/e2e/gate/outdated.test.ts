/** Repros that predate the engine. Another seed stands for an engine whose random choices all differ. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { assertMended } from '../../../harness/api/mended.ts';
import { ENGINE } from '../../../harness/store/migrations.ts';
import { ROOT } from '../../support/e2e/cli.ts';
import { Project } from '../../support/e2e/gate-project.ts';

const STORED = join(ROOT, 'test/fixtures/stored/repros/raft.volatile-vote.json');
const FILE = 'regressions/old.json';

describe('a repro that predates the engine', () => {
  let project: Project;
  beforeEach(() => (project = new Project({ tests: [{ target: 'raft', runs: 1 }] })));
  afterEach(() => project.remove());

  function store(changes: object = {}): void {
    const repro = JSON.parse(readFileSync(STORED, 'utf8'));
    project.write(
      FILE,
      JSON.stringify({ ...repro, scenario: { ...repro.scenario, seed: 'other', ...changes } }),
    );
  }
  const FIXED = { variant: undefined };
  const readEngine = () => JSON.parse(project.read(FILE)).versions.engine;

  async function run(line: string, expectedCode: number): Promise<string> {
    const { code, stdout, stderr } = await project.run(line);
    assert.equal(code, expectedCode, stdout + stderr);
    return stdout.replaceAll(/\s+/g, ' ');
  }

  it('should fail in a similar run, and by itself once it is renewed @full', async () => {
    store();
    assert.match(await run(`replay ${FILE}`, 1), /similar run fails.* keep --renew regressions\/old.json/);
    await assert.rejects(assertMended(join(project.path, FILE)), /election-safety|assertions/);
    assert.equal(readEngine(), undefined);
    assert.match(await run(`keep --renew ${FILE} --budget 1s`, 0), /Its bug is still there/);
    assert.equal(readEngine(), ENGINE);
    assert.doesNotMatch(await run(`replay ${FILE}`, 1), /predates/);
  });

  it('should be unknown if its bug is fixed', async () => {
    store(FIXED);
    const { results } = JSON.parse(await run(`replay ${FILE} --json`, 2));
    assert.match(results.summary, /unknown.* predates splitbrain's engine/);
  });

  it('should be marked in a suite until it is renewed @full', async () => {
    store(FIXED);
    assert.match(await run('suite --grep regression', 0), /regression old.json predates the engine/);
    assert.match(await run('keep --renew', 0), /Renewed regressions\/old.json. Its bug seems fixed/);
    assert.doesNotMatch(await run('suite --grep regression', 0), /predates/);
  });

  it('should not be renewed or shrunk in silence if its runs miss its requirements @full', async () => {
    const operations = [{ at: 0, thread: 0, f: 'no-such-operation', value: null }];
    store({ ...FIXED, operations });
    assert.match(await run('keep --renew', 2), /Not renewed: regressions\/old.json/);
    assert.equal(readEngine(), undefined);
    store(FIXED);
    await run(`shrink ${FILE}`, 2);
  });

  it('should stay outdated if it is kept without failing @full', async () => {
    store(FIXED);
    await run(`keep ${FILE} --name copy`, 0);
    assert.equal(JSON.parse(project.read('regressions/copy.json')).versions.engine, 0);
  });
});
