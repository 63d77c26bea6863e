/** Causes, the debugger and endless loops of simulated applications, with `start` and with `command`. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryReadFile } from '../../../harness/base/attempt.ts';
import { writeRepro } from '../../../harness/repro/run/repro.ts';
import { COUNT, listedScenario, statementFault } from '../../fixtures/external/app/scenarios.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { Attached, startDebugging } from '../../support/e2e/debugger.ts';
import { createShop } from '../../support/e2e/shop.ts';
import { requirePrograms } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

const FIXTURES = join(ROOT, 'test/fixtures/external/app');
const buy = (thread) => ({ at: 0, thread, f: 'buy', key: `op${thread}`, value: { item: 'jam', amount: 1 } });

describe('explaining a simulated application', () => {
  const folder = temporaryDirectory();
  const cwd = folder.path;
  const read = (file) => readFileSync(join(cwd, file), 'utf8');
  const save = (scenario) =>
    writeRepro(cwd, { scenario, runtime: 'sim', failure: { kind: 'invariants', summary: '' } });

  async function shrink() {
    const { stdout, stderr } = await splitbrain(['shrink', 'repro.json', '--budget', '2m'], { cwd });
    return stdout + stderr;
  }

  /** Returns the line of the stop, and the value of the expression there. */
  async function debug(flag, expression) {
    const { url, ended } = await startDebugging(['repro.json', flag], { cwd });
    const attached = await Attached.to(url);
    const seen = [(await attached.paused()).text, await attached.evaluate(expression)];
    attached.detach();
    assert.match((await ended).stdout, /^Debugged +the same history[^]*^Failure +reproduced/m);
    return seen;
  }

  before(async function () {
    requirePrograms(this, 'redis-server', 'pg_createcluster', 'cc');
    await createShop(cwd);
  });
  after(folder.remove);

  it('should blame a lost update on the second read, and stop at its line', async () => {
    save(listedScenario(join(cwd, 'shop.target.ts'), [buy(0), buy(1)]));
    const told = await shrink();
    assert.match(
      told,
      /db handled SELECT from app-\d \(shop\.ts:\d+:\d+, in sell\)\. Once this has happened, 8 of 8/,
    );
    assert.doesNotMatch(told, /status/);
    const [line, item] = await debug('--debug', 'console.log(Date.now()), item');
    assert.match(line, /await db\.query\('SELECT stock/);
    assert.equal(item, 'jam');
  });

  it("should blame a repeated write on the lost reply, and stop in a command's handler", async () => {
    writeFileSync(join(cwd, 'server.mjs'), readFileSync(join(FIXTURES, 'server.mjs')));
    const target = readFileSync(join(FIXTURES, 'server.ts'), 'utf8');
    writeFileSync(join(cwd, 'server.ts'), target.replace("'HSET'", "'HINCRBY'"));
    save(listedScenario(join(cwd, 'server.ts'), [COUNT], [statementFault('commit')]));
    assert.deepEqual(await debug('--break-at=2', 'request.method'), [
      'const { id } = await json(request);',
      'POST',
    ]);
    const told = await shrink();
    assert.match(told, /The failure needs .*replies to commits lost/);
    assert.match(told, /the reply to HINCRBY from db to app-\d was lost \(server\.mjs:\d+, in send\)/);
  });

  it("should report the user's line of an endless loop, and leave no server", async () => {
    const loop = `restock() { for (;;) escapeLiteral('x'.repeat(1000)); },`;
    const head = `import { escapeLiteral } from 'pg';
      import { limitEvents } from '${ROOT}harness/simulator/guard/run-away.ts';\n`;
    const text =
      head + read('shop.target.ts').replace(/restock: \(.*/, loop.replace('{', '{ limitEvents(500);'));
    writeFileSync(join(cwd, 'loop.ts'), text);
    const listChildren = (pid) =>
      tryReadFile(`/proc/${pid}/task/${pid}/children`)
        .split(' ')
        .filter(Boolean)
        .flatMap((one) => [one, ...listChildren(one)]);
    const isServer = (pid) => tryReadFile(`/proc/${pid}/cmdline`).includes('postgres');
    const servers = new Set();
    const { code, stderr } = await splitbrain(['test', './loop.ts', '--runtime', 'sim', '--seed', '1'], {
      cwd,
      // The command still writes its report after it has named the loop.
      started: (child) =>
        child.stderr.on('data', () =>
          listChildren(child.pid)
            .filter(isServer)
            .map((pid) => servers.add(pid)),
        ),
    });
    assert.equal(code, 1, stderr);
    assert.match(stderr, /app-\d is blocking the event loop.* in restock \(\S+loop\.ts:\d+\)/);
    assert.match(stderr, /^> \d+ \| +restock\(\)/m);
    assert.ok(servers.size > 0);
    await until(() => ![...servers].some(isServer));
  });
});
