/** A failed run of an application stores the files of its database only if a reader has asked for them. */
import assert from 'node:assert/strict';
import { globSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { writeProject } from '../../../support/e2e/cases.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../../../support/e2e/command-lines.ts';
import { requirePrograms } from '../../../support/programs.ts';

const MB = 1_000_000;
const WITHOUT_INVARIANT = ['target.ts', /^ {2}invariants.*\n/m, ''] as const;

describe('the stored failure of an application', () => {
  let project;
  shareCommandProcess();
  before(function () {
    requirePrograms(this, 'pg_createcluster');
  });
  beforeEach(() => (project = temporaryDirectory()));
  afterEach(() => project.remove());

  /** Runs a command that must find a failure, and describes the store. */
  async function fail(line: string, env = {}) {
    const { code, stdout, stderr } = await runCommand(line.split(' '), { cwd: project.path, env });
    assert.equal(code, 1, stdout + stderr);
    const entries = globSync('store/**', { cwd: project.path, withFileTypes: true });
    const files = entries
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => join(parentPath, name));
    return {
      bytes: files.reduce((sum, file) => sum + statSync(file).size, 0),
      has: (name: string) => files.some((file) => file.endsWith(name)),
    };
  }

  it('should be small after a search for races, and replay with the files on request', async () => {
    writeProject('last-seat', { edits: [WITHOUT_INVARIANT] }, project.path);
    const small = await fail('races ./target.ts');
    assert.ok(small.bytes < 2 * MB, `${small.bytes} bytes`);
    assert.ok(small.has('nodes/db/node.log') && small.has('nodes/app-1/data/own-file'));
    const whole = await fail('replay store/latest/repro.json', { SPLITBRAIN_KEEP_DATA: '1' });
    assert.ok(whole.has('nodes/db/data/pg/PG_VERSION') && whole.bytes > 20 * MB);
  });

  const SHORT = '--time-limit 1s --no-shrink';
  const COMMANDS = {
    'races in tests': { line: 'races ./target.ts -- node tests.js', edits: [WITHOUT_INVARIANT] },
    'a test': { line: `test ./target.ts --nemesis none ${SHORT}` },
    'a search': { line: `explore ./target.ts --nemesis statements:delay ${SHORT}` },
    'a suite': {
      line: 'suite',
      config: { tests: [{ target: './target.ts', nemesis: 'none', timeLimit: '1s' }] },
    },
  };
  for (const [name, { line, ...files }] of Object.entries(COMMANDS))
    it(`should be small after ${name}`, async () => {
      writeProject('last-seat', files, project.path);
      const { bytes, has } = await fail(line);
      assert.ok(has('nodes/db/node.log') && !has('PG_VERSION'));
      assert.ok(bytes < 5 * MB, `${bytes} bytes`);
    });
});
