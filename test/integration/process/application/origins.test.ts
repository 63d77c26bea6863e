import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { build } from 'esbuild';
import { hostAndPort } from '../../../../harness/cluster/access.ts';
import { withOrigins } from '../../../../harness/external/origins/tracer.ts';
import { nameAccepted } from '../../../../harness/cluster/links/connection-name.ts';
import { serviceAsProcesses } from '../../../../harness/external/processes/runtime.ts';
import { placeRoles } from '../../../../harness/external/roles.ts';
import { app, postgres, redis } from '../../../../harness/index.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { LIBRARIES, requireLibraries } from '../../../support/libraries.ts';
import { requirePrograms } from '../../../support/programs.ts';

const TYPESCRIPT = `interface Pool {
  query(text: string): Promise<unknown>;
}
export async function send(pool: Pool) {
  await pool.query("SELECT 'tag_compiled'"); // postgres://ann:hunter2@db
}`;
const LIBRARY = `const run = (pool, text) => pool.query(text);
const select = (pool, tag) => run(pool, "SELECT '" + tag + "'");
export async function send(pool, done) {
  await select(pool, 'tag_first');
  await select(pool, 'tag_second');
  done();
}`;

describe('the origins of statements', () => {
  const directory = temporaryDirectory();
  const servers = [];
  /** The chunks that have a tag, as a proxy sees them. */
  const tagged = [];
  let cluster;

  async function listen(serve) {
    const server = createServer((socket) => {
      let bytes = 0;
      let asked = [];
      socket.on('error', () => undefined);
      socket.on('data', (chunk) => {
        const position = { ports: nameAccepted(socket), bytes: [bytes, (bytes += chunk.length)] };
        asked = [...String(chunk).matchAll(/tag_[a-z]+/g)].map(([text]) => ({ text, ...position }));
        tagged.push(...asked);
      });
      serve(socket, () => {
        for (const statement of asked) statement.received = socket.bytesWritten;
      });
    });
    servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `127.0.0.1:${server.address().port}`;
  }
  const forwardTo = (node) => (socket, replied) => {
    const target = connect(hostAndPort(cluster.endpoint(node))).on('error', () => undefined);
    socket.pipe(target).pipe(socket);
    target.on('data', replied);
  };
  const respond = (socket, replied) =>
    socket.on('data', (chunk) => {
      if (String(chunk).includes('tag_')) socket.write('HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n');
      replied();
    });
  const call = (name) => cluster.system.access('app', 60_000).get('http', `/${encodeURI(name)}`);

  async function findPlaces(name, prepare = () => undefined) {
    tagged.length = 0;
    const [, find] = await withOrigins(cluster, async () => {
      await prepare();
      await call(name);
    });
    return find(tagged).map((place, at) => ({ tag: tagged[at].text, place }));
  }
  const readLine = (place) => place?.source.lines[place.line - place.source.firstLine];

  before(async function () {
    requireLibraries(this);
    requirePrograms(this, 'redis-server', 'postgres');
    const [source, compiled, library] = ['send.ts', 'dist/send.mjs', 'node_modules/auth.mjs'].map((name) =>
      join(directory.path, name),
    );
    mkdirSync(join(directory.path, 'node_modules'));
    writeFileSync(source, TYPESCRIPT);
    writeFileSync(library, LIBRARY);
    await build({ entryPoints: [source], outfile: compiled, sourcemap: true, minify: true });
    const env = {
      DB: `postgres://postgres@${await listen(forwardTo('db'))}/postgres`,
      CACHE: `redis://${await listen(forwardTo('cache'))}`,
      MOCK: `http://${await listen(respond)}`,
      COMPILED: compiled,
      LIBRARY: library,
      NODE_OPTIONS: '--title=own-options',
    };
    const system = app({
      uses: { db: postgres(), cache: redis() },
      instances: 1,
      command: 'sh',
      args: ['-c', `"${process.execPath}" origins/server.mjs; exit`],
      env: ({ port }) => ({ ...env, PORT: port }),
    });
    cluster = serviceAsProcesses(system, LIBRARIES).create({
      runId: `origins-${process.pid}`,
      nodes: placeRoles(system).flatMap(({ nodes }) => nodes),
      options: {},
      seed: '1',
      directory: directory.path,
      progress: () => undefined,
      tracesOrigins: true,
    });
    await cluster.start();
  });
  after(async () => {
    await cluster?.stop();
    for (const server of servers) server.close();
    directory.remove();
  });

  const TAGS = {
    'a helper': 2,
    pg: 6,
    'postgres.js': 2,
    ioredis: 2,
    'node-redis': 2,
    batch: 2,
    fetch: 2,
    knex: 2,
    kysely: 2,
    sequelize: 2,
    typeorm: 2,
    drizzle: 2,
  };
  for (const [driver, count] of Object.entries(TAGS))
    it(`should name the line that has called ${driver}`, async () => {
      const places = await findPlaces(driver);
      assert.equal(new Set(places.map(({ tag }) => tag)).size, count);
      for (const { tag, place } of places) assert.match(String(readLine(place)), new RegExp(tag));
    });

  it('should follow a source map, and hide passwords', async () => {
    const [{ place }] = await findPlaces('compiled');
    assert.partialDeepStrictEqual(place, { file: join(directory.path, 'send.ts'), line: 5 });
    assert.match(readLine(place), /tag_compiled.*ann:\*\*\*@db/);
  });

  it("should name a library's line if the user has none, and not the helpers that its statements share", async () => {
    const lines = (await findPlaces('library')).map(({ place }) => readLine(place).trim());
    assert.deepEqual(lines, ["await select(pool, 'tag_first');", "await select(pool, 'tag_second');"]);
  });

  it('should name lines in an instance that starts during the work', async () => {
    const [{ place }] = await findPlaces('compiled', async () => {
      await cluster.kill('app');
      await cluster.restart('app');
      await cluster.awaitReady();
    });
    assert.equal(place.line, 5);
  });

  it("should keep the user's NODE_OPTIONS", async () => {
    assert.equal(await call('nothing'), 'own-options');
  });

  it('should reject as the work does', async () => {
    await assert.rejects(
      withOrigins(cluster, () => Promise.reject(new Error('own'))),
      /own/,
    );
  });
});
