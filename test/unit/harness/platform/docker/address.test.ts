/** Finds and reaches the engine that the settings of the `docker` command name. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, get } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { delimiter, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { findEndpoint, remedyForNamed } from '../../../../../harness/platform/docker/address.ts';
import { findEngine } from '../../../../../harness/platform/docker/engine.ts';
import { inspectMachine } from '../../../../../harness/platform/docker/machine.ts';
import { prepareTestcontainers } from '../../../../../harness/platform/docker/transport.ts';
import { buildImage, packDockerfile } from '../../../../../harness/platform/image/build.ts';
import { dockerRuntime } from '../../../../../harness/programs/docker/runtime.ts';
import {
  ADDRESSES,
  CONTEXTS,
  DEFAULT,
  REFUSED,
  listProxyCases,
} from '../../../../fixtures/docker-settings.ts';
import { createCertificate } from '../../../../fixtures/external/certificate.ts';
import { useDockerSettings } from '../../../../support/docker-settings.ts';

describe('address of the docker engine', () => {
  const settings = useDockerSettings();
  let server, paths;
  afterEach(() => server?.close().closeAllConnections());

  function respond(request, response) {
    paths.push(request.url);
    request.resume().on('end', () => response.end('{"Version":"29.0.0"}\n'));
  }
  async function listen(created, ...place) {
    server = created;
    paths = [];
    await once(server.listen(...place), 'listening');
    return `tcp://127.0.0.1:${server.address().port}`;
  }
  function store(directory, pem, ...files) {
    mkdirSync(directory, { recursive: true });
    for (const file of files) writeFileSync(join(directory, `${file}.pem`), pem);
  }
  const version = async () => (await findEngine().version()).version;
  async function versionForTestcontainers() {
    const { DOCKER_HOST } = await prepareTestcontainers(findEndpoint());
    const [response] = await once(
      get({ socketPath: new URL(DOCKER_HOST).pathname, agent: false }),
      'response',
    );
    return (await json(response)).Version;
  }

  for (const [variables, currentContext, expected] of ADDRESSES)
    it(`should be ${expected} with ${JSON.stringify(variables)} and the context "${currentContext}"`, () => {
      for (const [name, host] of Object.entries(CONTEXTS)) settings.writeContext(name, host);
      settings.writeConfig({ currentContext });
      store(settings.directory, 'a certificate', 'ca');
      Object.assign(process.env, variables);
      if (expected === REFUSED) assert.throws(findEndpoint, { name: 'UsageError', message: /^(?!.*secret)/ });
      // Without a setting, this machine may have its socket in another of the usual places.
      else if (expected === DEFAULT) assert.match(findEndpoint().address, /^unix:.*(docker|podman)\.sock$/);
      else assert.equal(findEndpoint().address, expected);
    });

  it('should take ~/.docker for an empty DOCKER_CONFIG', () => {
    mkdirSync(join(settings.directory, '.docker'));
    writeFileSync(join(settings.directory, '.docker/config.json'), '{"currentContext":"at-home"}');
    Object.assign(process.env, { HOME: settings.directory, DOCKER_CONFIG: '' });
    assert.throws(findEndpoint, /"at-home" does not exist/);
  });

  it('should ignore a damaged config.json, and refuse a damaged context', () => {
    writeFileSync(join(settings.directory, 'config.json'), '{"currentContext":"gone"');
    assert.match(findEndpoint().address, /^unix:\/\/.*docker\.sock$/);
    assert.equal(remedyForNamed(), undefined);
    process.env.DOCKER_CONTEXT = 'colima';
    const file = settings.writeContext('colima', CONTEXTS.colima);
    assert.match(remedyForNamed(), /^start the Docker daemon at the Docker context colima/);
    writeFileSync(file, '{');
    assert.throws(findEndpoint, /DOCKER_CONTEXT: the Docker context "colima" is damaged/);
  });

  it('should report an unknown context as a Docker that is not available', async () => {
    process.env.DOCKER_CONTEXT = 'gone';
    const { available, detail, remedy } = await dockerRuntime.probe();
    assert.deepEqual([available, (await inspectMachine()).lacksDocker], [false, true]);
    assert.match(`${detail}; ${remedy}`, /"gone" does not exist.*or choose another context$/);
  });

  it('should put the path of a TCP address before each request', async () => {
    process.env.DOCKER_HOST = `${await listen(createServer(respond), 0, '127.0.0.1')}/behind/proxy/`;
    assert.equal(await version(), '29.0.0');
    assert.deepEqual(paths, ['/behind/proxy/version', '/behind/proxy/v1.41/version']);
  });

  it("should lead testcontainers to a context's socket, also if its path has a space", async () => {
    process.env.DOCKER_CONTEXT = 'colima';
    for (const name of ['plain.sock', 'with space.sock']) {
      await listen(createServer(respond), join(settings.directory, name));
      settings.writeContext('colima', `unix://${settings.directory}/${name}`);
      assert.equal(await versionForTestcontainers(), '29.0.0');
      server.close();
    }
  });

  it('should add the proxies of config.json to a build', async () => {
    const address = (process.env.DOCKER_HOST = await listen(createServer(respond), 0, '127.0.0.1'));
    for (const [proxies, buildargs, expected] of listProxyCases(address)) {
      settings.writeConfig({ proxies });
      await buildImage(
        findEngine(),
        packDockerfile('FROM a'),
        { t: 'b', buildargs },
        new AbortController().signal,
      );
      assert.deepEqual(JSON.parse(new URL(paths.at(-1), address).searchParams.get('buildargs')), expected);
    }
  });

  describe('with TLS', () => {
    let pem, address;
    before(function () {
      pem = createCertificate(this, 'engine', '-addext', 'subjectAltName=IP:127.0.0.1');
    });
    const listenWithTls = async (requestCert) =>
      (address = await listen(
        createTlsServer({ ca: pem, cert: pem, key: pem, requestCert }, respond),
        0,
        '127.0.0.1',
      ));

    it("should use a context's certificates, and trust only its authority unless it skips that", async () => {
      await listenWithTls(true);
      process.env.DOCKER_CONTEXT = 'lab';
      store(settings.locateCertificates('lab'), pem, 'cert', 'key');
      settings.writeContext('lab', address);
      await assert.rejects(version(), /self-signed certificate/);
      settings.writeContext('lab', address, true);
      assert.equal(await version(), '29.0.0');
      settings.writeContext('lab', address);
      store(settings.locateCertificates('lab'), pem, 'ca');
      assert.deepEqual([await version(), await versionForTestcontainers()], ['29.0.0', '29.0.0']);
    });

    it('should use the certificates of the `docker` command for DOCKER_HOST, and name a missing one', async () => {
      Object.assign(process.env, { DOCKER_HOST: await listenWithTls(true), DOCKER_TLS_VERIFY: 'true' });
      store(settings.directory, pem, 'ca', 'cert', 'key');
      assert.equal(await version(), '29.0.0');
      process.env.DOCKER_CERT_PATH = join(settings.directory, 'other');
      await assert.rejects(version(), { name: 'UsageError', message: /^DOCKER_CERT_PATH: .*other\/ca\.pem/ });
      store(process.env.DOCKER_CERT_PATH, pem, 'ca', 'cert', 'key');
      assert.equal(await version(), '29.0.0');
    });

    it("should need no client's certificate in DOCKER_CERT_PATH", async () => {
      const DOCKER_HOST = await listenWithTls(false);
      Object.assign(process.env, {
        DOCKER_HOST,
        DOCKER_TLS_VERIFY: '1',
        DOCKER_CERT_PATH: settings.directory,
      });
      store(settings.directory, pem, 'ca');
      assert.equal(await version(), '29.0.0');
    });
  });

  // test/integration/docker/ssh.test.ts uses the real programs.
  describe('with a stand-in for ssh', () => {
    function installSsh(script) {
      writeFileSync(join(settings.directory, 'ssh'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
      process.env.PATH = settings.directory + delimiter + process.env.PATH;
    }

    it('should log in once for many requests, and pass on the user, the port and the socket', async () => {
      const { port } = new URL(await listen(createServer(respond), 0, '127.0.0.1'));
      const engine = `net.connect(${port}, '127.0.0.1').on('end', process.exit)`;
      const relay = `process.stdin.pipe(${engine}).pipe(process.stdout)`;
      installSsh(`echo "$*" >> "$0.log"; exec "${process.execPath}" -e "${relay}"`);
      process.env.DOCKER_HOST = 'ssh://ann@lab.invalid:7/run/my%20docker.sock';
      assert.deepEqual([await version(), await version()], ['29.0.0', '29.0.0']);
      assert.equal(
        readFileSync(join(settings.directory, 'ssh.log'), 'utf8'),
        "-T -o ConnectTimeout=30 -l ann -p 7 -- lab.invalid docker '--host=unix:///run/my docker.sock' " +
          'system dial-stdio\n',
      );
    });

    it('should show the message of a failed login', async () => {
      installSsh('echo "Permission denied (publickey)." >&2; exit 255');
      process.env.DOCKER_HOST = 'ssh://refusing.invalid';
      await assert.rejects(
        version(),
        /at ssh:\/\/refusing\.invalid .*ssh failed: Permission denied \(publickey\)/,
      );
    });
  });
});
