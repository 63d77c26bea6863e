import assert from 'node:assert/strict';
import { describeService } from '../../../../../harness/external/app/place.ts';
import {
  readCredentials,
  startTestcontainer,
} from '../../../../../harness/external/app/start-testcontainer.ts';
import { adaptToTests } from '../../../../../harness/project/tests-system.ts';
import { runtimeNames, runtimeOfSystem } from '../../../../../harness/external/runtimes.ts';
import { SYSTEM } from '../../../../../harness/external/shape.ts';
import { app, testcontainer } from '../../../../../harness/index.ts';

const create = () => assert.fail('a description starts nothing');
const db = testcontainer(create, { protocol: 'postgres' });
const system = app({ uses: { db }, command: 'node', image: 'shop' });
const findProblem = (given) => SYSTEM.safeParse(given).error?.issues[0].message;

/** The getters of a started module. */
const start = (values) =>
  Object.fromEntries(Object.entries(values).map(([name, value]) => [name, () => value]));

describe('testcontainer', () => {
  it('should run only beside local processes, and name the remedy elsewhere', () => {
    assert.deepEqual([findProblem(system), runtimeNames(system)], [undefined, ['process']]);
    for (const runtime of ['docker', 'sim'])
      assert.throws(
        () => runtimeOfSystem(system, import.meta.url, runtime),
        /uses\.db: testcontainer.* local processes; use --runtime process, or replace/,
      );
    assert.match(findProblem(app({ uses: { db }, image: 'shop' })), /give the application a `command`/);
    assert.match(findProblem(db), /belongs in the `uses`/);
  });

  it('should be refused as the database of races inside tests', async () => {
    await assert.rejects(
      adaptToTests(system, import.meta.filename, {}),
      /write postgres\({ image }\) instead/,
    );
  });

  it('should refuse a container in place of the function, and a wrong option', () => {
    assert.throws(() => testcontainer({ start: create }), /expected a function.*without \.start\(\)/);
    assert.throws(() => app({ uses: { db: { start: create } } }), /testcontainer\(\(\) => …\)/);
    assert.throws(
      () => testcontainer(create, { login: { pasword: '' } }),
      /login: there is no option "pasword"/,
    );
  });

  it("should do without Ryuk unless the user asks for it, and leave it on for the user's containers", async () => {
    const { env } = process;
    /** The variable as testcontainers reads it, once for the whole process, and whether the container needs Ryuk. */
    async function startWith(variables) {
      process.env = variables;
      let usesRyuk = true;
      const container = {
        withAutoCleanup: (isOn) => (usesRyuk = isOn),
        start: () => [process.env.TESTCONTAINERS_RYUK_DISABLED, usesRyuk],
      };
      const endpoint = { address: 'unix:///unused.sock' };
      return startTestcontainer({ create: () => container }, endpoint, {}, 'db').finally(
        () => (process.env = env),
      );
    }
    assert.deepEqual(await startWith({}), [undefined, false]);
    assert.deepEqual(await startWith({ TESTCONTAINERS_RYUK_DISABLED: 'false' }), ['false', true]);
  });

  it('should take the login from a module, unless the options have one', () => {
    const mysql = start({
      getUsername: 'ann',
      getUserPassword: 'a',
      getRootPassword: 'r',
      getDatabase: 'shop',
    });
    assert.deepEqual(readCredentials(mysql, { protocol: 'mysql', login: { database: 'other' } }, 'db'), {
      user: 'ann',
      password: 'a',
      rootPassword: 'r',
      database: 'other',
    });
    assert.deepEqual(readCredentials(start({ getPassword: '' }), { protocol: 'redis' }, 'db'), {});
  });

  it("should ask for the protocol of a database's module, unless it is meant as plain bytes", () => {
    const mariadb = start({ getConnectionUri: 'mariadb://ann@localhost/shop' });
    for (const protocol of [undefined, 'postgres'])
      assert.throws(() => readCredentials(mariadb, { protocol }, 'db'), /{ protocol: 'mysql' }/);
    for (const protocol of ['mysql', 'bytes'])
      assert.deepEqual(readCredentials(mariadb, { protocol }, 'db'), {});
  });

  it('should escape the login in a URL', () => {
    const { url, standardUrl } = describeService(['h:1'], 'postgres', { password: 'p@/:', database: 'a b' });
    assert.equal(url, 'postgres://postgres:p%40%2F%3A@h:1/a%20b');
    assert.equal(standardUrl, url.replace('postgres', 'postgresql'));
  });
});
