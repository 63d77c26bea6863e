/** The log of changes of PostgreSQL. All cases share a real server, and each begins with an empty schema. */
import assert from 'node:assert/strict';
import { usePostgresLog } from './postgres-log.ts';
import { until } from '../../../support/until.ts';

describe('the log of changes of PostgreSQL', () => {
  const { app, connect, open, dump, tryOut } = usePostgresLog();

  it('should report the net effect on each row, and nothing of a rollback', async () => {
    const log = await open(
      "CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'a'), (2, 'b'), (3, 'c')",
    );
    const position = await log.mark();
    await app(`BEGIN; DELETE FROM t; ROLLBACK;
      UPDATE t SET v = 'x' WHERE id < 3; UPDATE t SET v = 'b' WHERE id = 2; UPDATE t SET id = 4 WHERE id = 3;
      INSERT INTO t VALUES (5); DELETE FROM t WHERE id = 5`);
    const common = {
      kind: 'row',
      service: 'db',
      table: 't',
      key: ['id'],
      roles: {},
      constraints: { parents: {}, uniqueKeys: [['id']] },
    };
    assert.deepEqual(await log.read(position), [
      { ...common, before: { id: 1, v: 'a' }, after: { id: 1, v: 'x' } },
      { ...common, before: { id: 3, v: 'c' }, after: null },
      { ...common, before: null, after: { id: 4, v: 'c' } },
    ]);
  });

  it('should redo rows, their order and sequences after trials from earlier states', async () => {
    const log = await open(`CREATE TABLE t (id serial PRIMARY KEY, v text); CREATE TABLE passing (id int);
      INSERT INTO t (v) VALUES ('a'), ('b'), ('c')`);
    const first = await log.mark();
    await app(
      "INSERT INTO t (v) VALUES ('d'); UPDATE t SET v = 'e' WHERE id = 1; INSERT INTO passing VALUES (1)",
    );
    const second = await log.mark();
    await app('DELETE FROM t WHERE id = 2; TRUNCATE passing');
    const redo = await log.prepareRedo(first);
    for (const position of [second, first, first]) {
      await app("INSERT INTO t (v) VALUES ('trial'); UPDATE t SET v = v || '!'");
      await log.undo(position);
    }
    await redo();
    assert.deepEqual(await app("INSERT INTO t (v) VALUES ('f'); SELECT id || v FROM t"), [
      '3c',
      '4d',
      '1e',
      '5f',
    ]);
    await log.undo(first);
    assert.deepEqual(await app('SELECT v FROM t ORDER BY id'), ['a', 'b', 'c']);
  });

  for (const statement of [
    'DROP SCHEMA _splitbrain CASCADE',
    "SELECT pg_terminate_backend(pid, 600000) FROM pg_stat_activity WHERE application_name = 'splitbrain'",
  ])
    it(`should go on behind a barrier after ${statement.slice(0, 27)}`, async () => {
      const log = await open('CREATE TABLE t (id int)');
      const before = await log.mark();
      await app(statement);
      assert.equal(log.findBarrier(await log.mark()), undefined);
      assert.match(log.findBarrier(before), /the database/);
      assert.deepEqual(await tryOut(log, 'INSERT INTO t VALUES (1)'), [['t', null, { id: 1 }]]);
    });

  it('should tell which columns are generated, refer to a row, or hold an amount', async () => {
    const log = await open(`CREATE TABLE t (
      id serial PRIMARY KEY, other int GENERATED ALWAYS AS IDENTITY, code int DEFAULT random() * 1000,
      parent int REFERENCES t, price numeric(8, 2), size int DEFAULT abs(-1), added timestamptz DEFAULT now())`);
    const position = await log.mark();
    await app('INSERT INTO t DEFAULT VALUES');
    const [{ roles }] = await log.read(position);
    assert.deepEqual(roles, {
      id: 'generated',
      other: 'generated',
      code: 'generated',
      parent: 'reference',
      price: 'amount',
    });
  });

  it('should tell the foreign keys and the unique keys, also an index that was added later', async () => {
    const log = await open(`CREATE TABLE item (id int PRIMARY KEY) PARTITION BY HASH (id);
      CREATE TABLE part PARTITION OF item FOR VALUES WITH (MODULUS 1, REMAINDER 0);
      CREATE TABLE t (a int REFERENCES item, "B" int, c text, UNIQUE ("B", a)); CREATE INDEX ON t (c)`);
    await app('CREATE UNIQUE INDEX ON t (lower(c)) INCLUDE (a)');
    const position = await log.mark();
    await app('INSERT INTO t DEFAULT VALUES');
    const [{ constraints }] = await log.read(position);
    assert.deepEqual(constraints, { parents: { a: 'item' }, uniqueKeys: [['B', 'a'], ['lower(c)']] });
  });

  it('should undo to many positions in descending order, with duplicate rows', async () => {
    const log = await open('CREATE TABLE t (n int); INSERT INTO t VALUES (0), (0), (1)');
    const states = [];
    for (const statement of [
      'INSERT INTO t VALUES (0), (2), (2)',
      'UPDATE t SET n = n + 1',
      'DELETE FROM t WHERE n = 3',
      'UPDATE t SET n = n',
      'UPDATE t SET n = 0',
    ]) {
      states.unshift([await log.mark(), await dump()]);
      await app(statement);
    }
    for (const [position, state] of states) {
      await log.undo(position);
      assert.deepEqual(await dump(), state);
      assert.equal((await tryOut(log, 'INSERT INTO t VALUES (0), (0)')).length, 2);
    }
  });

  it('should not scan a table without a key, also for a row that an undo has moved', async () => {
    const log = await open(`CREATE TABLE t (n int); CREATE INDEX ON t (n);
      INSERT INTO t SELECT generate_series(1, 100000); SET enable_seqscan = off`);
    const first = await log.mark();
    await app('UPDATE t SET n = 0 WHERE n < 3');
    const second = await log.mark();
    await app('UPDATE t SET n = -1 WHERE n = 0');
    await log.undo(second);
    await log.undo(first);
    // A backend publishes its counters when it ends.
    await log.close();
    const read = () =>
      app("SELECT seq_tup_read::int FROM pg_stat_user_tables WHERE relname = 't' AND n_tup_del = 4");
    await until(async () => (await read()).length > 0);
    assert.deepEqual(await read(), [0]);
  });

  it("should restore a row whose check needs the application's search path", async () => {
    const log = await open(`CREATE SCHEMA "Odd ""one"; SET search_path = "Odd ""one";
      CREATE FUNCTION least_n() RETURNS int LANGUAGE sql AS 'SELECT 0';
      CREATE FUNCTION is_valid(n int) RETURNS boolean LANGUAGE sql AS 'SELECT n > least_n()';
      CREATE TABLE t (n int CHECK (is_valid(n))); INSERT INTO t VALUES (1)`);
    await tryOut(log, 'DELETE FROM t');
  });

  it('should find rows that VACUUM FULL has moved', async () => {
    const log = await open('CREATE TABLE t (n int); INSERT INTO t VALUES (1), (2)');
    const position = await log.mark();
    await app('UPDATE t SET n = 3');
    await app('VACUUM FULL t');
    await log.undo(position);
    assert.deepEqual(await app('SELECT n FROM t ORDER BY 1'), [1, 2]);
  });

  it('should undo swapped unique values and cascades, in tables with odd names', async () => {
    const log = await open(`CREATE SCHEMA "Odd ""one";
      CREATE TABLE "Odd ""one"."it's $1; %s" (r int PRIMARY KEY, "w ""x" int UNIQUE, gone int, text text, place int);
      ALTER TABLE "Odd ""one"."it's $1; %s" DROP gone;
      CREATE TABLE child (id int REFERENCES "Odd ""one"."it's $1; %s" ON DELETE CASCADE); CREATE TABLE nothing ();
      INSERT INTO "Odd ""one"."it's $1; %s" VALUES (1, 1), (2, 2), (3, 3); INSERT INTO child VALUES (1), (3);
      INSERT INTO nothing DEFAULT VALUES; CREATE VIEW v AS TABLE "Odd ""one"."it's $1; %s"`);
    const changes = await tryOut(
      log,
      `DELETE FROM v WHERE r = 3; UPDATE v SET "w ""x" = NULL; UPDATE v SET "w ""x" = 3 - r;
      INSERT INTO nothing DEFAULT VALUES`,
    );
    const odd = `Odd "one.it's $1; %s`;
    assert.deepEqual(changes.map(([table]) => table).sort(), [odd, odd, odd, 'child', 'nothing']);
    await tryOut(log, 'TRUNCATE "Odd ""one"."it\'s $1; %s", nothing CASCADE');
  });

  it('should name a partition by its root, and keep an heir apart from its parent', async () => {
    const log = await open(`CREATE TABLE p (id int, zone int) PARTITION BY LIST (zone);
      CREATE TABLE p1 PARTITION OF p (PRIMARY KEY (id)) FOR VALUES IN (1);
      CREATE TABLE p2 (zone int, id int PRIMARY KEY); ALTER TABLE p ATTACH PARTITION p2 FOR VALUES IN (2);
      CREATE TABLE parent (n int); CREATE TABLE heir (m int) INHERITS (parent);
      INSERT INTO p VALUES (7, 1); INSERT INTO parent VALUES (1); INSERT INTO heir VALUES (1, 2)`);
    assert.deepEqual(await tryOut(log, 'UPDATE p SET zone = 2'), [
      ['p', { id: 7, zone: 1 }, { id: 7, zone: 2 }],
    ]);
    assert.deepEqual(await tryOut(log, 'TRUNCATE p, parent'), [
      ['p', { id: 7, zone: 1 }, null],
      ['parent', { n: 1 }, null],
      ['heir', { n: 1, m: 2 }, null],
    ]);
    await tryOut(log, 'UPDATE parent SET n = 5');
  });

  it('should restore generated columns and their sequence, also after RESTART IDENTITY', async () => {
    const log = await open(`CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
      twice bigint GENERATED ALWAYS AS (id * 2::bigint) STORED); INSERT INTO t DEFAULT VALUES`);
    const insert = 'INSERT INTO t DEFAULT VALUES';
    assert.equal((await tryOut(log, insert))[0][2].id, 2);
    await tryOut(log, `TRUNCATE t RESTART IDENTITY`);
    assert.equal((await tryOut(log, insert))[0][2].id, 2);
  });

  // Each case has the options of a sequence, what happens before the mark, two values, and two after a skip.
  for (const [options, before, values, skipped] of [
    ['', '', [1, 2], [3, 4]],
    ['', "SELECT setval('s', 70, false)", [70, 71], [72, 73]],
    ['INCREMENT -1', "SELECT nextval('s')", [-2, -3], [-4, -5]],
    ['CACHE 10', "SELECT nextval('s')", [11, 12], [13, 14]],
    ['MAXVALUE 3', "SELECT nextval('s')", [2, 3], [2, 3]],
    ['MAXVALUE 9 CYCLE', "SELECT setval('s', 9)", [1, 2], [1, 2]],
  ])
    it(`should repeat, list and skip the values ${values} of ${options || 'a sequence'}`, async () => {
      const log = await open(`CREATE SEQUENCE idle; CREATE SEQUENCE s ${options}; ${before}`);
      const position = await log.mark();
      const take = async () => {
        const taken = await app("SELECT nextval('s')::int, nextval('s')::int");
        await log.read(position);
        const ranges = log.listIds(position);
        await log.undo(position);
        return { taken, ranges };
      };
      const ranges = [
        { service: 'db', sequence: 's', first: Math.min(...values), last: Math.max(...values) },
      ];
      assert.deepEqual(await take(), { taken: values, ranges });
      await log.skipIds(ranges);
      assert.deepEqual((await take()).taken, skipped);
      assert.deepEqual(await take(), { taken: values, ranges });
    });

  it('should put a sequence back to its value at each mark', async () => {
    const log = await open('CREATE SEQUENCE s');
    const first = await log.mark();
    await app("SELECT nextval('s')");
    for (const [position, next] of [
      [await log.mark(), 2],
      [first, 1],
    ]) {
      await app("SELECT nextval('s')");
      await log.undo(position);
      assert.deepEqual(await app("SELECT nextval('s')::int"), [next]);
    }
  });

  it('should never repeat a block of values, and list all blocks that may be in use', async () => {
    const log = await open(`CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY (START 100 INCREMENT 50));
      INSERT INTO t DEFAULT VALUES`);
    const position = await log.mark();
    await tryOut(log, 'TRUNCATE t RESTART IDENTITY');
    for (const id of [150, 200])
      assert.equal((await tryOut(log, 'INSERT INTO t DEFAULT VALUES'))[0][2].id, id);
    assert.deepEqual(log.listIds(position), [{ service: 'db', sequence: 't_id_seq', first: 51, last: 249 }]);
  });

  it('should leave a sequence to the next undo while an open transaction uses it', async () => {
    const log = await open('CREATE TABLE t (id serial PRIMARY KEY)');
    const position = await log.mark();
    const insert = 'INSERT INTO t DEFAULT VALUES RETURNING id';
    await app(`BEGIN; ${insert}`);
    await log.undo(position);
    assert.deepEqual(await app(`COMMIT; ${insert}`), [2]);
    await log.undo(position);
    assert.deepEqual(await app(insert), [1]);
  });

  it("should log what the application's triggers and rules write, and fire none in an undo", async () => {
    const log = await open(`CREATE TABLE t (id int PRIMARY KEY, n int); CREATE TABLE audit (what text);
      INSERT INTO t VALUES (1, 0);
      CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        INSERT INTO public.audit VALUES (TG_NAME); UPDATE public.t SET n = 2 WHERE n = 1; RETURN NULL; END $$;
      CREATE TRIGGER plain AFTER INSERT OR DELETE ON t FOR EACH ROW EXECUTE FUNCTION note();
      CREATE TRIGGER always AFTER INSERT OR DELETE ON t FOR EACH ROW EXECUTE FUNCTION note();
      CREATE TRIGGER replica AFTER INSERT OR DELETE ON t EXECUTE FUNCTION note();
      CREATE RULE keep AS ON DELETE TO t DO INSTEAD NOTHING;
      CREATE RULE skip AS ON INSERT TO t DO INSTEAD NOTHING;
      ALTER TABLE t ENABLE ALWAYS TRIGGER always, ENABLE REPLICA TRIGGER replica, ENABLE ALWAYS RULE keep,
        ENABLE REPLICA RULE skip`);
    for (let trial = 0; trial < 2; trial++)
      assert.deepEqual(await tryOut(log, 'INSERT INTO t VALUES (2, 1); DELETE FROM t'), [
        ['audit', null, { what: 'always' }],
        ['audit', null, { what: 'plain' }],
        ['t', null, { id: 2, n: 2 }],
      ]);
    await tryOut(log, 'UPDATE t SET n = 5');
    await tryOut(log, 'SET LOCAL session_replication_role = replica; UPDATE t SET n = 5');
  });

  it('should restore values exactly, whatever the role and the settings of the application', async () => {
    const log = await open(`CREATE EXTENSION citext; CREATE DOMAIN positive AS int NOT NULL CHECK (VALUE > 0);
      CREATE TABLE t (id citext PRIMARY KEY, big bigint, exact numeric, price numeric, f float8, z float4, b bytea,
        j json, jb jsonb, nothing jsonb, list int[], p positive, at timestamptz, span interval, s text, n int);
      INSERT INTO t VALUES ('A', 9007199254740993, 0.10000000000000000001, 1.50, 0.1::float8 + 0.2, '-0', '\\x00ff',
        '{"a":  1, "a": "\\u0000"}', 'null', NULL, '[0:1]={1,NULL}', 1, '2020-03-04 05:06:07.000008Z',
        '-1 day -2 hours', E'\\\\" 12345678901234567890 ''é\\n', 0);
      ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON t USING (n < 5);
      CREATE ROLE ann LOGIN; GRANT USAGE ON SCHEMA public TO ann; GRANT ALL ON t TO ann`);
    const ann = await connect({ user: 'ann' });
    await ann(`SET DateStyle = 'SQL, DMY'; SET TimeZone = 'Asia/Kolkata'; SET IntervalStyle = sql_standard;
      SET extra_float_digits = -5; SET bytea_output = escape`);
    const [[, before, after]] = await tryOut(log, 'UPDATE t SET big = big - 1', ann);
    assert.deepEqual([before.big, after.big], ['9007199254740993', '9007199254740992']);
    assert.deepEqual(
      [after.exact, after.price, after.f, after.at, after.s],
      [
        '0.10000000000000000001',
        1.5,
        0.1 + 0.2,
        '2020-03-04T05:06:07.000008+00:00',
        '\\" 12345678901234567890 \'é\n',
      ],
    );
    await tryOut(log, "UPDATE t SET jb = NULL, nothing = 'null'", ann);
  });

  it('should refuse to reach back beyond a new or altered table, and log it from then on', async () => {
    const log = await open('CREATE TABLE t (n int)');
    await tryOut(
      log,
      `CREATE TABLE IF NOT EXISTS t (n int); CREATE TEMP TABLE scratch AS SELECT 1; ALTER TABLE scratch ADD m serial;
      DROP TABLE scratch; INSERT INTO t VALUES (1)`,
    );
    for (const [statement, named] of [
      ['CREATE TABLE late AS SELECT 1 AS n', 'CREATE TABLE AS public.late'],
      ['ALTER TABLE late ADD m int', 'ALTER TABLE public.late'],
      ['ALTER TABLE late DROP m, ADD m int', 'ALTER TABLE public.late'],
      ['ALTER TABLE late ALTER n TYPE int USING n + 2', 'ALTER TABLE public.late'],
      [
        'ALTER TABLE t DISABLE TRIGGER ALL; DELETE FROM t; ALTER TABLE t ENABLE TRIGGER ALL',
        'ALTER TABLE public.t',
      ],
      ['ALTER TABLE late ADD IF NOT EXISTS m int; DROP TABLE t', 'DROP TABLE public.t'],
    ]) {
      const position = await log.mark();
      await app(statement);
      const refusal = { name: 'UsageError', message: new RegExp(`^db: the application ran ${named}, `) };
      await assert.rejects(log.read(position), refusal);
      await assert.rejects(log.undo(position), refusal);
      await tryOut(log, 'UPDATE late SET n = n + 1');
    }
  });

  it('should reach back beyond DDL that leaves the tables as they were', async () => {
    const ensure = `CREATE TABLE IF NOT EXISTS t (n int); CREATE TABLE IF NOT EXISTS audit (n int);
      ALTER TABLE t ADD IF NOT EXISTS m int, ALTER n SET DEFAULT 1, ALTER n TYPE int;
      ALTER TABLE t DROP CONSTRAINT IF EXISTS positive, ADD CONSTRAINT positive CHECK (n > 0);
      DROP INDEX IF EXISTS i; CREATE INDEX i ON t (n); CREATE TABLE scratch (); DROP TABLE scratch;
      CREATE OR REPLACE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
        AS 'BEGIN INSERT INTO public.audit VALUES (1); RETURN NULL; END';
      DROP TRIGGER IF EXISTS note ON t; CREATE TRIGGER note AFTER INSERT OR DELETE ON t EXECUTE FUNCTION note();
      ALTER TABLE t ENABLE ALWAYS TRIGGER note`;
    const log = await open(ensure);
    for (let start = 0; start < 2; start++)
      assert.equal(
        (await tryOut(log, `INSERT INTO t VALUES (1); ${ensure}; INSERT INTO t VALUES (2)`)).length,
        4,
      );
  });

  it('should undo insertions into published tables without a replica identity', async () => {
    const log = await open(`CREATE TABLE t (n int); CREATE PUBLICATION everything FOR ALL TABLES;
      CREATE TABLE p (n int) PARTITION BY LIST (n); CREATE TABLE p1 PARTITION OF p DEFAULT;
      CREATE PUBLICATION root FOR TABLE p WITH (publish = 'insert, delete', publish_via_partition_root)`);
    const publications = await app('TABLE pg_publication ORDER BY 1');
    try {
      for (let trial = 0; trial < 2; trial++)
        await tryOut(log, 'INSERT INTO t VALUES (1); INSERT INTO p VALUES (1)');
      assert.deepEqual(await app('TABLE pg_publication ORDER BY 1'), publications);
    } finally {
      await app('DROP PUBLICATION everything, root');
    }
  });

  for (const [rows, width] of [
    [50, 1],
    [200, 500],
  ])
    it(`should restore the order of ${rows} rows, in the table and in an index with equal keys`, async () => {
      const log =
        await open(`CREATE TABLE t (id int PRIMARY KEY, zone int, pad text); CREATE INDEX ON t (zone);
        CREATE TABLE child (id int REFERENCES t); INSERT INTO child VALUES (NULL);
        INSERT INTO t SELECT n * 7 % ${rows}, 0, repeat('x', n * 131 % ${width}) FROM generate_series(1, ${rows}) n;
        UPDATE t SET id = 1000 WHERE id = 7; SET jit = off; SET enable_seqscan = off`);
      const list = async () => [
        await app('SELECT id FROM t WHERE pad IS NOT NULL'),
        await app('SELECT id FROM t WHERE zone = 0'),
      ];
      const [order, position] = [await list(), await log.mark()];
      for (let trial = 0; trial < 12; trial++) {
        await app(`UPDATE t SET zone = ${trial % 2} WHERE id % 5 = ${trial % 5}; DELETE FROM t WHERE id = ${trial};
          INSERT INTO t VALUES (-1, 0, '')`);
        await log.undo(position);
        assert.deepEqual(await list(), order);
        if (trial % 5 === 4) await app('VACUUM t');
      }
    });

  it('should not sort a table that an open transaction is writing', async () => {
    const log = await open('CREATE TABLE t (n int); INSERT INTO t VALUES (1), (2), (3)');
    const position = await log.mark();
    await app('DELETE FROM t WHERE n = 1');
    await app('BEGIN; SELECT FROM t WHERE n = 2 FOR UPDATE');
    await log.undo(position);
    assert.deepEqual(await app('COMMIT; TABLE t'), [2, 3, 1]);
  });

  it('should refuse to reach back beyond too many changes, and log what follows', async () => {
    const log = await open('CREATE TABLE t (n int); CREATE TABLE line (n int)');
    const position = await log.mark();
    // The trigger would take seconds to log as many.
    await app(`INSERT INTO t VALUES (1); INSERT INTO _splitbrain.queue
      SELECT 'added', 'line'::regclass, '(1)', '{}', '(0,1)' FROM generate_series(1, 500000)`);
    await assert.rejects(log.read(position), {
      name: 'UsageError',
      message:
        /^db: the application changed 500,001 rows, most of them in line, but at most 500,000 .* leave it out$/,
    });
    await tryOut(log, 'INSERT INTO line VALUES (1)');
  });

  it('should keep its queue small', async () => {
    const log = await open('CREATE TABLE t (n int)');
    assert.equal((await tryOut(log, 'INSERT INTO t SELECT generate_series(1, 12000)')).length, 12_000);
    assert.deepEqual(await app("SELECT pg_relation_size('_splitbrain.queue')::int"), [0]);
  });

  it('should neither cause nor hide a serialization failure', async () => {
    const log = await open('CREATE TABLE a (n int); CREATE TABLE b (n int)');
    const other = await connect();
    const overlap = async (first, second) => {
      await app(`BEGIN ISOLATION LEVEL SERIALIZABLE; TABLE ${first}; INSERT INTO a VALUES (1)`);
      await other(`BEGIN ISOLATION LEVEL SERIALIZABLE; TABLE ${second}; INSERT INTO b VALUES (1)`);
      await app('COMMIT');
      await log.mark();
      await other('COMMIT');
    };
    await overlap('a', 'b');
    await assert.rejects(overlap('b', 'a'), { code: '40001' });
  });

  it('should give up an undo that waits for an open transaction, and succeed once that has ended', async () => {
    const log = await open('CREATE TABLE t (n int); INSERT INTO t VALUES (0)', 50);
    const position = await log.mark();
    await app('UPDATE t SET n = 1');
    await app('BEGIN; UPDATE t SET n = 2');
    await assert.rejects(log.undo(position), {
      name: 'HarnessError',
      message: /^db: could not undo changes: a transaction of the application still holds a lock after 50 ms/,
    });
    await app('COMMIT');
    await log.undo(position);
    assert.deepEqual(await app('TABLE t'), [0]);
  });

  it('should lose nothing when a new table cannot get its triggers at first', async () => {
    const log = await open('CREATE TABLE t (id int)', 200);
    const other = await connect();
    await app('CREATE TABLE late (id int)');
    await other('BEGIN; INSERT INTO late VALUES (1)');
    await assert.rejects(log.mark(), /still holds a lock/);
    await other('ROLLBACK');
    assert.deepEqual(await tryOut(log, 'INSERT INTO late VALUES (2)'), [['late', null, { id: 2 }]]);
  });

  it('should also undo a write that commits while the undo waits for it', async () => {
    const log = await open('CREATE TABLE t (n int); INSERT INTO t VALUES (0)');
    const position = await log.mark();
    await app('UPDATE t SET n = 1');
    await app('BEGIN; UPDATE t SET n = 2');
    const undone = log.undo(position);
    await until(async () => (await app('SELECT 1 FROM pg_locks WHERE NOT granted')).length > 0);
    await app('COMMIT');
    await undone;
    assert.deepEqual(await app('TABLE t'), [0]);
  });

  it('should hold one backend between its write and its commit', async () => {
    const log = await open('CREATE TABLE t (n int)');
    const held = await connect();
    await held('SET lock_timeout = 1');
    const release = await log.holdCommit(held.backend);
    assert.equal(await log.isBlocked([held.backend]), false);
    const written = held('INSERT INTO t VALUES (1)');
    await until(() => log.isBlocked([app.backend, held.backend]));
    assert.deepEqual(await app('INSERT INTO t VALUES (2); TABLE t'), [2]);
    await release();
    await written;
    assert.deepEqual(await app('TABLE t'), [1, 2]);
  });

  it('should describe the schema', async () => {
    const { schema } = await open(`CREATE EXTENSION citext; CREATE TABLE a (id int PRIMARY KEY);
      CREATE TABLE p (a int REFERENCES a) PARTITION BY LIST (a); CREATE TABLE p1 PARTITION OF p DEFAULT;
      CREATE VIEW v AS TABLE a; CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
      CREATE TRIGGER t AFTER INSERT ON p1 FOR EACH ROW EXECUTE FUNCTION f()`);
    assert.deepEqual(schema, {
      tables: { a: [], p: ['a'], p1: ['a', 'p'] },
      views: ['v'],
      functions: ['f'],
      triggered: ['p1', 'p'],
      names: ['a', 'p', 'p1'].map((name) => ({
        database: 'postgres',
        schema: 'public',
        name,
        table: name[0],
      })),
    });
  });

  // The database stays, so this case is the last.
  it('should log every database, and refuse to reach back beyond a new one', async () => {
    const log = await open('SELECT');
    const start = await log.mark();
    await app('CREATE DATABASE shop');
    const shop = await connect({ database: 'shop' });
    await shop('CREATE TABLE t (n int)');
    await assert.rejects(log.read(start), { name: 'UsageError', message: /created the database shop/ });
    const position = await log.mark();
    await shop('INSERT INTO t VALUES (1)');
    assert.deepEqual(await log.read(position), [
      {
        kind: 'row',
        service: 'db',
        table: 'shop.t',
        key: [],
        roles: {},
        constraints: { parents: {}, uniqueKeys: [] },
        before: null,
        after: { n: 1 },
      },
    ]);
    await log.undo(position);
    assert.deepEqual(await shop('TABLE t'), []);
  });
});
