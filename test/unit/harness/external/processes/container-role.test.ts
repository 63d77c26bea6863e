/** Which services of an application become containers beside local instances. Nothing is started. */
import assert from 'node:assert/strict';
import { app, postgres, redis, service } from '../../../../../harness/index.ts';
import { runtimeOfSystem } from '../../../../../harness/external/runtimes.ts';
import { SYSTEM } from '../../../../../harness/external/shape.ts';

const start = () => ({});
const store = (more = {}) => service({ image: 'store', ports: ['http'], ...more });
const LAPTOP = {
  platform: 'linux',
  gateway: '192.0.2.1',
  isContainer: false,
  hasBridge: true,
  lacksDocker: false,
};
/** A job of a pipeline that was given the socket of its host's Docker. */
const JOB = { ...LAPTOP, isContainer: true, hasBridge: false };
const runtimeOf = (options, name = undefined, machine = LAPTOP) =>
  runtimeOfSystem(app(options), import.meta.url, name, '', machine);

/** The runtime's name, and the roles that are containers beside processes. */
async function findPlace(options, name = undefined) {
  const runtime = await runtimeOf(options, name);
  return [runtime.name, /containers for (.*);/.exec(runtime.summary)?.[1]].join(' ').trim();
}

describe('a service of an application', () => {
  const before = process.env.DOCKER_HOST;
  beforeEach(() => (process.env.DOCKER_HOST = 'unix:///nowhere/docker.sock'));
  afterEach(() => {
    if (before === undefined) delete process.env.DOCKER_HOST;
    else process.env.DOCKER_HOST = before;
  });

  for (const [what, db, place] of [
    ['whose command is here', store({ command: 'sh' }), 'process'],
    ['whose command is missing', store({ command: 'not-installed' }), 'process db'],
    ['with only an image', store(), 'process db'],
    ['of a version that is missing', postgres({ version: 99 }), 'process db'],
    ['with an image of its own', redis({ image: 'mine' }), 'process db'],
    [
      'that advertises its own address',
      store({ count: 2, args: ({ id, reach }) => [id, reach.http] }),
      'process db',
    ],
    [
      "that gets its peers' addresses",
      store({ count: 2, args: ({ nodes }) => [nodes[0].reach.http] }),
      'docker',
    ],
    [
      "that gets its peers' names",
      store({ count: 2, env: ({ nodes }) => ({ SEED: nodes[0].id }) }),
      'docker',
    ],
    ['that calls the instances', store({ args: ({ roles }) => [roles.app[0].reach.http] }), 'docker'],
    ['that has a fixed host name of a node', store({ env: { HOOK: 'http://app-1:7001/' } }), 'docker'],
    ['with a longer word in a variable', store({ env: { HOOK: 'http://app-12:7001/' } }), 'process db'],
    ['with an upgrade', store({ upgrade: { image: 'newer' } }), 'docker'],
  ])
    it(`should run on ${place}, if it is one ${what}`, async () =>
      assert.equal(await findPlace({ uses: { db }, start }), place));

  it('should be a container beside a command that has no image', async () => {
    const options = { uses: { db: store(), near: store({ command: 'sh' }), far: store() }, command: 'sh' };
    assert.equal(SYSTEM.safeParse(app(options)).error, undefined);
    assert.equal(await findPlace(options), 'process db, far');
  });

  it('should leave instances with an image in Docker, unless the user asks for processes', async () => {
    const uses = { db: postgres({ version: 99 }) };
    assert.equal(await findPlace({ uses, image: 'shop' }), 'docker');
    assert.equal(await findPlace({ uses, image: 'shop', command: 'sh' }), 'docker');
    assert.equal(await findPlace({ uses, image: 'shop', command: 'sh' }, 'process'), 'process db');
    assert.equal(await findPlace({ uses, start }, 'docker'), 'docker');
  });

  it('should be the only container on macOS, if a function starts the instances', async () => {
    const mac = { ...LAPTOP, platform: 'darwin', hasBridge: false };
    const options = { uses: { db: store() }, start };
    assert.equal((await runtimeOf(options, undefined, mac)).name, 'process');
    await assert.rejects(runtimeOf(options, 'docker', mac), /system\.start: .* installed for darwin/);
  });

  it('should not be a container beside processes if Docker is on another machine', async () => {
    process.env.DOCKER_HOST = 'tcp://docker.invalid:2375';
    assert.equal(await findPlace({ uses: { db: store() }, start }), 'docker');
    await assert.rejects(runtimeOf({ uses: { db: store() }, command: 'sh' }), {
      name: 'UsageError',
      message:
        /^db: it has no command.*ports on another machine; give the service an `image` and use --runtime docker/,
    });
  });

  for (const [where, machine, runtime] of [
    ['with Docker Desktop', { ...LAPTOP, hasBridge: false }, 'process'],
    ['in a container with its own Docker', { ...JOB, hasBridge: true }, 'process'],
    ["in a container with its host's Docker", JOB, 'docker'],
    ['if the user names the machine of Docker', { ...LAPTOP, hostOverride: 'docker.invalid' }, 'docker'],
  ])
    it(`should run on ${runtime} ${where}`, async () =>
      assert.equal((await runtimeOf({ uses: { db: store() }, start }, undefined, machine)).name, runtime));

  it('should say that Docker is missing in a container without it', async () => {
    const options = { uses: { db: store() }, command: 'sh' };
    await assert.rejects(runtimeOf(options, undefined, JOB), /on another machine/);
    const runtime = await runtimeOf(options, undefined, { ...JOB, lacksDocker: true });
    const { detail, remedy } = await runtime.probe();
    assert.match(detail, /^Docker is missing or not running/);
    assert.match(remedy, /db needs a container: it has no command$/);
  });

  it('should be named in the refusal of each fault that cannot reach a container', async () => {
    const mixed = await runtimeOf({ uses: { db: store() }, start });
    for (const ability of ['bit-flip', 'truncate', 'swap', 'rollback', 'power', 'sync-error', 'call-trap']) {
      assert.ok(!mixed.abilities.has(ability), ability);
      assert.match(mixed.lacks[ability], /of db are in a container/);
    }
    for (const ability of ['kill', 'terminate', 'pause', 'cut', 'statements'])
      assert.ok(mixed.abilities.has(ability), ability);
    assert.ok((await runtimeOf({ uses: { db: store({ command: 'sh' }) }, start })).abilities.has('bit-flip'));
  });

  it('should need Docker only as a container, and then name both remedies', async () => {
    const probe = async (db) => (await runtimeOf({ uses: { db }, start })).probe();
    assert.equal((await probe(store({ command: 'sh' }))).available, true);
    const { remedy } = await probe(store({ command: 'not-installed' }));
    assert.match(
      remedy,
      /^start the Docker daemon.*db needs a container: .*"not-installed" on PATH; install it/,
    );
  });
});
