import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { attempt } from '../../../../../harness/base/attempt.ts';
import { ownMark } from '../../../../../harness/platform/owner.ts';
import { createScratchDirectory } from '../../../../../harness/simulator/builtins/sqlite/scratch.ts';
import { PACKAGES, requireLibraries } from '../../../../support/libraries.ts';
import { skip } from '../../../../support/skip.ts';
import { runForReal, runNodes, runSimulated } from './network/scripts.ts';

/** BETTER_SQLITE3 names the folder of another version. */
const BETTER = process.env.BETTER_SQLITE3 ?? join(PACKAGES, 'better-sqlite3');
const DRIVERS = {
  'node:sqlite': "import { DatabaseSync as Database, backup } from 'node:sqlite';",
  'better-sqlite3': `import Database from '${BETTER}/lib/index.js'; const backup = (db, to) => db.backup(to);`,
};
const HELPERS = `
  const show = (db, sql, ...args) => log(JSON.stringify(db.prepare(sql).all(...args).flatMap(Object.values)));
  const tell = (run) => { try { run(); log('done'); } catch (error) { log(error.code, error.message); } };
  const list = (path = '.') =>
    log(fs.readdirSync(path).map((name) => name + ' ' + fs.statSync(path + '/' + name).size));
  const create = (name, mode = 'delete') => {
    const db = new Database(name);
    db.exec('PRAGMA journal_mode = ' + mode + '; CREATE TABLE t (x); INSERT INTO t VALUES (1)');
    return db;
  };`;

/** Each must print the same as on a real process. */
const SCRIPTS = {
  'files around a database': `
    tell(() => new Database('d/a.db')); fs.mkdirSync('d'); tell(() => new Database('d'));
    log(fs.existsSync('d/a.db'));
    const db = create('d/a.db'); list('d'); fs.chmodSync('d/a.db', 0o600); fs.mkdirSync('d', { recursive: true });
    db.exec('BEGIN; INSERT INTO t VALUES (zeroblob(9999))'); log(fs.existsSync('d/a.db-journal'));
    db.exec('COMMIT'); list('d');
    fs.copyFileSync('d/a.db', 'copy.db'); db.close();
    fs.renameSync('d/a.db', 'moved.db'); fs.symlinkSync('moved.db', 'link.db');
    for (const name of ['copy.db', 'link.db', 'moved.db']) show(new Database(name), 'SELECT count(*) FROM t');
    create('d/a.db').close(); fs.rmSync('d/a.db'); create('d/a.db').close();
    fs.writeFileSync('d/a.db', 'x'.repeat(999)); tell(() => create('d/a.db'));`,
  'a copy without its WAL': `
    const db = create('a.db', 'wal'); list(); fs.copyFileSync('a.db', 'b.db');
    db.close(); list(); tell(() => show(new Database('b.db'), 'SELECT * FROM t'));`,
  'databases without a file': `for (const name of [':memory:', ':memory:', '']) create(name); list();`,
  'ATTACH, VACUUM INTO and backups': `
    const db = create('a.db');
    db.exec(\`/* ; */ attach database 'B' || '.db' AS b; CREATE TABLE b.u AS SELECT '; ATTACH ''c'' AS c'; -- ;
      ATTACH':memory:'AS m; ATTACH "Q.db" AS q;\\uFEFFATTACH 'r.db' AS r; VACUUM; VACUUM b INTO 'v.tmp';\`);
    fs.renameSync('v.tmp', 'v.db'); db.prepare('ATTACH ? AS v').run('v.db'); show(db, 'SELECT * FROM v.u');
    for (const _ of [1, 2]) tell(() => db.prepare('VACUUM INTO :as').run({ as: 'w.db' }));
    show(db, 'PRAGMA database_list'); show(db, 'SELECT file FROM pragma_database_list() AS d');
    await backup(db, 'k.tmp'); fs.renameSync('k.tmp', 'k.db'); show(new Database('k.db'), 'SELECT * FROM t'); list();`,
  'dates in a schema': `
    const db = new Database(':memory:');
    db.exec(\`CREATE TABLE d (x CHECK (date(x) IS NOT NULL), y AS (unixepoch(x)) STORED);
      CREATE INDEX i ON d (strftime('%Y', x)); INSERT INTO d VALUES ('2020-02-29 12:00')\`);
    tell(() => db.exec("INSERT INTO d VALUES ('never')")); tell(() => db.exec('CREATE INDEX r ON d (random())'));
    show(db, \`SELECT y, typeof(y), typeof(julianday(x)), date(x, '+1 year'), time(y, 'unixepoch'),
      date(NULL), strftime(),
      timediff(x, '2001-01-01'), typeof(random()), length(randomblob(-1)), length(randomblob('7')) FROM d\`);`,
  'errors of the driver': `
    tell(() => new Database({})); tell(() => new Database('a.db', 1));
    tell(() => new Database('a.db', { timeout: '' }));
    tell(() => new Database('a.db', { [Database.SqliteError ? 'readonly' : 'readOnly']: true })); list();
    try { create('a.db').exec('nonsense'); } catch (error) { log(error instanceof (Database.SqliteError ?? Error)); }`,
};

