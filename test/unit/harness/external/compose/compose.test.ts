/** Compose files as people write them, and the pods that they become. */
import assert from 'node:assert/strict';
import { mkdirSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { translate } from '../../../../../harness/external/compose/translate.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';

describe('a compose file', () => {
  let directory;
  beforeEach(() => (directory = temporaryDirectory()));
  afterEach(() => directory.remove());
  const at = (path: string): string => join(directory.path, path);

  function read(text, options = {}, files = {}) {
    for (const [path, content] of Object.entries({ 'compose.yml': text, ...files })) {
      mkdirSync(dirname(at(path)), { recursive: true });
      writeFileSync(at(path), content);
    }
    const { pods, ...rest } = translate(at('compose.yml'), options);
    return {
      ...rest,
      ...Object.fromEntries(pods.map((pod) => [pod.id, { ...pod, ...pod.container(new Map()) }])),
    };
  }

  /** A file with the service `a`. The given fields begin at line 5. */
  const fileWith = (fields: string, rest = ''): string =>
    `services:\n  a:\n    image: x\n    expose: [80]\n${fields.replaceAll(/^/gm, '    ')}\n${rest}`;
  const serviceWith = (fields: string, files = {}, env = {}) => read(fileWith(fields), { env }, files).a;
  const refused = (work, message: RegExp) => assert.throws(work, { name: 'UsageError', message });

  it('should keep values as they are written', () => {
    const { env } = serviceWith(
      'environment: { A: 1.10, B: no, C: 0777, D: "", SB_E: , SB_F: }',
      {},
      { SB_E: 'e' },
    );
    assert.deepEqual(env, { A: '1.10', B: 'no', C: '0777', D: '', SB_E: 'e' });
  });

  it('should forbid pulls by its policy, and name a policy that asks for newer images as ignored', () => {
    const { image } = serviceWith('pull_policy: never');
    assert.equal(image.local, 'x');
    assert.match(image.place, /:5: services\.a\.pull_policy$/);
    for (const policy of ['missing', 'always']) {
      const { a, warnings } = read(fileWith(`pull_policy: ${policy}`));
      assert.deepEqual([a.image, warnings.join().includes('pull_policy')], ['x', policy === 'always']);
    }
  });

  it('should replace variables in all forms, and never inside a value', () => {
    const forms = {
      '$SB_A ${SB_A}x $$SB_A $ $1': '$v $vx $SB_A $ $1',
      '${SB_E:-d}|${SB_E-d}|${SB_U-d}': 'd||d',
      '${SB_E:+d}|${SB_E+d}|${SB_U+d}': '|d|',
      '${SB_U:-${SB_A:?no}}${SB_E?no}${SB_A:-${SB_U?no}}': '$v$v',
      '${SB_U:-{"a":1}}}': '{"a":1}}',
    };
    const { args } = serviceWith(
      `command: ${JSON.stringify(Object.keys(forms))}`,
      {},
      { SB_A: '$v', SB_E: '' },
    );
    assert.deepEqual(args, Object.values(forms));
  });

  it('should name an unset variable, a value that Compose respells, and each ignored setting', () => {
    const warningsOf = (fields, rest = '') => read(fileWith(fields, rest)).warnings.join('\n');
    assert.equal(warningsOf('user: ${SB_U:-}\nenvironment: { A: 1.5, B: "1.10", C: true, D: 0 }'), '');
    assert.match(warningsOf('user: $SB_U'), /SB_U is not set/);
    assert.match(
      warningsOf('environment: { A: 1.10 }'),
      /:5: services.a.environment.A: this value is used as written/,
    );
    assert.match(
      warningsOf(
        'labels: [a]\ndeploy: { mode: global }\nports: [1:80]\nnetworks: [n]',
        '  b: { image: x }\nnetworks: { n: { external: true } }',
      ),
      /ignores .*: external, labels, mode, published host ports that no service advertises, separate networks$/,
    );
  });

  describe('with an override file', () => {
    const BASE = fileWith(
      'user: base\nenvironment: { A: a, B: b }\ncap_add: [A]\ncap_drop: [A]\n' +
        'networks: { default: { aliases: [x] } }\ndepends_on: { b: { condition: service_healthy } }',
      '  b: { image: x }\n  c: { image: x }',
    );

    for (const name of ['compose.override.yml', 'compose.override.yaml', 'docker-compose.override.yaml'])
      it(`should find ${name}`, () => {
        const { a, warnings } = read(BASE, {}, { [name]: 'services: { a: { user: other } }' });
        assert.deepEqual([a.user, warnings], ['other', [`${at(name)} overrides compose.yml`]]);
      });

    it('should merge, reset and override as Compose does', () => {
      const override = `services:
  a:
    user: !reset
    environment: { A: !reset null, C: c }
    cap_add: [B]
    cap_drop: !override [B]
    networks: [default]
    depends_on: [b]
    volumes: [v:/v]
  c: !reset
  d: { image: y }
volumes: { v: }`;
      const { a, nodes } = read(BASE, {}, { 'compose.override.yml': override });
      assert.deepEqual(
        [nodes, a.user, a.env, a.after],
        [['a', 'b', 'd'], undefined, { B: 'b', C: 'c' }, { b: 'started' }],
      );
      assert.deepEqual([a.hostConfig, a.aliases.at(-1)], [{ CapAdd: ['A', 'B'], CapDrop: ['B'] }, 'x']);
    });

    it('should read only the first one, or else the files of COMPOSE_FILE', () => {
      const files = {
        'compose.override.yml': 'services: { a: { user: first } }',
        'compose.override.yaml': 'services: { a: { user: second } }',
        'ci/more.yml': 'services: { a: { volumes: [./d:/d] } }',
      };
      const found = read(BASE, {}, files);
      assert.equal(found.a.user, 'first');
      assert.match(found.warnings.join(), /override.yaml is not read/);
      const { a } = read(BASE, { env: { COMPOSE_FILE: 'compose.yml:ci/more.yml' } });
      assert.deepEqual([a.user, a.mounts[0].source], ['base', at('d')]);
    });
  });

  it('should ignore the indentation inside brackets and quotes, and keep the lines of errors', () => {
    const text =
      `${fileWith('')}    command: [a, # it's ]\n"b ]",\n\tit's\n]\n` +
      `    user: 'c''\nd'\n    environment: {\n  A: "x\ny" }\n`;
    const { a } = read(text);
    assert.deepEqual([a.args, a.user, a.env], [['a', 'b ]', "it's"], "c' d", { A: 'x y' }]);
    refused(() => read(`${text}    init: a: b`), /:15: invalid YAML/);
    refused(() => serviceWith('user: "a\nhostname: "b"'), /:5: invalid YAML/);
    refused(() => serviceWith('command: [a\nuser: b'), /:6: invalid YAML/);
  });

  for (const [fields, advertised, files] of [
    ['environment: { L: "IN://a:19092,OUT://localhost:7000" }', [7000]],
    ['environment: { URL: "http://kafka.localtest.me:7000/" }', [7000]],
    ['environment: { OUTSIDE_PORT: 7001 }', [7001]],
    ['environment: { NODE_NAME: 127.0.0.1 }', [7000, 7001]],
    ['hostname: localhost', [7000, 7001]],
    ['command: redis --cluster-announce-ip 192.0.2.5 --port 7000', [7000, 7001]],
    ['command: etcd --advertise-client-urls http://0.0.0.0:7000', [7000]],
    [
      `healthcheck: { test: "mongosh --eval \\"rs.initiate({members:[{host:'localhost:7000'}]})\\"" }`,
      [7000],
    ],
    [
      'volumes: [./conf:/conf:ro]',
      [7000],
      { 'conf/server.properties': 'advertised.listeners=A://localhost:7000' },
    ],
    ['x-splitbrain-advertised: [7001]\nenvironment: { A: "localhost:7000" }', [7001]],
    ['x-splitbrain-advertised: []\nhostname: localhost', []],
    ['command: etcd --listen http://0.0.0.0:7000 --advertise http://a:7000 --port 7000', []],
    ['healthcheck: { test: "curl localhost:7000" }', []],
    [
      'volumes: [./conf:/conf:ro]',
      [],
      { 'conf/a': '# advertised=localhost:7000\nproxy_pass http://localhost:7000' },
    ],
  ])
    it(`should publish the host ports [${advertised}] for ${JSON.stringify(fields)}`, () => {
      const { hostPorts } = serviceWith(`ports: [7000:7000, "127.0.0.1:7001:80"]\n${fields}`, files);
      assert.deepEqual(
        hostPorts.flatMap(({ outer, isAdvertised }) => (isAdvertised ? outer : [])),
        advertised,
      );
    });

  it('should need only the ports that are announced or listed', () => {
    const isNeeded = (fields) => serviceWith(`ports: [7000:7000]\n${fields}`).hostPorts[0].isNeeded;
    for (const fields of [
      'environment: { ADVERTISED: "localhost:7000" }',
      'command: redis --cluster-announce-ip 192.0.2.5',
      'x-splitbrain-advertised: [7000]',
    ])
      assert.equal(isNeeded(fields), true, fields);
    for (const fields of [
      'environment: { APP_URL: "http://localhost:7000", BROADCAST_DRIVER: log }',
      'environment: { DB_HOST: localhost }',
      'environment: { ADVERTISED: "a:7000" }',
    ])
      assert.equal(isNeeded(fields), false, fields);
  });

  it("should publish Kafka's port unless the file advertises another", () => {
    const isKept = (fields) => serviceWith(`ports: [9092:9092]\n${fields}`).hostPorts[0].isAdvertised;
    assert.deepEqual([isKept(''), isKept('environment: [ADVERTISED=a:9092]')], [true, false]);
  });

  it('should know the ports of the host in all forms', () => {
    const ports =
      'ports: [1, ":2", 3:3/udp, 4-5:6-7, "[::1]:4:6", 8-9:8, "127.0.0.2:10:10", { target: 1, published: "11" }]';
    const { hostPorts } = read(fileWith(`scale: 2\n${ports}`))['a-1'];
    assert.deepEqual(
      hostPorts.map(({ loopback = '', outer, pod, inner }) => `${loopback}:${outer}>${pod}:${inner}`),
      [':4>a-1:6', ':5>a-1:7', ':8>a-1:8', ':9>a-2:8', '127.0.0.2:10>a-1:10', ':11>a-1:1'],
    );
  });

  it('should use the subnet of fixed addresses, and only then', () => {
    const withAddress = (ip, other = '') =>
      read(
        fileWith(
          `networks: { n: { ipv4_address: ${ip} } }`,
          `  b: { image: x, ${other} }
networks:
  n: { ipam: { config: [{ subnet: "2001:db8::/64" }, { subnet: 192.0.2.0/29 }] } }
  m: { ipam: { config: [{ subnet: 192.0.2.8/29 }] } }`,
        ),
      ).subnet;
    const { cidr, gateway, addresses } = withAddress('192.0.2.2');
    assert.deepEqual([cidr, gateway, addresses], ['192.0.2.0/29', '192.0.2.1', ['192.0.2.2', '192.0.2.3']]);
    assert.equal(withAddress(''), undefined);
    refused(() => withAddress('192.0.2.1'), /:5: .*reserved/);
    refused(() => withAddress('192.0.2.2', 'scale: 5'), /too few addresses/);
    refused(
      () => withAddress('192.0.2.2', 'networks: { n: { ipv4_address: 192.0.2.2 } }'),
      /:6: .*two containers/,
    );
    refused(
      () => withAddress('192.0.2.2', 'networks: { m: { ipv4_address: 192.0.2.10 } }'),
      /:6: .*one subnet/,
    );
  });

  it('should run the items of pre_start in order, after the dependencies, on the same volumes', () => {
    const fields =
      'environment: [A=a]\nvolumes: [/v]\ndepends_on: [b]\n' +
      'pre_start: [{ command: x }, { image: y, environment: [B=b] }]';
    const {
      a,
      nodes,
      'a.pre-start-1': first,
      'a.pre-start-2': second,
    } = read(fileWith(fields, '  b: { image: x }'));
    assert.deepEqual(
      [nodes, first.after, second.after['a.pre-start-1']],
      [['a', 'b'], { b: 'started' }, 'completed'],
    );
    assert.equal(a.after['a.pre-start-2'], 'completed');
    assert.deepEqual(
      [first.image, second.image, second.env, second.mounts],
      ['x', 'y', { A: 'a', B: 'b' }, a.mounts],
    );
  });

  it('should read files of variables, and let the nearer source win', () => {
    const files = {
      '.env': 'SB_A=file\nSB_B=file',
      'a.env': `# note\nexport SB_C = c#1 # note\n\nD="$SB_C\\n\\$x\ny"\nE='$x'\nF=old`,
    };
    const fields = 'env_file: [a.env, { path: none, required: false }]\nenvironment: [SB_A, SB_B, F=a=b]';
    assert.deepEqual(serviceWith(fields, files, { SB_A: 'option' }).env, {
      SB_A: 'option',
      SB_B: 'file',
      SB_C: 'c#1',
      D: 'c#1\n$x\ny',
      E: '$x',
      F: 'a=b',
    });
    refused(() => serviceWith('', { '.env': 'A="1\n2"\nB="hush' }), /\.env:3: expected NAME=value(?!.*hush)/);
  });

  it('should read what Windows saves, and refuse other encodings and huge files', () => {
    for (const encoding of ['utf8', 'utf16le']) {
      const saved = (text) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, encoding);
      assert.equal(read(saved(fileWith('user: é$SB_A')), {}, { '.env': saved('SB_A=ü\n') }).a.user, 'éü');
    }
    refused(() => read(Buffer.from(fileWith('user: é'), 'latin1')), /compose.yml:5: expected UTF-8/);
    refused(() => read('#'.repeat(2 ** 20 + 1)), /limit of 1 MiB/);
  });

  it('should merge anchors without expanding them', () => {
    const doubling = Array.from(
      { length: 60 },
      (_, n) => `x-${n + 1}: &m${n + 1} { <<: [*m${n}, *m${n}] }\n`,
    );
    const anchors = `x-0: &m0 { user: first, image: y }\n${doubling.join('')}`;
    const { a } = read(anchors + fileWith('<<: [*m60, { user: second, working_dir: /w }]'));
    assert.deepEqual([a.image, a.user, a.workingDirectory], ['x', 'first', '/w']);
  });

  it('should extend a service of another file, whose paths start there', () => {
    const base = 'services: { b: { build: ., user: b, environment: [A=b, B=b], command: [b, b] } }';
    const fields = 'extends: { file: sub/base.yml, service: b }\nenvironment: { B: a }\ncommand: [a]';
    const files = { 'sub/base.yml': base, 'sub/Dockerfile': '' };
    const { a, c } = read(fileWith(fields, '  c: { image: x }'), {}, files);
    assert.deepEqual([a.image.build, a.user, a.env, a.args], [at('sub'), 'b', { A: 'b', B: 'a' }, ['a']]);
    assert.deepEqual(c.image, a.image);
  });

  it('should split commands as Compose does', () => {
    const { args, entrypoint } = serviceWith(`entrypoint: ""\ncommand: sh "a && \\$$b" '' c\\ d --e='\\f'`);
    assert.deepEqual([entrypoint, args], [[], ['sh', 'a && $b', '', 'c d', '--e=\\f']]);
    assert.deepEqual(serviceWith("command: a $$(b 'c; d')e `f g`").args, ['a', "$(b 'c; d')e", '`f g`']);
  });

  it('should pass on limits, restarts and health checks', () => {
    const a = serviceWith(`deploy: { resources: { limits: { memory: 1.5G } } }
shm_size: 1kb
ulimits: { memlock: -1, nofile: { soft: 1, hard: 2 } }
tmpfs: /run:size=1m
restart: on-failure:3
privileged: false
read_only: true
healthcheck: { test: a || b, interval: 1m1.5s, timeout: 20ms }`);
    assert.deepEqual([a.healthcheck.intervalMs, a.healthcheck.timeoutMs], [61_500, 20]);
    assert.deepEqual(
      [a.memoryMiB, a.restart, a.healthcheck.test],
      [1536, 'on-failure', ['CMD-SHELL', 'a || b']],
    );
    assert.deepEqual(a.hostConfig, {
      ShmSize: 1024,
      ReadonlyRootfs: true,
      Ulimits: [
        { Name: 'memlock', Soft: -1, Hard: -1 },
        { Name: 'nofile', Soft: 1, Hard: 2 },
      ],
      Tmpfs: { '/run': 'size=1m' },
    });
  });

  it('should take the TCP ports inside the container', () => {
    const { ports } = serviceWith('ports: [22:22, "[::1]:1-2:7-8/tcp", 53/udp, { target: 9, name: web }]');
    assert.deepEqual([...ports.keys()], ['22', '7', '8', 'web', '9', '80']);
  });

  describe('with several services', () => {
    const SHOP = `name: shop
services:
  api:
    image: x
    ports: [9, 8080]
    links: [db:store]
    depends_on: { db: { condition: service_healthy }, job: { condition: service_completed_successfully } }
  db: { image: y, ports: [5432], scale: 2, networks: { default: { aliases: [pg] } } }
  job: { image: x }
  seed: { image: x, restart: no, depends_on: [db] }
  tool: { image: x, profiles: [debug] }
  host: { image: x, profiles: [other], privileged: true }`;

    it('should strike those that keep running, and send clients to the front', () => {
      const { nodes, entries, api, 'db-2': db } = read(SHOP);
      assert.deepEqual([nodes, entries], [['api', 'db-1', 'db-2'], ['api']]);
      assert.deepEqual(api.after, { 'db-1': 'healthy', 'db-2': 'healthy', job: 'completed' });
      assert.deepEqual(db.aliases, ['db', 'shop-db-2', 'store', 'pg']);
    });

    const withHelper = (helper: string, options = {}) =>
      read(`services:\n  db: { image: y, expose: [5432] }\n  ${helper.replace('{', '{ image: x,')}`, options);

    it('should take a service for a job by its name or its last command', () => {
      for (const helper of [
        'init: { command: sleep 1, depends_on: [db] }',
        'db_migrations: { restart: on-failure }',
        'createbuckets: { }',
        'h: { command: sleep 1 }',
        'h: { command: python manage.py migrate }',
        'h: { command: cockroach init --insecure }',
        `h: { entrypoint: [/bin/sh, -c], command: ['sleep 9; curl db:5432;'] }`,
        `h: { command: "sh -c 'chown 9 /data'" }`,
      ]) {
        const pods = withHelper(helper);
        assert.deepEqual([pods.nodes, pods[helper.split(':')[0]].isJob], [['db'], true], helper);
      }
    });

    it('should strike servers that have no port and no restart', () => {
      for (const helper of [
        'h: { depends_on: [db] }',
        'h: { command: redis-server --replicaof db 6379, depends_on: [db] }',
        'h: { command: etcd --initial-cluster a=b --initial-cluster-state new }',
        'h: { command: store --join seed }',
        `h: { command: "sh -c 'sleep 5 && migrate && celery work'" }`,
        'h: { command: sleep infinity }',
        'jobmanager: { }',
        'job-worker: { }',
        'seed-1: { }',
        'init: { expose: [5432] }',
        'init: { restart: unless-stopped }',
        'init: { healthcheck: { test: x } }',
      ]) {
        const pods = withHelper(helper);
        assert.deepEqual([pods.nodes.length, pods[helper.split(':')[0]].isJob], [2, false], helper);
      }
    });

    it('should let the options overrule the signs of a job', () => {
      assert.equal(withHelper('init: { }', { strike: ['init'] }).init.isJob, false);
      assert.equal(withHelper('init: { }', { clients: ['init'], ports: { a: 1 } }).nodes.length, 2);
      assert.equal(withHelper('init: { expose: [1] }', { strike: ['db'] }).init.isJob, true);
    });

    it('should follow the options', () => {
      const shop = read(SHOP, { strike: ['db-2', 'tool'], ports: { http: 8080, sql: 5432 } });
      assert.deepEqual([shop.nodes, shop.entries], [['db-2', 'tool'], ['api']]);
      assert.deepEqual([...shop.api.ports.keys()], ['http', '9', '8080', 'sql']);
      assert.deepEqual([...shop['db-1'].ports.keys()], ['sql', '5432']);
      assert.deepEqual(read(SHOP, { clients: ['db'] }).entries, ['db-1', 'db-2']);
      assert.ok(read(SHOP, { profiles: ['debug'] }).nodes.includes('tool'));
    });

    it('should refuse options that do not fit the file', () => {
      refused(() => read(SHOP, { strike: ['apy'] }), /system.strike: .*did you mean api/);
      refused(() => read(SHOP, { strike: ['job'] }), /job is a one-time job/);
      refused(() => read(SHOP, { profiles: ['debg'] }), /did you mean debug/);
      refused(() => read(SHOP, { clients: ['tool'] }), /services.tool: clients need a TCP port/);
      refused(
        () => read(fileWith('', '  b: { image: y, expose: [81] }')),
        /system.clients: .* which of a, b/,
      );
    });
  });

  it('should never mount a file of the user for writing', () => {
    const other = '  b: { image: x, volumes: [./out:/in:ro] }';
    const { a, b } = read(
      fileWith('volumes: [./out:/out, { type: bind, source: f, target: /f, read_only: true }]', other),
      {},
      { f: '' },
    );
    assert.deepEqual(
      a.mounts.map(({ type, source }) => [type, source]),
      [
        ['copy', at('out')],
        ['bind', at('f')],
      ],
    );
    assert.equal(b.mounts[0].name, a.mounts[0].name);
    truncateSync(at('f'), 2 ** 30 + 1);
    refused(() => serviceWith('volumes: [./f:/f]'), /more than 1,024 MiB.*add :ro/);
  });

  it('should aim disk faults at a directory of data that the node has for itself', () => {
    const rest = '  b: { image: x, volumes: [shared:/s] }\nvolumes: { shared: , own: }';
    const dataOf = (fields) => read(fileWith(fields, rest)).a.data;
    assert.equal(dataOf('volumes: [own:/other, ./db:/var/lib/db/]'), '/var/lib/db');
    assert.equal(dataOf('volumes: [shared:/data, own:/other]'), '/other');
    assert.equal(dataOf('volumes: [.:/app, /app/node_modules, own:/data/certs]'), undefined);
    assert.equal(dataOf('x-splitbrain-data: /state'), '/state');
    refused(() => dataOf('volumes: [shared:/data]\nx-splitbrain-data: /data'), /no other service mounts/);
  });

  it('should supply secrets and configs', () => {
    const rest = 'secrets: { s: { file: s }, t: { environment: SB_T } }\nconfigs: { c: { content: x$SB_T } }';
    const text = fileWith('secrets: [s, { source: t, target: u, mode: 288, gid: 5 }]\nconfigs: [c]', rest);
    const { a } = read(text, { env: { SB_T: 't' } }, { s: '' });
    assert.deepEqual(a.files, { '/run/secrets/u': 't', '/c': 'xt' });
    assert.deepEqual(Object.values(a.permissions), [{ mode: 0o440, gid: 5 }, {}]);
    assert.deepEqual(a.mounts, [{ type: 'bind', source: at('s'), target: '/run/secrets/s' }]);
  });

  for (const [fields, message, rest] of [
    ['network_mode: host', /compose.yml:5: services.a.network_mode: host is not supported; remove it/],
    ['read_only: true\nvolumes: [.:/v]', /:5: .*cannot copy \/v/],
    ['privileged: true', /:5: .*cap_add/],
    ['enviroment: []', /:5: .*did you mean environment/],
    ['healthcheck: { tets: x }', /healthcheck.tets: .*did you mean test/],
    ['image: y', /:5: .*defined twice/],
    ['user: a: b', /:5: invalid YAML/],
    ['user: \u00a0a', /:5: found a non-breaking space/],
    ['user:\u00a0a\ninit: true', /:5: found a non-breaking space/],
    ['user: *none', /:5: there is no anchor/],
    ['labels: &l { <<: *l }', /:5: .*inside its own anchor/],
    ['user: !me', /:5: the only supported YAML tags/],
    ['healthcheck: { interval: 5 }', /:5: .*a duration such as/],
    ['ports: [70000:80]', /:5: .*a port of the host/],
    ['x-splitbrain-advertised: [80]', /:5: .*publishes under ports/],
    ['ports: [70000]', /ports\[0\]: expected ports from 1/],
    ['user: ${SB_U:?say who}', /:5: .*SB_U has no value \(say who\)/],
    ['user: ${SB_U', /:5: .*has no "}"/],
    ['command: a && b', /:5: .*sh -c/],
    ['command: a "b', /:5: .*not closed/],
    ['env_file: none', /:5: .*no such file/],
    ['build: .', /:5: .*no file .*Dockerfile/],
    ['extends: a', /:5: .*extends itself/],
    ['depends_on: [bd]', /:5: .*did you mean db/, '  db: { image: x }'],
    ['depends_on: [b]', /:6: .*a → b → a/, '  b: { image: x, links: [a] }'],
    ['depends_on: [c]', /:5: .*profile of c/, '  c: { image: x, profiles: [p] }'],
    ['volumes: [v:/v]', /:6: volumes.v.external: is not supported/, 'volumes: { v: { external: true } }'],
    ['volumes: [w:/v]', /:5: .*"w" is not among the volumes/],
    ['volumes: [{ type: bind, source: none, target: /v, read_only: true }]', /:5: .*no file or directory/],
    ['networks: { default: { ipv4_address: 192.0.2.1 } }', /:5: .*ipam.config/],
  ])
    it(`should refuse ${JSON.stringify(fields)}`, () => refused(() => read(fileWith(fields, rest)), message));
});
