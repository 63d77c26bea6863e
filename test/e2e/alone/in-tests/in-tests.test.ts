/** `races -- <tests>` with each runner, framework and driver, and what the other commands do with its run. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { listPairs, searchRaces } from '../../../fixtures/external/races/search.ts';
import { ROOT, splitbrain } from '../../../support/e2e/cli.ts';
import { RUNNERS, copyProject } from '../../../support/e2e/in-tests.ts';
import { requireLibraries } from '../../../support/libraries.ts';
import { requireOlderNode } from '../../../support/node-versions.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { findInFiles } from '../../../support/secrets.ts';

const MIGRATE = ['--migrate', 'node migrate.js'];
const PAY = 'POST /orders/:id/pay';
const LOCK = { LOCK: '1' };

describe('races inside tests', () => {
  let project;
  before(function () {
    requirePrograms(this, 'pg_createcluster', 'redis-server');
    requireLibraries(this);
  });
  afterEach(() => project?.remove());

  const read = (file) => readFileSync(join(project.path, file), 'utf8');
  const search = (flags, env = {}) => searchRaces('./package.json', flags, { cwd: project.path, env });

  /** The text of the line at which the finding has held a request. */
  function readHeldLine({ statements }) {
    const { file, line } = statements.find(({ event }) => event === 'held').place;
    return read(file).split('\n')[line - 1];
  }

  async function assertPasses(flags, pairs) {
    const fixed = await search(flags, LOCK);
    assert.equal(fixed.code, 0, fixed.output);
    assert.deepEqual(
      pairs.filter((pair) => !listPairs(fixed, 'passed').includes(pair)),
      [],
    );
    assert.doesNotMatch(fixed.output, /tests again/);
  }

  describe('on MySQL', () => {
    const flags = ['--', 'node --test'];
    const pairs = ['POST /tickets,POST /tickets'];
    beforeEach(function () {
      requirePrograms(this, 'mariadb-install-db');
      project = copyProject('tickets');
    });

    it('should find a race, with its line @full', async () => {
      const found = await search(flags);
      assert.deepEqual([found.code, listPairs(found, 'failed'), found.doubts], [1, pairs, []], found.output);
      assert.match(readHeldLine(found.findings[0]), /INSERT INTO Ticket/);
    });

    it('should pass with a gap lock, as the user of --database @full', () =>
      assertPasses(['--database=mysql://ann@localhost/box-office', ...flags], pairs));
  });

  describe('with handlers that tests call directly', () => {
    const commands = {
      'node:test': 'node --test handlers.test.cjs',
      'jest @full': `${RUNNERS.jest} --testRegex handlers`,
      'vitest @full': RUNNERS.vitest,
    };
    beforeEach(() => void (project = copyProject('effects')));

    for (const [runner, command] of Object.entries(commands))
      it(`should name only the handler that writes, although another route passes: ${runner} @full`, async () => {
        const found = await search(['--', command]);
        assert.equal(found.code, 2, found.output);
        assert.deepEqual(listPairs(found, 'passed'), ['POST /restock,POST /restock']);
        assert.equal(found.doubts.length, 1, found.output);
        assert.match(found.doubts[0].sentence, /^POST \/api\/buy was not raced: .* not supported/);
      });

    it("should find the handler's race with the helper from the manual @full", async () => {
      const manual = readFileSync(join(ROOT, 'docs/reference/races.md'), 'utf8');
      writeFileSync(join(project.path, 'serve.mjs'), /\/\/ serve\.mjs[^]*?(?=```)/.exec(manual)[0]);
      const found = await search(['--', commands['node:test']], { SERVE: '1' });
      assert.deepEqual([found.code, found.doubts], [1, []], found.output);
      assert.ok(listPairs(found, 'failed').includes('POST /api/buy,POST /api/buy'));
    });
  });

  for (const [runner, command] of Object.entries(RUNNERS)) {
    const tag = runner === 'jest' ? '' : ' @full';
    const pairs = [`${PAY},${PAY}`, `DELETE /orders/:id,${PAY}`];

    it(`should find races, with their test and line, and rerun only their file: ${runner}${tag}`, async () => {
      project = copyProject('shop');
      const found = await search([...MIGRATE, '--', command]);
      assert.equal(found.code, 1, found.output);
      assert.deepEqual([listPairs(found, 'failed'), found.doubts], [pairs, []]);
      assert.deepEqual(found.findings[0].test, { file: 'pay.test.js', title: 'payments > pays <once>' });
      assert.match(readHeldLine(found.findings[0]), /SET state = 'paid'/);
      assert.equal(read('runs.txt'), 'orders ');
    });

    it(`should pass the same tests under a lock: ${runner} @full`, async () => {
      project = copyProject('shop');
      await assertPasses([...MIGRATE, '--', command], pairs);
    });
  }

  it('should find races in tests that run on an older Node, and none under a lock @full', async function () {
    const args = [...MIGRATE, '--', `${requireOlderNode(this)} --test`];
    const pairs = [`${PAY},${PAY}`, `DELETE /orders/:id,${PAY}`];
    project = copyProject('shop');
    const found = await search(args);
    assert.deepEqual([found.code, listPairs(found, 'failed'), found.doubts], [1, pairs, []], found.output);
    assert.match(readHeldLine(found.findings[0]), /SET state = 'paid'/);
    await assertPasses(args, pairs);
  });

  it("should race Fastify's inject on postgres.js and Redis, with a database for each test @full", async () => {
    project = copyProject('cart');
    const flags = ['--', 'node', '--test'];
    const { findings, doubts, output } = await search(flags);
    assert.deepEqual(
      findings.map(({ requests, table }) => [requests[0], table]),
      [
        ['POST /api/sendOTP', 'code'],
        ['POST /api/addSKU', 'cart'],
      ],
      output,
    );
    assert.deepEqual(doubts, []);
    assert.match(readHeldLine(findings[0]), /INSERT INTO code/);
    await assertPasses(flags, ['POST /api/sendOTP,POST /api/sendOTP', 'POST /api/addSKU,POST /api/addSKU']);
  });

  it('should race a listening Nest on Prisma, with a schema for each run @full', async () => {
    project = copyProject('wallet');
    // Prisma would download an engine that only its migrations need.
    const env = { ...process.env, PRISMA_SCHEMA_ENGINE_BINARY: '/bin/true', CHECKPOINT_DISABLE: '1' };
    execFileSync(process.execPath, ['node_modules/prisma/build/index.js', 'generate'], {
      cwd: project.path,
      env,
      stdio: 'pipe',
    });
    const flags = ['--', `${RUNNERS.vitest} --pool=threads`];
    const { findings, output } = await search(flags);
    assert.deepEqual(
      findings.map(({ kind, origin }) => [kind, origin]),
      [['lost update', 'Wallet.balance']],
      output,
    );
    const { line } = findings[0].statements[0].place;
    assert.match(read('app.ts').split('\n')[line - 1], /await prisma\.wallet\.find/);
    assert.match(
      readHeldLine(findings[0]),
      /async deposit/,
      'a query that is only returned has its function',
    );
    await assertPasses(flags, ['POST /deposits,POST /deposits']);
  });

  it('should replay, keep and excuse a finding, without a target @full', async () => {
    project = copyProject('shop');
    async function run(words, code, env = {}) {
      const { stdout, stderr, ...result } = await splitbrain(words, { cwd: project.path, env });
      assert.equal(result.code, code, stdout + stderr);
      return stdout;
    }
    const tests = 'node --test pay.test.js';
    assert.match(
      await run(['races', ...MIGRATE, '--allow=./mail.sock', '--', ...tests.split(' ')], 1),
      /Test: pay\.test\.js > payments/,
    );
    assert.match(read('store/latest/report.html'), /pays &lt;once&gt;/);
    assert.deepEqual(findInFiles(join(project.path, 'store'), { cookie: 'Zx81kQ9pLm22Tt70' }), []);
    const failure = Object.keys(JSON.parse(read('store/latest/repro.json')).findings);
    const kept = await run(['keep', 'store/latest', '--finding', failure[0]], 0);
    assert.match(await run(['replay', 'store/latest', '--finding', failure[0]], 1), /reproduced/);

    const write = (text) => writeFileSync(join(project.path, 'splitbrain.config.ts'), text);
    const [suggested] = /export default .*/.exec(kept);
    assert.match(suggested, /allow.*mail\.sock/);
    write(suggested);
    await run(['suite'], 1);
    await run(['suite'], 0, LOCK);
    const known = [{ target: './package.json', failure, reason: 'an open bug', expires: '2999-01-01' }];
    mkdirSync(join(project.path, 'none'));
    write(suggested.replace('{', `{ regressions: 'none', knownFailures: ${JSON.stringify(known)},`));
    await run(['suite'], 0);
  });

  for (const [kind, program] of [
    ['without a command', ''],
    ['with a command @full', "command: 'false',"],
  ])
    it(`should take uses, migrate, env and ignore from a target ${kind} @full`, async () => {
      project = copyProject('shop');
      writeFileSync(
        join(project.path, 'shop.mts'),
        `import { app, defineTarget, postgres } from 'splitbrain';
        const system = app({ ${program} uses: { db: postgres() }, migrate: 'node migrate.js', env: { LOCK: 1 } });
        export default defineTarget({ name: 'shop', system, ignore: ['POST /orders'] });`,
      );
      const found = await searchRaces('./shop.mts', ['--', 'node', 'pay.test.js'], { cwd: project.path });
      assert.equal(found.code, 0, found.output);
      assert.deepEqual(found.requests, [PAY, 'DELETE /orders/:id']);
    });

  it('should suggest --migrate if the tables are missing @full', async () => {
    project = copyProject('shop');
    const { code, doubts } = await search(['--', 'node pay.test.js']);
    assert.equal(code, 2);
    assert.match(doubts[0].sentence, /relation "orders" does not exist; create the tables with --migrate/);
  });
});