const OF_NODE = {
  URIs: `
    create('file:a%20b.db?mode=rwc'); tell(() => new Database('file:a b.db?mode=ro').exec('DELETE FROM t'));
    log(create(new URL('file://' + process.cwd() + '/c.db')).location()); create(Buffer.from('d?.db'));
    for (const name of ['file::memory:?cache=shared', 'file:m?mode=memory&cache=shared', 'file:/m?vfs=memdb']) {
      const db = create(name); show(new Database(name), 'SELECT * FROM t'); db.close();
    }
    list();`,
  'a subclass that opens late, and again': `
    const db = new (class extends Database { #own = 1; own() { return this.#own; } })('a.db', { open: false });
    list(); db.open(); tell(() => db.open()); db.exec('CREATE TABLE t (x)'); db[Symbol.dispose]();
    fs.rmSync('a.db'); db.open(); db.exec('CREATE TABLE t (x)'); log(db.own(), db instanceof Database);
    if (db.createTagStore) db.createTagStore().run\`VACUUM INTO \${'b.db'}\`; list();`,
  'the progress of a backup': `log(await backup(create('a.db'), 'b.db', { rate: 1, progress: log }));`,
};

const REFUSED = {
  "fs.rmSync('a.db')": /calls node:fs to change \S+a\.db, but SQLite has \S+a\.db open/,
  "await fs.promises.writeFile('a.db-wal', '')": /to change \S+a\.db-wal, but/,
  "fs.renameSync(process.cwd(), '/elsewhere')": /but SQLite has \S+ open/,
  "fs.linkSync('a.db', 'b.db'); new Database('b.db')": /open under two names/,
  "db.loadExtension('absent')": /script\.mjs:\d+.* calls loadExtension\(\), but/,
  "db.exec('PRAGMA trusted_schema = 0')": /calls PRAGMA trusted_schema = OFF, but/,
  "db.exec('PRAGMA soft_heap_limit(0)')": /calls PRAGMA soft_heap_limit, but/,
};

const REFUSED_BY_DRIVER = {
  'node:sqlite': {
    "db.exec('BEGIN IMMEDIATE'); await backup(db, 'b.db')": /script\.mjs:\d+.* a backup during a transaction/,
    "create('b.db'); await backup(db, 'b.db')": /a backup into an open database/,
  },
  'better-sqlite3': { "new Database('file:b.db')": /URIs are simulated only for node:sqlite/ },
};

/** The working copies of this process: its directories, and the files that it has open. */
function listHeldFiles() {
  const scratch = createScratchDirectory();
  fs.rmdirSync(scratch);
  const open = fs
    .readdirSync('/proc/self/fd')
    .map((fd) => attempt(() => fs.readlinkSync(`/proc/self/fd/${fd}`)));
  const own = new RegExp(`sqlite-\\d*_${ownMark()}`);
  return new Set([...open, ...fs.readdirSync(dirname(scratch))].filter((name) => own.test(name)));
}

