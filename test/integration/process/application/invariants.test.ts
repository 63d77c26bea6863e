/** One look at an invariant, on real servers. The functions change the data between their own reads. */
import assert from 'node:assert/strict';
import { UsageError } from '../../../../harness/base/errors.ts';
import { LOOPBACK, choosePort } from '../../../../harness/cluster/ports.ts';
import { postgres } from '../../../../harness/databases/postgres/service.ts';
import { redis } from '../../../../harness/databases/redis/service.ts';
import { withPostgres } from '../../../../harness/databases/postgres/client.ts';
import { withRedis } from '../../../../harness/databases/redis/client.ts';
import { InvariantReader } from '../../../../harness/invariants/external/invariant.ts';
import { FakeClock } from '../../../support/clock.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { startServer } from '../statements/conversation.ts';

const TIMEOUT_MS = 30_000;
const OPTIONS = { succeeded: [], wantsDigest: true, phase: 'last', timeoutMs: TIMEOUT_MS };
const NEGATIVE = 'SELECT * FROM item WHERE stock < 0';

describe('a look at an invariant', () => {
  const servers = {};
  const sql = (text) => withPostgres(servers.db.address, TIMEOUT_MS, (client) => client.query(text));
  const send = (...words) => withRedis(servers.cache.address, TIMEOUT_MS, (client) => client.call(...words));

  /** The last of several looks. */
  async function look(check, { times = 1, address = servers.db.address } = {}) {
    const reader = new InvariantReader(check, [
      { name: 'db', wire: 'postgres', address },
      { name: 'cache', wire: 'redis', address: servers.cache.address },
    ]);
    try {
      for (let made = 1; made < times; made++) await reader.look(OPTIONS);
      return await reader.look(OPTIONS);
    } finally {
      reader.close();
    }
  }
  const outcome = async (check, options) => (await look(check, options)).outcome;

  before(async function () {
    requirePrograms(this, 'pg_createcluster', 'redis-server');
    servers.db = await startServer(postgres());
    servers.cache = await startServer(redis());
    await Promise.all([servers.db.ready(), servers.cache.ready()]);
  });
  beforeEach(async () => {
    await sql('DROP SCHEMA public CASCADE; CREATE SCHEMA public');
    await sql('CREATE TABLE item (stock int); INSERT INTO item VALUES (3); CREATE TABLE sale (id int)');
    await send('FLUSHALL');
    await send('MSET', 'a', 0, 'b', 0);
  });
  after(() => Promise.all(Object.values(servers).map((server) => server.stop())));

  describe('that throws', () => {
    const throws = async ({ db }) => {
      if ((await db.query(NEGATIVE)).length > 0) throw new Error('oversold');
    };

    it('should hold until it throws, and then be violated', async () => {
      assert.partialDeepStrictEqual(await look(throws), { outcome: 'held', isSilent: false });
      await sql('UPDATE item SET stock = -1');
      assert.partialDeepStrictEqual(await look(throws), { outcome: 'violated', violations: ['oversold'] });
    });

    it("should take an exception of the database's own function for a violation", async () => {
      await sql("CREATE FUNCTION fails() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RAISE 'oversold'; END $$");
      assert.deepEqual((await look('SELECT fails()')).violations, ['oversold']);
    });

    it('should be skipped only if the database is unreachable, also if it swallows the error', async () => {
      const address = `${LOOPBACK}:${await choosePort()}`;
      const swallows = ({ db }) => db.query(NEGATIVE).catch(() => []);
      for (const check of [throws, swallows]) assert.equal(await outcome(check, { address }), 'unreachable');
      assert.equal(await outcome(swallows), 'held');
      await assert.rejects(look('SELECT * FROM absent.item'), UsageError);
    });

    it('should not take the error of its own driver for a violation, or for a pass', async () => {
      const ownDriver = async ({ db }) => {
        await withPostgres(`${db.host}:${db.port}`, TIMEOUT_MS, (client) => client.query('SELECT 1'));
        throw new Error('oversold');
      };
      assert.match((await look(ownDriver)).why, /it threw "oversold.*return false instead/);
      assert.equal(await outcome(ownDriver), 'unclear');
      assert.equal(await outcome(ownDriver, { address: `${LOOPBACK}:${await choosePort()}` }), 'unreachable');
    });
  });

  describe('that gives no answer', () => {
    const SLIPS = {
      'a result': ({ db }) => !db.query(NEGATIVE).length,
      'a chain': ({ db }) => void db.query(NEGATIVE).then((rows) => rows.length),
      'a command': ({ cache }) => cache.command('GET', 'a') !== null,
      async 'the first of two queries'({ db }) {
        const rows = db.query(NEGATIVE);
        await db.query('SELECT 1');
        return !rows.length;
      },
    };
    for (const [what, check] of Object.entries(SLIPS))
      it(`should be refused if it does not await ${what}`, () =>
        assert.rejects(look(check), /did not wait for the result of a read \(at .*\); add await/));

    it('should be unclear if it never returns, though the database has served it', async () => {
      using clock = new FakeClock();
      const served = Promise.withResolvers();
      const looking = look(async ({ db }) => {
        served.resolve(await db.query(NEGATIVE));
        await Promise.withResolvers().promise;
      });
      await served.promise;
      await clock.advance(TIMEOUT_MS);
      assert.partialDeepStrictEqual(await looking, { outcome: 'unclear' });
    });

    it('should accept reads that are awaited together, and a setting that is not', async () => {
      const check = async ({ db }) => {
        void db.query('SET LOCAL search_path = public');
        return (await Promise.all([db.query(NEGATIVE), db.query(NEGATIVE)])).flat();
      };
      assert.equal(await outcome(check), 'held');
    });

    it('should be silent if it returns nothing, unless it asserts', async () => {
      const isSilent = async (check) => (await look(check)).isSilent;
      assert.equal(await isSilent(async ({ db }) => void (await db.query("SELECT 'assert'"))), true);
      assert.equal(await isSilent(async ({ db }) => assert.deepEqual(await db.query(NEGATIVE), [])), false);
    });
  });

  it('should name the tables that never had a row', async () => {
    const JOIN = 'SELECT * FROM item JOIN sale ON id = stock';
    assert.deepEqual((await look(JOIN)).emptyTables, ['sale']);
    await sql('INSERT INTO sale VALUES (1); DELETE FROM sale');
    assert.deepEqual((await look(JOIN)).emptyTables, []);
  });

  describe('in PostgreSQL', () => {
    const REPLACEMENTS = {
      TRUNCATE: (stock) => `TRUNCATE item; INSERT INTO item VALUES (${stock})`,
      'a new table': (stock) => `DROP TABLE item; CREATE TABLE item AS SELECT ${stock} AS stock`,
      'a rename': (stock) =>
        `INSERT INTO spare VALUES (${stock}); ALTER TABLE item RENAME TO old; ALTER TABLE spare RENAME TO item`,
    };
    /** The table is replaced after the snapshot of the first attempt. */
    async function lookAcross(replace) {
      await sql('CREATE TABLE spare (stock int)');
      let replacing;
      return look(async ({ db }) => {
        await db.query('SELECT 1');
        await (replacing ??= sql(replace));
        const rows = await db.query('SELECT stock FROM item');
        return rows.length === 0 ? ['empty'] : rows.filter(({ stock }) => stock < 0);
      });
    }

    for (const [name, replace] of Object.entries(REPLACEMENTS)) {
      it(`should not see a table as empty after ${name}`, async () => {
        assert.partialDeepStrictEqual(await lookAcross(replace(5)), {
          outcome: 'held',
          unprovenViolation: undefined,
        });
      });

      it(`should see a violation that comes with ${name}`, async () => {
        assert.deepEqual((await lookAcross(replace(-5))).violations, [{ stock: -5 }]);
      });
    }
  });

  describe('in Redis', () => {
    const transfer = () => send('EVAL', "redis.call('DECR', 'a'); redis.call('INCR', 'b')", 0);
    const sumsUp =
      (between) =>
      async ({ cache }) => {
        const a = await cache.command('GET', 'a');
        await between();
        return Number(a) + Number(await cache.command('GET', 'b')) === 0;
      };

    it('should see one moment, though the data changes between any two reads', async () => {
      assert.partialDeepStrictEqual(await look(sumsUp(transfer), { times: 3 }), {
        outcome: 'held',
        unprovenViolation: undefined,
      });
    });

    it('should see a violation that is over before the function has ended', async () => {
      const changes = [transfer, () => send('INCR', 'a'), () => send('DECR', 'a')];
      const reader = new InvariantReader(
        sumsUp(() => changes.shift()?.()),
        [{ name: 'cache', wire: 'redis', address: servers.cache.address }],
      );
      assert.equal((await reader.look(OPTIONS)).outcome, 'held');
      assert.equal((await reader.look(OPTIONS)).outcome, 'violated');
      assert.equal((await reader.look(OPTIONS)).outcome, 'held');
    });

    it("should leave a function's own transaction alone", async () => {
      const check = async ({ cache }) => {
        for (const words of [['MULTI'], ['GET', 'a'], ['GET', 'b']]) await cache.command(...words);
        return (await cache.command('EXEC')).filter((value) => value !== '0');
      };
      assert.equal(await outcome(check, { times: 2 }), 'held');
      await transfer();
      assert.deepEqual((await look(check, { times: 2 })).violations, ['-1', '1']);
    });
  });

  describe('in two databases', () => {
    const differs = (between) => async (databases) => {
      const [{ stock }] = await databases.db.query('SELECT stock FROM item');
      await between();
      return stock === Number(await databases.cache.command('GET', 'a'));
    };

    it('should be violated if the same replies come twice', async () => {
      assert.equal(await outcome(differs(() => undefined)), 'violated');
    });

    it('should be unclear while they keep changing', async () => {
      assert.equal(await outcome(differs(() => send('DECR', 'a'))), 'unclear');
    });
  });
});
