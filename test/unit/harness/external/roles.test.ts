import assert from 'node:assert/strict';
import { createRandom } from '../../../../harness/base/random.ts';
import { app, postgres, redis, service } from '../../../../harness/index.ts';
import { listClientNodes, placeRoles, splitApplication } from '../../../../harness/external/roles.ts';
import { SYSTEM } from '../../../../harness/external/shape.ts';
import { Startup } from '../../../../harness/external/startup.ts';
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
    const startup = new Startup({ roles }, ({ name }) => note(`${name} prepared`));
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
    });
  });

  for (const [options, message] of [
    [{ start }, /uses: expected the databases by name/],
    [{ uses: { db: redis() } }, /either a start function, or a command/],
    [{ uses: { db: redis() }, start, command: 'x' }, /either a start function, or a command/],
    [{ uses: { db: redis }, start }, /uses\.db: expected postgres\(\), redis\(\)/],
    [{ uses: { step: redis() }, start }, /uses\.step: this name is taken/],
    [{ uses: { db: redis() }, start, instance: 2 }, /no option "instance".*instances/],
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