for (const [driver, imports] of Object.entries(DRIVERS))
  describe(`simulator: ${driver}`, () => {
    let directory;
    const complete = (script) => `${imports} ${HELPERS} process.chdir('${directory}'); ${script}`;
    async function simulate(script) {
      const { output, ending, refusal } = await runSimulated(complete(script));
      assert.deepEqual([refusal, ending], [undefined, 'exit code 0'], output);
      return output;
    }
    before(function () {
      if (driver !== 'node:sqlite') requireLibraries(this);
    });
    beforeEach(() => (directory = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'splitbrain-project-')))));
    afterEach(() => fs.rmSync(directory, { recursive: true }));

    for (const [subject, script] of Object.entries({ ...SCRIPTS, ...(driver === 'node:sqlite' && OF_NODE) }))
      it(`should be like a real process, and write no real file: ${subject}`, async () => {
        const simulated = await simulate(script);
        assert.deepEqual(fs.readdirSync(directory), []);
        assert.equal(simulated, await runForReal(complete(script)));
      });

    for (const [script, refusal] of Object.entries({ ...REFUSED, ...REFUSED_BY_DRIVER[driver] }))
      it(`should refuse ${script}`, async () => {
        assert.match((await runSimulated(complete(`const db = create('a.db'); ${script}`))).refusal, refusal);
      });

    it('should take the time from the simulation, also in defaults, triggers and views', async () => {
      const output = await simulate(`
        const db = new Database('a.db');
        db.exec(\`CREATE TABLE t (a DEFAULT CURRENT_TIMESTAMP, b);
          CREATE TRIGGER g AFTER INSERT ON t BEGIN UPDATE t SET b = time(); END;
          CREATE VIEW v AS SELECT *, current_date, current_time, date('NOW', '+1 day'), strftime('%S'), unixepoch(),
            round(julianday(), 1), substr(timediff('now', '2025-01-01'), 1, 20) FROM t\`);
        const now = db.prepare("SELECT round(unixepoch('subsec') * 1000) AS ms");
        for (const _ of [1, 2]) { await sleep(10_000); log(now.get().ms === Date.now()); }
        db.exec('INSERT INTO t DEFAULT VALUES'); show(db, 'SELECT * FROM v');`);
      const row =
        '"2026-01-01 00:00:20","00:00:20","2026-01-01","00:00:20","2026-01-02","20",1767225620,2461041.5';
      assert.equal(output, `true\ntrue\n[${row},"+0001-00-00 00:00:20"]\n`);
    });

    it('should take random values from the seed', async () => {
      const script = `show(new Database(''), "SELECT random() || '', hex(randomblob(8)) FROM (VALUES (1), (2))")`;
      const output = await simulate(script);
      assert.equal(new Set(JSON.parse(output)).size, 4);
      assert.equal(await simulate(script), output);
    });

    it('should fail at a lock without a real wait', async () => {
      const output = await simulate(`
        const db = create('a.db'); const other = new Database('a.db', { timeout: 2000 });
        const write = () => {
          show(other, 'SELECT * FROM pragma_busy_timeout'); tell(() => other.exec('DELETE FROM t'));
        };
        db.exec('BEGIN IMMEDIATE'); show(other, 'PRAGMA busy_timeout'); write();
        show(other, 'PRAGMA main.busy_timeout = 3000'); write(); db.exec('COMMIT'); write();`);
      assert.match(output, /^\[2000\]\n\[0\]\n.*locked\n\[3000\]\n\[0\]\n.*locked\n\[0\]\ndone\n$/);
    });

    it("should begin each node with the project's database and its WAL, and leave those unchanged", async () => {
      await runForReal(complete("create('a.db', 'wal'); process.kill(process.pid, 'SIGKILL');")).catch(
        String,
      );
      const readAll = () => ['a.db', 'a.db-wal'].map((name) => fs.readFileSync(join(directory, name)));
      const before = readAll();
      const script = complete(`
        const db = new Database('a.db'); db.exec('INSERT INTO t VALUES (2)');
        if (!Database.SqliteError) create('file::memory:?cache=shared');
        await sleep(1000); show(db, 'SELECT * FROM t'); db.close();`);
      const { a, b } = await runNodes({ a: script, b: script });
      assert.deepEqual([a.output, b.output, readAll()], ['[1,2]\n', '[1,2]\n', before]);
    });

    const DEATHS = {
      'amid an iteration': "db.prepare('SELECT * FROM t').iterate().next(); setInterval(String, 99);",
      'inside a statement':
        "db.function('die', () => process.exit()); tell(() => db.exec('SELECT die()')); db.exec('COMMIT');",
    };
    for (const [mode, journal] of Object.entries({ delete: 'a.db-journal', wal: 'a.db-wal' }))
      for (const [when, death] of Object.entries(DEATHS))
        it(`should recover from ${journal} after a death ${when}, and leave nothing behind`, async function () {
          if (process.platform !== 'linux') skip(this, 'needs /proc');
          const app = complete(`
            if (fs.existsSync('a.db')) {
              log(fs.existsSync('${journal}'));
              const db = new Database('a.db'); db.exec('INSERT INTO t VALUES (2)'); show(db, 'SELECT * FROM t');
            } else {
              const db = create('a.db', '${mode}');
              db.exec('PRAGMA cache_size = 1; BEGIN EXCLUSIVE; UPDATE t SET x = zeroblob(200000)'); ${death}
            }`);
          let during;
          async function drive({ time }, instances) {
            await time.sleep(1000);
            during = listHeldFiles();
            instances.app.kill();
            instances.app.start();
            await time.sleep(1000);
          }
          // The tag store of an earlier test keeps its file open until it is collected, as in a real process.
          const before = listHeldFiles();
          assert.equal((await runNodes({ app }, { drive })).app.output, 'true\n[1,2]\n');
          assert.ok(during.difference(before).size > 0 || when === 'inside a statement');
          assert.deepEqual([...listHeldFiles().difference(before)], []);
        });
  });
