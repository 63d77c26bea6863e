/** Finds the engine that the environment names, with the contexts that the `docker` command stores. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findAddress, remedyForNamed } from '../../../../../harness/platform/docker/address.ts';
import { findEngine } from '../../../../../harness/platform/docker/engine.ts';
import { createCertificate } from '../../../../fixtures/external/certificate.ts';

describe('address of the docker engine', () => {
  const names = [
    'DOCKER_HOST',
    'DOCKER_CONTEXT',
    'DOCKER_CONFIG',
    'DOCKER_TLS',
    'DOCKER_TLS_VERIFY',
    'DOCKER_CERT_PATH',
  ];
  let before: (string | undefined)[];
  let directory: string;

  beforeEach(() => {
    before = names.map((name) => process.env[name]);
    for (const name of names) Reflect.deleteProperty(process.env, name);
    directory = mkdtempSync(join(tmpdir(), 'splitbrain-test-'));
    process.env['DOCKER_CONFIG'] = directory;
  });
  afterEach(() => {
    for (const [index, name] of names.entries()) {
      const value = before[index];
      if (value === undefined) Reflect.deleteProperty(process.env, name);
      else process.env[name] = value;
    }
    rmSync(directory, { recursive: true });
  });

  function makeContext(name: string, host: string, SkipTLSVerify = false): void {
    const home = join(directory, 'contexts/meta', createHash('sha256').update(name).digest('hex'));
    mkdirSync(home, { recursive: true });
    const meta = { Name: name, Metadata: {}, Endpoints: { docker: { Host: host, SkipTLSVerify } } };
    writeFileSync(join(home, 'meta.json'), JSON.stringify(meta));
  }

  it('should come from the current context', () => {
    makeContext('colima', 'unix:///home/me/.colima/default/docker.sock');
    writeFileSync(join(directory, 'config.json'), '{"currentContext":"colima"}');
    assert.equal(findAddress(), 'unix:///home/me/.colima/default/docker.sock');
    assert.match(remedyForNamed() ?? '', /^start the daemon of the Docker context colima/);
  });

  it('should come from DOCKER_CONTEXT, and first of all from DOCKER_HOST', () => {
    makeContext('colima', 'unix:///colima.sock');
    makeContext('lab', 'tcp://lab:2375');
    writeFileSync(join(directory, 'config.json'), '{"currentContext":"colima"}');
    process.env['DOCKER_CONTEXT'] = 'lab';
    assert.equal(findAddress(), 'tcp://lab:2375');
    process.env['DOCKER_HOST'] = 'unix:///named.sock';
    assert.equal(findAddress(), 'unix:///named.sock');
    assert.match(remedyForNamed() ?? '', /^start the Docker daemon at DOCKER_HOST/);
  });

  describe('with TLS', () => {
    let pem, server, address;
    beforeEach(async function () {
      pem = createCertificate(this, 'engine', '-addext', 'subjectAltName=IP:127.0.0.1');
      const options = { ca: pem, cert: pem, key: pem, requestCert: true };
      server = createServer(options, (_, response) => response.end('{"Version":"29.0.0"}'));
      await once(server.listen(0, '127.0.0.1'), 'listening');
      address = `tcp://127.0.0.1:${server.address().port}`;
    });
    afterEach(() => server?.close());

    function store(home, ...files) {
      mkdirSync(home, { recursive: true });
      for (const file of files) writeFileSync(join(home, `${file}.pem`), pem);
    }
    const version = async () => (await findEngine().version()).version;

    it("should use a context's certificates, and trust only its authority unless it skips that", async () => {
      const home = join(
        directory,
        'contexts/tls',
        createHash('sha256').update('lab').digest('hex'),
        'docker',
      );
      process.env['DOCKER_CONTEXT'] = 'lab';
      store(home, 'cert', 'key');
      makeContext('lab', address);
      await assert.rejects(version(), /self-signed certificate/);
      makeContext('lab', address, true);
      assert.equal(await version(), '29.0.0');
      makeContext('lab', address);
      store(home, 'ca');
      assert.equal(await version(), '29.0.0');
    });

    it('should use the certificates of the `docker` command for DOCKER_HOST, and name a missing one', async () => {
      Object.assign(process.env, { DOCKER_HOST: address, DOCKER_TLS_VERIFY: 'true' });
      store(directory, 'ca', 'cert', 'key');
      assert.equal(await version(), '29.0.0');
      process.env['DOCKER_CERT_PATH'] = join(directory, 'other');
      await assert.rejects(version(), { name: 'UsageError', message: /^DOCKER_CERT_PATH: .*other\/ca\.pem/ });
      store(join(directory, 'other'), 'ca', 'cert', 'key');
      assert.equal(await version(), '29.0.0');
    });
  });

  it('should be a socket without a context, or with a damaged one', () => {
    assert.match(findAddress(), /^unix:\/\/.*docker\.sock$/);
    assert.equal(remedyForNamed(), undefined);
    writeFileSync(join(directory, 'config.json'), '{"currentContext":"gone"');
    assert.match(findAddress(), /^unix:\/\/.*docker\.sock$/);
  });
});
