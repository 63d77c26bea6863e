/** Whole runs on SQLite. The unit tests of builtins/sqlite compare the drivers with real processes. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../../../support/e2e/command-lines.ts';
import { LIBRARIES, requireLibraries } from '../../../support/libraries.ts';
import { sized } from '../../../support/size.ts';
import { listDifferences, locateTarget, transcribe } from '../../../tools/determinism/transcript.ts';

const SEEDS = sized({ quick: 2, full: 100 });
const FOLDER = join(LIBRARIES, 'sqlite');
const ORMS = join(FOLDER, 'orms.ts');

const run = (options, seed = 1, target = locateTarget('sqlite')) => transcribe({ target, seed, options });
const listRows = ({ lines }) =>
  lines.history.map((line) => JSON.parse(line)).filter(({ type, f }) => type === 'ok' && f === 'insert');

describe('SQLite in the simulator', () => {
  const store = temporaryDirectory();
  async function command(line, code) {
    const args = [...line.split(' '), '--runtime', 'sim', '--rate', '20', '--out', store.path];
    const ended = await runCommand(args, { cwd: FOLDER });
    assert.equal(ended.code, code, ended.stdout + ended.stderr);
    return (ended.stdout + ended.stderr).replaceAll(/\s+/g, ' ');
  }
  before(function () {
    requireLibraries(this);
  });
  after(store.remove);
  shareCommandProcess();

  for (const driver of ['node:sqlite', 'better-sqlite3']) {
    const param = `driver=${driver}`;

    it(`should give one history for each of ${SEEDS} seeds, under kills: ${driver}`, async () => {
      const options = { param, workload: 'rows', nemesis: 'kill:one' };
      const ids = [];
      for (let seed = 1; seed <= SEEDS; seed++) {
        const first = await run(options, seed);
        assert.deepEqual(listDifferences(first, await run(options, seed)), []);
        assert.ok(first.faults.includes('kill') && first.succeeded > 0, `seed ${seed}`);
        ids.push(...listRows(first).map(({ value }) => value.id));
      }
      assert.equal(new Set(ids).size, ids.length);
    });

    it(`should catch a server only if it responds before its commit: ${driver}`, async () => {
      const options = { nemesis: 'kill:one', timeLimit: '8s', rate: '50' };
      const correct = await run({ ...options, param });
      assert.equal(correct.valid, true, correct.objections.join('\n'));
      const early = await run({ ...options, param: `${param},bug=early` });
      assert.equal(early.valid, false);
      assert.match(early.objections[0], /^linearizable/);
    });
  }

  it("should follow a fault of the node's clock", async () => {
    const rows = listRows(await run({ workload: 'rows', nemesis: 'clock:jump', timeLimit: '10s' }));
    const offsets = rows.map(({ value, time }) => value.nodeMs - time / 1e6);
    assert.ok(Math.max(...offsets) - Math.min(...offsets) > 1000);
    for (const { value } of rows) assert.equal(Date.parse(`${value.at}Z`), value.nodeMs);
  });

  for (const fault of ['power', 'disk:full', 'bit-flip', 'files', 'crash-point:synced-app.db-wal'])
    it(`should refuse ${fault}`, async () => {
      const output = await command(`test ./target.ts --nemesis ${fault} --seed 1`, 254);
      assert.match(output, new RegExp(`The fault ${fault} cannot be tested: .*SQLite.*--runtime process`));
    });

  it('should refuse a disk fault in a search only if the user names it', async () => {
    const line = 'explore ./target.ts --workload read-write --jobs 1 --runs 3 --time-limit 8s';
    assert.match(await command(`${line} --nemesis kill,power`, 254), /The fault power cannot be tested/);
    assert.match(await command(line, 0), /disk faults do not reach the SQLite database app\.db/);
  });

  it('should count no disk fault, even from before the database was opened', async () => {
    const confirm = async (opensMs) =>
      (await run({ nemesis: 'disk:full', workload: 'rows', param: `opensMs=${opensMs}` })).faults;
    assert.deepEqual([await confirm(0), await confirm(3000)], [[], []]);
    assert.ok((await confirm(1e9)).includes('disk'));
  });

  it('should run an application with knex and drizzle', async () => {
    // An instance is killed only after each operation has worked there again, which takes long at a low rate.
    const options = { nemesis: 'kill,steps', timeLimit: '8s', rate: '50' };
    const first = await run(options, 1, ORMS);
    assert.equal(first.valid, true, first.objections.join('\n'));
    assert.ok(first.faults.includes('kill'));
    assert.deepEqual(listDifferences(first, await run(options, 1, ORMS)), []);
    assert.ok(!existsSync(join(FOLDER, 'app.db')));
  });

  for (const [param, refusal] of Object.entries({
    'instances=2': /app-1 and app-2 open the SQLite database \S+app\.db, but simulated nodes cannot share/,
    'peeks=true': /only a node can open a database file/,
    'migrates=true': /migrate an SQLite file when the application starts/,
  }))
    it(`should refuse an application with ${param}`, async () => {
      assert.match(await command(`test ./orms.ts --param ${param}`, 254), refusal);
    });
});
