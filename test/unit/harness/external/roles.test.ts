import assert from 'node:assert/strict';
import { createRandom } from '../../../../harness/base/random.ts';
import { app, httpMock, postgres, redis, service } from '../../../../harness/index.ts';
import { launchOf } from '../../../../harness/external/launch.ts';
import {
  listClientNodes,
  listPeers,
  placeRoles,
  splitApplication,
  withRoles,
} from '../../../../harness/external/roles.ts';
import { SYSTEM } from '../../../../harness/external/shape.ts';
import { StartOrder } from '../../../../harness/external/cluster/start-order.ts';
import { aimProblem, drawNodes } from '../../../../nemesis/common/aim.ts';

const start = () => ({});
const role = (more) => ({ command: 'x', ports: ['p'], ...more });
const problemOf = (roles) => SYSTEM.safeParse(service({ roles })).error?.issues[0].message;

describe('roles', () => {
  it('should name their nodes, and let the last one serve clients unless another is named', () => {
    const roles = placeRoles({ roles: { meta: role(), data: role({ count: 2 }) } });
    assert.deepEqual(listClientNodes(roles), ['data-1', 'data-2']);
    assert.equal(splitApplication(roles), undefined);
    assert.deepEqual(listClientNodes(placeRoles({ roles: { a: role({ clients: true }), b: role() } })), [
      'a',
    ]);
  });

  it('should start only after the roles that they name are prepared', async () => {
    const roles = placeRoles({ roles: { db: role(), web: role({ count: 2, after: ['db'] }) } });
    const events = [];
    const note = async (event) => void events.push(event);
    const startup = new StartOrder({ roles }, ({ name }) => note(`${name} prepared`));
    await Promise.all(['web-1', 'web-2', 'db'].map((node) => startup.launch(node, () => note(node))));
    assert.deepEqual(events, ['db', 'db prepared', 'web-1', 'web-2']);
  });

  it('should be aims of faults', () => {
    const nodes = ['db', 'app-1', 'app-2', 'app-server'];
    const random = createRandom('1');
    assert.deepEqual(drawNodes('app', nodes, random), ['app-1', 'app-2']);
    const picked = Array.from({ length: 20 }, () => drawNodes('one-of-app', nodes, random).join());
    assert.deepEqual(new Set(picked), new Set(['app-1', 'app-2']));
    assert.equal(aimProblem('one-of-app', nodes), undefined);
    assert.match(aimProblem('one-of-web', nodes), /not a node selector/);
  });

  it('should be refused with the cause if they cannot work together', () => {
    assert.equal(problemOf({ db: redis(), web: role({ after: ['db'] }) }), undefined);
    assert.match(problemOf({ db: role(), web: role({ after: ['dbs'] }) }), /web\.after: .*"dbs"/);
    assert.match(problemOf({ db: role({ clients: false }) }), /a role that serves clients/);
    assert.match(problemOf({ a: role(), b: { image: 'x', ports: ['p'] } }), /an image for every role/);
  });
});

