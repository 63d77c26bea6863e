/** `races -- <tests>` with runners that are started in other ways, have no hook, or lie behind Turborepo. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { quoted } from '../../../../harness/base/shell.ts';
import { listPairs, searchRaces } from '../../../fixtures/external/races/search.ts';
import { ROOT } from '../../../support/e2e/cli.ts';
import { copyProject } from '../../../support/e2e/in-tests.ts';
import { requireLibraries } from '../../../support/libraries.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { until } from '../../../support/until.ts';

const PAIRS = ['POST /notes,POST /notes', 'POST /redeem,POST /redeem'];
const AVA = 'RUNNER=ava node node_modules/ava/entrypoints/cli.mjs';
const TURBO = 'TURBO_TELEMETRY_DISABLED=1 node node_modules/turbo/bin/turbo run test --no-update-notifier';
const LOCK = { LOCK: '1' };

describe('runners of tests', () => {
  let project;
  before(function () {
    requirePrograms(this, 'pg_createcluster');
    requireLibraries(this);
  });
  beforeEach(() => (project = copyProject('runners')));
  afterEach(() => project.remove());

  const write = (file, text) => writeFileSync(join(project.path, file), text);
  const setScript = (name, test) =>
    write(`${name}/package.json`, JSON.stringify({ name, scripts: { test } }));
  const search = (command, env = {}, options = {}) =>
    searchRaces('./package.json', ['--migrate', 'node migrate.js', '--', command], {
      cwd: project.path,
      env,
      ...options,
    });

  for (const [runner, command, title] of [
    ['AVA in threads', AVA, 'redeems'],
    ['AVA in processes', `${AVA} --no-worker-threads -c 2`, 'redeems'],
    ["Jest's runCLI with a worker", 'node jest-api.js', 'redeems'],
    [
      "Mocha's API",
      `MOCHA=${quoted(join(ROOT, 'node_modules/mocha/lib/mocha.cjs'))} node mocha-api.js`,
      'redeems',
    ],
    ["Vitest's API", 'node vitest-api.mjs', ''],
    [
      'parallel scripts',
      'export RUNNER=none; node coupon/api.test.js & node notes/api.test.js && wait $!',
      '',
    ],
    [
      'Turborepo with its own flags',
      `${TURBO} --env-mode strict --cache=local:rw --concurrency 4`,
      'redeems',
    ],
  ]) {
    it(`should find a race, and pair no requests of different files: ${runner}`, async () => {
      const found = await search(command);
      assert.deepEqual([found.code, found.doubts], [1, []], found.output);
      assert.deepEqual([...listPairs(found, 'passed'), ...listPairs(found, 'failed')], PAIRS);
      assert.deepEqual(found.findings[0].test, { file: 'coupon/api.test.js', title });
    });

    it(`should pass the same tests under a lock: ${runner}`, async () => {
      const found = await search(command, LOCK);
      assert.deepEqual([found.code, listPairs(found, 'passed').sort()], [0, PAIRS], found.output);
    });
  }

  it("should neither use nor change Turborepo's cache", async () => {
    write('.gitignore', '.turbo\nnode_modules\n');
    setScript('coupon', 'test -z "$PGHOST" || node --test api.test.js');
    setScript('notes', 'echo "no tests"');
    const run = () =>
      String(execSync(TURBO, { cwd: project.path, stdio: 'pipe', env: { PATH: process.env.PATH } }));
    const listCache = () => readdirSync(join(project.path, '.turbo/cache'));
    run();
    const cache = listCache();
    const found = await search(TURBO);
    assert.deepEqual([found.code, found.doubts], [1, []], found.output);
    assert.deepEqual(listCache(), cache);
    assert.match(run(), /2 cached, 2 total/);
  });

  it('should name a package whose tests have not loaded the script', async () => {
    setScript('coupon', `NODE_OPTIONS= ${process.execPath} --test api.test.js`);
    const { code, doubts, output } = await search(TURBO);
    assert.equal(code, 2, output);
    assert.match(doubts[0].sentence, /^No Node process of coupon:test has loaded/);
  });

  it('should print the first error of tests that fail, without its secret', async () => {
    write('notes/api.test.js', "throw new Error('\\x1b[31mno access to amqp://ann:Zx81kQ9p@queue\\x1b[0m');");
    const { code, output } = await search('node --test notes/api.test.js');
    assert.equal(code, 2);
    assert.match(
      output.replaceAll(/\s+/g, ' '),
      /first error is "Error: no access to amqp:\/\/ann:hidden\(\w+\)@queue"/,
    );
    assert.doesNotMatch(output, /Zx81kQ9p/);
  });

  describe('after Ctrl-C', () => {
    // This script also ignores the request to end.
    const HANG = `process.on('SIGTERM', () => {}); console.log('waiting for the queue');
      setInterval(() => {}, 1000);`;

    async function interrupt(command) {
      write('hang.js', HANG);
      let child;
      const searching = search(command, {}, { started: (started) => (child = started) });
      // The line reaches the log through a pipe, some time after the script has printed it.
      const listLogs = () =>
        globSync(join(child.spawnargs[child.spawnargs.indexOf('--out') + 1], '*/*/*.log'));
      await until(
        () => child && listLogs().some((log) => readFileSync(log, 'utf8').includes('waiting for the')),
      );
      child.kill('SIGINT');
      return (await searching).doubts.map(({ sentence }) => sentence).join('\n');
    }

    it('should say that the tests had sent no request', async () =>
      assert.match(
        await interrupt('exec node hang.js'),
        /before the tests had sent any .* "waiting for the queue"/,
      ));

    it('should print the counts, and a finding that is not confirmed yet', async () => {
      const told = await interrupt('node --test coupon/api.test.js; exec node hang.js');
      assert.match(told, /interrupted .* had sent 1 request; raced: 1 of 1 pair/);
      assert.match(told, /because the search ended too early: .* left 2 rows in `redemption`/);
    });
  });
});
