/**
 * The extension rule for databases: a new one needs its own folder, and one line in each of two tables. This test adds
 * the toy database of test/fixtures/shelf to a copy of the project, and searches an application on it for races:
 * with a target, and with only the application's own tests.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { appendFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type Searched,
  listFindings,
  listPairs,
  searchRaces,
} from '../../../fixtures/external/races/search.ts';
import { type CliResult, ROOT, splitbrain } from '../../../support/e2e/cli.ts';
import { copyOfProject } from '../../../support/e2e/copy.ts';

const FIXTURE = join(ROOT, 'test/fixtures/on-shelf');
/** As deep as the fixture, so the imports of the folder work in each place. */
const DATABASES = 'harness/databases';
const LINES = {
  'databases.ts': "export { SHELF as shelf } from './shelf/database.ts';\n",
  'protocols.ts': "export { SHELF_PROTOCOL as shelf } from './shelf/protocol.ts';\n",
};

describe('a new database', () => {
  let copy: ReturnType<typeof copyOfProject>;
  let unregistered: CliResult;
  let search: Searched;

  before(async () => {
    copy = copyOfProject();
    const options = { root: copy.path, cwd: copy.path };
    cpSync(join(ROOT, 'test/fixtures/shelf'), join(copy.path, DATABASES, 'shelf'), { recursive: true });
    const target = readFileSync(join(FIXTURE, 'target.ts'), 'utf8');
    writeFileSync(join(copy.path, 'target.ts'), target.replaceAll('../shelf/', `./${DATABASES}/shelf/`));
    unregistered = await splitbrain(['races', './target.ts'], options);
    for (const [table, line] of Object.entries(LINES))
      appendFileSync(join(copy.path, DATABASES, table), line);
    search = await searchRaces('./target.ts', [], options);
  });
  after(() => copy.remove());

  it('should be refused until the tables have it', () => {
    assert.equal(unregistered.code, 254, unregistered.stdout + unregistered.stderr);
    assert.match(unregistered.stderr, /protocol.*"postgres"/);
  });

  it('should show a lost update, with its stale read and a remedy for this database', () => {
    assert.equal(search.code, 1, search.output);
    assert.deepEqual(listFindings(search, 'deposit,deposit'), ['failure: lost update [wallets.coins]']);
    const finding = search.findings.find(({ table }) => table === 'wallets');
    assert.deepEqual(finding?.rows[0].found, [{ id: 'ann', coins: 15 }]);
    assert.deepEqual(finding.rows[0].expected, [{ id: 'ann', coins: 20 }]);
    assert.equal(finding.statements.find(({ isStale }) => isStale)?.text, 'fetch wallets/ann');
    assert.match(finding.remedy, /^Write the document with swap/);
  });

  it('should pass the update that checks the version, after holding it', () => {
    const pair = search.pairs.find(({ requests }) => requests.join() === 'depositChecked,depositChecked');
    assert.equal(pair?.state, 'passed', search.output);
    assert.ok(pair.schedules > 0);
  });

  it('should show a write that is swallowed after a broken connection', () => {
    assert.deepEqual(listFindings(search, 'saveOrForget'), ['failure: lost write [drafts]'], search.output);
  });

  it('should find nothing in the correct requests, and leave nothing unknown', () => {
    assert.deepEqual(search.findings.map(({ table }) => table).sort(), ['drafts', 'wallets'], search.output);
    assert.deepEqual(search.reached?.toSorted(), ['coupons', 'drafts', 'letters', 'vaults', 'wallets']);
    assert.deepEqual(search.doubts, []);
  });

  describe("in a project's own tests", () => {
    const searchTests = (env = {}) => {
      const cwd = join(copy.path, 'wallets');
      cpSync(join(FIXTURE, 'project'), cwd, { recursive: true });
      cpSync(join(cwd, 'shelf-client'), join(cwd, 'node_modules/shelf-client'), { recursive: true });
      return searchRaces('./package.json', ['--', 'node --test'], { root: copy.path, cwd, env });
    };

    it('should be found by its driver, get the connections to another host, and show a lost update', async () => {
      const { code, findings, doubts, output } = await searchTests();
      assert.deepEqual([code, doubts], [1, []], output);
      assert.deepEqual(
        findings.map(({ kind, table }) => `${kind} in ${table}`),
        ['lost update in wallets'],
        output,
      );
    });

    it('should pass if the update checks the version', async () => {
      const found = await searchTests({ CHECKS_VERSION: '1' });
      assert.deepEqual([found.code, listPairs(found, 'passed').length], [0, 1], found.output);
    });
  });

  it('should pass the type check, which still catches a misspelt protocol @full', () => {
    const slip =
      "import type { Service } from 'splitbrain';\nexport const slip: Service['protocol'] = 'shelv';\n";
    writeFileSync(join(copy.path, 'slip.config.ts'), slip);
    // The copy shares node_modules, where an incremental check keeps its state.
    const flags = ['--incremental', 'false', '--tsBuildInfoFile', 'null', '--pretty', 'false'];
    const tsc = join(ROOT, 'node_modules/typescript-7/bin/tsc');
    const { stdout, stderr } = spawnSync(process.execPath, [tsc, ...flags], {
      cwd: copy.path,
      encoding: 'utf8',
    });
    assert.match(stdout + stderr, /^slip\.config\.ts\(2,\d+\): error [^\n]*"shelv"[^\n]*"shelf"[^\n]*\n$/);
  });
});