describe('app', () => {
  it('should be a role for each service, and one for its instances', () => {
    const system = app({ uses: { db: postgres(), cache: redis() }, start });
    assert.equal(SYSTEM.safeParse(system).error, undefined);
    assert.deepEqual(splitApplication(placeRoles(system)), {
      instances: ['app-1', 'app-2'],
      databases: ['db', 'cache'],
      services: ['db', 'cache'],
      callers: ['app-1', 'app-2'],
    });
  });

  const whole = app({
    uses: { db: postgres(), mail: httpMock(() => new Response()) },
    command: 'node',
    args: ['web.js'],
    migrate: 'npm run migrate',
    workers: { mailer: { args: ['mailer.js'], instances: 2, env: { QUEUE: 'mail' } } },
    env: ({ db, mail, port }) => ({ DB: db.url, MAIL: mail.url, PORT: port, QUEUE: 'none' }),
  });

  it('should aim faults at workers as at instances, and at neither a mock nor the migration', () => {
    assert.equal(SYSTEM.safeParse(whole).error, undefined);
    const { nodes, nemesis, services } = withRoles({ abilities: new Map() }, placeRoles(whole));
    assert.deepEqual(nodes, ['db', 'app-1', 'app-2', 'mailer-1', 'mailer-2']);
    assert.match(nemesis, /kill:one-of-app\+one-of-mailer,/);
    assert.deepEqual(services, ['db']);
    assert.deepEqual(listClientNodes(placeRoles(whole)), ['app-1', 'app-2']);
  });

  it("should give workers and the migration the application's variables, and not its arguments", () => {
    const launch = (name, node) => {
      const peers = listPeers(placeRoles(whole), node, (peer) => ({ http: `${peer}:1` }));
      return launchOf(whole.roles[name], { ...peers, listen: { http: 'own:2' }, data: '', config: '' });
    };
    const env = { DB: 'postgres://postgres@db:1/postgres', MAIL: 'http://mail:1', PORT: '2', QUEUE: 'none' };
    assert.deepEqual(launch('mailer', 'mailer-2'), {
      args: ['mailer.js'],
      env: { ...env, QUEUE: 'mail' },
      files: {},
    });
    assert.deepEqual(launch('migrate', 'migrate').env, env);
    assert.match(launch('migrate', 'migrate').args[1], /node_modules\/\.bin.*\nnpm run migrate$/);
  });

  it('should start instances and workers after the migration, and none of them if that runs alone', async () => {
    const roles = placeRoles(whole);
    async function list(alone) {
      const events = [];
      const note = async (event) => void events.push(event);
      const startup = new StartOrder({ roles }, ({ name }) => note(`${name} done`), alone);
      const nodes = roles.flatMap((one) => one.nodes).toReversed();
      await Promise.all(nodes.map((node) => startup.launch(node, () => note(node))));
      return events.slice(events.indexOf('migrate')).join();
    }
    assert.equal(await list(), 'migrate,migrate done,mailer-2,mailer-1,app-2,app-1');
    assert.equal(await list('migrate'), 'migrate,migrate done');
  });

  it('should let a service have the name of a directory, or of the migration if there is none', () => {
    const system = app({
      uses: { data: redis(), migrate: redis() },
      command: 'x',
      args: ({ data }) => [data.url],
    });
    const peers = listPeers(placeRoles(system), 'app-1', (peer) => ({ http: `${peer}:1` }));
    assert.deepEqual(launchOf(system.roles.app, { ...peers, listen: peers.reach }).args, ['redis://data:1']);
  });

  it('should be the only place for a mock', () => {
    assert.match(
      SYSTEM.safeParse(httpMock(start)).error.issues[0].message,
      /belongs in the `uses` of an app/,
    );
    assert.throws(() => httpMock({ id: 1 }), /httpMock: expected a function/);
  });

  for (const [options, message] of [
    [{ uses: redis(), start }, /uses: expected the databases by name/],
    [{}, /either a start function, or a command/],
    [{ uses: { db: redis() }, args: ['a.js'] }, /either a start function, or a command/],
    [{ uses: { db: redis() }, start, command: 'x' }, /either a start function, or a command/],
    [{ uses: { db: redis }, start }, /uses\.db: expected postgres\(\), mysql\(\), redis\(\)/],
    [{ uses: { step: redis() }, start }, /uses\.step: this name is taken/],
    [{ uses: { db: redis() }, start, instance: 2 }, /no option "instance".*instances/],
    [{ uses: { db: redis() }, start, workers: { db: { command: 'x' } } }, /workers\.db: this name is taken/],
    [{ uses: { db: redis() }, start, workers: { a: 'node a.js' } }, /workers\.a: expected a program/],
    [{ uses: { db: redis() }, start, workers: { b: { args: ['b.js'] } } }, /workers\.b: expected a program/],
    [{ uses: { db: redis() }, start, workers: { c: { comand: 'x' } } }, /workers\.c: .*"comand".*command/],
    [{ uses: { db: redis() }, start, migrate: ' ' }, /migrate: expected a command/],
    [{ uses: { db: redis() }, start, migrate: ['npm', 'run'] }, /migrate: expected a program/],
    [{ uses: { migrate: redis() }, start, migrate: 'x' }, /uses\.migrate: this name is taken/],
  ])
    it(`should say ${message.source}`, () =>
      assert.throws(() => app(options), { name: 'UsageError', message }));
});

describe('postgres and redis', () => {
  it('should take the official image of a version, or the given one', () => {
    const images = [postgres({ version: 16 }), redis({ version: '7.2' }), redis({ image: 'mine' })];
    assert.deepEqual(
      images.map(({ image }) => image),
      ['postgres:16', 'redis:7.2', 'mine'],
    );
    assert.throws(() => postgres({ version: 'new' }), /postgres: version: expected a version/);
  });

  it('should be durable, unless the settings say otherwise', () => {
    const words = (system) => system.args({ listen: { db: '127.0.0.1:1' }, data: '/data' }).join(' ');
    assert.match(words(redis()), /--appendonly yes --appendfsync always/);
    assert.match(words(redis({ settings: { appendfsync: 'no' } })), /--appendfsync no/);
    assert.match(words(postgres()), /-c fsync=on -c synchronous_commit=on/);
  });
});
