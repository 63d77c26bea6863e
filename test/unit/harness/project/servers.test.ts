import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { listServers } from '../../../../harness/databases/options.ts';
import { parseImage } from '../../../../harness/project/images.ts';
import { nameTestDatabase, readDatabases } from '../../../../harness/project/project.ts';
import { chooseServers } from '../../../../harness/project/servers.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';

const compose = (image, more = '') => `services:\n  db:\n    image: ${image}\n${more}`;
const manifest = (dependencies, more = {}) =>
  JSON.stringify({ dependencies: Object.fromEntries(dependencies.map((name) => [name, '*'])), ...more });

describe('the servers of a project without a target', () => {
  let project;
  beforeEach(() => (project = temporaryDirectory()));
  afterEach(() => project.remove());

  function write(files) {
    for (const [name, text] of Object.entries({ '.git/HEAD': '', ...files })) {
      mkdirSync(dirname(join(project.path, name)), { recursive: true });
      writeFileSync(join(project.path, name), text, { mode: 0o755 });
    }
  }
  const read = (folder = '') => readDatabases(join(project.path, folder));
  const listImages = (folder = '') =>
    Object.values(read(folder).declared)
      .map(({ image }) => image)
      .sort();

  it('should take variables from a workflow that declares a server, and from no other workflow', () => {
    const job = (name) => `jobs:\n  a:\n    env:\n      ${name}: postgres://ci@localhost/shop\n`;
    write({
      '.github/workflows/ci.yml': `${job('SHOP_TEST_DB')}    services:\n      db: { image: postgres }`,
      '.github/workflows/deploy.yml': job('SHOP_LIVE_DB'),
    });
    assert.deepEqual(
      read()
        .all.map(({ name }) => name)
        .filter((name) => name.startsWith('SHOP')),
      ['SHOP_TEST_DB'],
    );
  });

  for (const [commands, expected] of [
    [{ tests: 'npm test' }, 'postgres'],
    [{ tests: 'npm run test:mysql' }, 'mysql'],
    [{ tests: 'npm test', migrate: 'sh prepare-mysql.sh' }, 'mysql'],
    [{ tests: 'npm run test:pg', database: 'mysql://localhost' }, 'mysql'],
  ])
    it(`should choose ${expected} of two declared servers for ${Object.values(commands).join(' and ')}`, async () => {
      write({ 'compose.yml': compose('postgres:16', '  other:\n    image: mysql:8.4') });
      const supply = { listInstalled: () => [], hasImage: () => Promise.resolve(true) };
      const { roles } = await chooseServers(undefined, join(project.path, 'package.json'), commands, supply);
      assert.equal(roles.db.protocol, expected);
    });

  describe('an image', () => {
    for (const [image, expected] of Object.entries({
      'postgres:16.2-alpine': 'PostgreSQL 16 true',
      'registry.test:5000/mirror/library/postgres:17@sha256:0a': 'PostgreSQL 17 true',
      postgres: 'PostgreSQL undefined true',
      'postgres:': 'PostgreSQL undefined false',
      'postgis/postgis:16-3.4': 'PostgreSQL 16 true',
      'pgvector/pgvector:0.8.0-pg17': 'PostgreSQL 17 true',
      'ankane/pgvector:v0.5.1': 'PostgreSQL undefined true',
      'bitnami/postgresql:14.5.0': 'PostgreSQL 14 false',
      'mysql:8.0.36': 'MySQL 8.0 true',
      'mariadb:11': 'MariaDB 11 true',
      'valkey/valkey:8.1': 'Valkey 8 true',
      'postgrest/postgrest:v12': undefined,
      'redis/redisinsight': undefined,
      'postgres/exporter': undefined,
    }))
      it(`should read ${image}`, () => {
        const found = parseImage(image);
        assert.equal(found && `${found.product} ${found.series} ${found.isStartable}`, expected);
      });
  });

  it('should prefer a file for tests, and take one for production last', () => {
    write({ 'docker-compose.prod.yml': compose('postgres:12') });
    assert.deepEqual(listImages(), ['postgres:12']);
    write({ '.github/workflows/ci.yml': 'jobs:\n  a:\n    services:\n      db: { image: "postgres:13" }' });
    assert.deepEqual(listImages(), ['postgres:13']);
    write({ 'compose.yaml': compose('postgres:14', '  cache:\n    image: redis:7') });
    assert.deepEqual(listImages(), ['postgres:14', 'redis:7']);
    write({ 'docker/test/db.yml': compose('postgres:15') });
    assert.deepEqual(listImages(), ['postgres:15', 'redis:7']);
  });

  for (const [title, files] of Object.entries({
    'the default of a variable': { 'compose.yml': compose('postgres:${SHOP_PG:-16}') },
    'a variable of .env': { 'compose.yml': compose('postgres:${SHOP_PG:-12}'), '.env': 'SHOP_PG=16' },
    'a merge key': { 'compose.yml': 'x-db: &db\n  image: postgres:16\nservices:\n  db:\n    <<: *db' },
    'the service for tests': { 'compose.yml': compose('postgres:12', '  db_test:\n    image: postgres:16') },
    'a matrix': {
      '.github/workflows/ci.yml':
        'jobs:\n  a:\n    strategy: { matrix: { pg: [16, 12] } }\n' +
        '    services:\n      db:\n        image: postgres:${{ matrix.pg }}',
    },
    "GitLab's list": { '.gitlab-ci.yml': 'test:\n  script: !reference [.a, b]\n  services: [postgres:16]' },
    "GitLab's long form": {
      '.gitlab-ci.yml': 'variables: { PG: 16 }\ndefault:\n  services:\n    - name: postgres:$PG',
    },
    'a file beside broken ones': {
      'compose.test.yml': 'services: &a\n  db: { <<: *a, image: *b',
      'compose.ci.yml': Buffer.from([0xff, 0, 0xd8]),
      'compose.e2e.yml': 'services: [1, ~, { image: [] }, "${"]',
      'compose.tests.yml/file': '',
      'compose.yml': compose(
        'postgres:16',
        '    volumes: 1\n    environment: [A, "POSTGRES_DB=${SHOP_DB:?}"]',
      ),
    },
  }))
    it(`should find the image in ${title}`, () => {
      write(files);
      assert.deepEqual(listImages(), ['postgres:16']);
    });

  it('should look in parent folders, but not above the repository', () => {
    write({ 'compose.yml': compose('mysql:8'), 'a/api/package.json': '{}', 'b/.git': '' });
    assert.equal(read('a/api').main, 'mysql');
    assert.deepEqual([read('b').main, listImages('b')], ['postgres', []]);
  });

  it('should let a declared server decide between drivers, but not against them', () => {
    write({ 'compose.yml': compose('mariadb'), 'package.json': manifest(['pg', 'mysql2']) });
    assert.equal(read().main, 'mysql');
    write({ 'package.json': manifest(['pg']) });
    assert.equal(read().main, 'postgres');
  });

  it('should list init scripts in their order, and give the tests the database that they fill', () => {
    const mounts =
      '    environment: [POSTGRES_USER=shop]\n    volumes:\n      - data:/var/lib/postgresql/data\n' +
      '      - ./init:/docker-entrypoint-initdb.d/:ro\n' +
      '      - { type: bind, source: ./z.sql, target: /docker-entrypoint-initdb.d/0.sql }';
    write({ 'compose.yml': compose('postgres', mounts) });
    assert.equal(nameTestDatabase(read()), 'splitbrain_test');
    write({ 'init/2.sql': '', 'init/1.sh': '', 'init/README.md': '', 'z.sql': '' });
    const { scripts } = read().declared.postgres;
    assert.deepEqual(
      scripts.map((file) => relative(project.path, file)),
      ['z.sql', 'init/1.sh', 'init/2.sql'],
    );
    assert.equal(nameTestDatabase(read()), 'shop');
    write({ '.env.test': 'DB_NAME=shop_test' });
    assert.equal(nameTestDatabase(read()), 'shop_test');
  });

  it('should see the packages of a workspace from its root, and only the dependencies of a package', () => {
    write({
      'pnpm-workspace.yaml': 'packages: ["packages/**", "!packages/old"]',
      'packages/api/package.json': manifest(['db']),
      'packages/api/node_modules/any/package.json': manifest(['ioredis']),
      'packages/db/package.json': manifest(['mysql2'], { name: 'db' }),
      'packages/db/.env.example': 'SHOP_DB_HOST=localhost',
      'packages/old/package.json': manifest(['ioredis']),
      'packages/broken/package.json': '{',
    });
    for (const folder of ['', 'packages/api']) {
      assert.deepEqual([read(folder).main, read(folder).mayUse], ['mysql', []]);
      assert.ok(read(folder).all.some(({ name }) => name === 'SHOP_DB_HOST'));
    }
    write({ 'packages/jobs/package.json': manifest(['@nestjs/bullmq']) });
    assert.deepEqual([read().mayUse, read('packages/api').mayUse], [['redis'], []]);
  });

  describe('on a machine', () => {
    async function choose(installed, images = []) {
      const supply = {
        listInstalled: (kind) =>
          (installed[kind] ?? []).map((text) => ({
            product: text.split(' ')[0],
            version: text.split(' ')[1],
          })),
        hasImage: async (image) => images?.includes(image) ?? assert.fail('Docker does not respond'),
      };
      return (await chooseServers(undefined, join(project.path, 'package.json'), {}, supply)).roles;
    }

    for (const [image, installed, images, expected, note] of [
      ['mysql:8.4', ['MariaDB 10.11.1', 'MySQL 8.4.2'], ['mysql:8.4'], 'mysql:8.4.2', /^$/],
      ['mysql', ['MariaDB 10.11.1', 'MySQL 9.1.0'], [], 'mysql:9.1.0', /^$/],
      ['mysql:8.4', ['MariaDB 10.11.1'], ['mysql:8.4'], 'mysql:8.4', /^$/],
      [
        'mysql:8.4',
        ['MySQL 5.7.1', 'MySQL 8.0.3'],
        [],
        'mysql:8.0.3',
        /get MySQL 8\.0\.3, but .* has mysql:8\.4/,
      ],
      [
        'mysql:8.4',
        ['MariaDB 10.11.1'],
        null,
        'mariadb:10.11.1',
        /get MariaDB 10\.11\.1, .*docker pull mysql:8\.4/,
      ],
      ['mysql:8.4', [], [], { debian: ['mariadb-server'] }, /get Debian's MariaDB/],
      ['postgres:15.1', ['PostgreSQL 17.1', 'PostgreSQL 15.8'], [], 'postgres:15.8', /^$/],
      ['postgis/postgis:15-3.4', ['PostgreSQL 15.8'], [], 'postgres:15.8', /install the extensions/],
      [
        'bitnami/postgresql:17',
        ['PostgreSQL 15.8'],
        ['bitnami/postgresql:17'],
        'postgres:15.8',
        /17 on PATH\.$/,
      ],
    ])
      it(`should choose for ${image} among ${[...installed, ...(images ?? [])].join(', ')}`, async () => {
        write({ 'compose.yml': compose(image) });
        const { db } = await choose({ [parseImage(image).kind]: installed }, images);
        assert.deepEqual(db.image, expected);
        assert.match([...db.notes].join(' '), note);
      });

    it('should start a Redis that may be unused only if it is installed', async () => {
      write({ 'compose.yml': compose('redis') });
      assert.ok('redis' in (await choose({ redis: ['Redis 7.0.1'] })));
      assert.ok(!('redis' in (await choose({}))));
      write({ 'package.json': manifest(['ioredis']) });
      assert.ok('redis' in (await choose({})));
    });

    it('should take the version of a program from its words, and not from its path', () => {
      write({
        'a/shop-server': '#!/bin/sh\necho "/opt/mysql-5.7/mysqld  Ver 8.4.2 for Linux"',
        'b/shop-server': '#!/bin/sh\necho "mysqld  Ver 10.11.1-MariaDB for Linux"',
      });
      assert.deepEqual(
        listServers('MySQL', 'shop-server', [join(project.path, 'a'), join(project.path, 'b')]),
        [
          { product: 'MySQL', version: '8.4.2' },
          { product: 'MariaDB', version: '10.11.1' },
        ],
      );
    });
  });
});
