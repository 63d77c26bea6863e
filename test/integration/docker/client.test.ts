/** Checks the tables of test/fixtures/docker-settings.ts against the real `docker` command. It needs no engine. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { listenOnLoopback } from '../../../harness/cluster/ports.ts';
import { ADDRESSES, CONTEXTS, REFUSED, listProxyCases } from '../../fixtures/docker-settings.ts';
import { createCertificate } from '../../fixtures/external/certificate.ts';
import { useDockerSettings } from '../../support/docker-settings.ts';
import { requirePrograms } from '../../support/programs.ts';

const docker = (...args: string[]) => promisify(execFile)('docker', args);

describe('the docker command', () => {
  const settings = useDockerSettings();
  let pem;
  before(function () {
    requirePrograms(this, 'docker');
    pem = createCertificate(this, 'authority');
  });

  for (const [variables, currentContext, expected] of ADDRESSES)
    it(`should use ${expected} with ${JSON.stringify(variables)} and the context "${currentContext}"`, async () => {
      for (const [name, host] of Object.entries(CONTEXTS)) settings.writeContext(name, host);
      settings.writeConfig({ currentContext });
      writeFileSync(join(settings.directory, 'ca.pem'), pem);
      Object.assign(process.env, variables);
      // `context inspect` connects to nothing. It shows an address with a password, which only a request refuses.
      if (expected === REFUSED) await assert.rejects(docker('info'), /context|address|password|port/);
      else {
        const { stdout } = await docker('context', 'inspect', '--format={{.Endpoints.docker.Host}}');
        assert.equal(stdout.trim(), expected);
      }
    });

  it('should add the proxies of config.json to a build', async () => {
    let received;
    await using engine = createServer((request, response) => {
      const { pathname, searchParams } = new URL(request.url, 'http://engine');
      if (pathname.endsWith('/build')) received = searchParams.get('buildargs') ?? '{}';
      request.resume().on('end', () => response.end());
    });
    const address = `tcp://127.0.0.1:${await listenOnLoopback(engine)}`;
    Object.assign(process.env, { DOCKER_HOST: address, DOCKER_BUILDKIT: '0' });
    writeFileSync(join(settings.directory, 'Dockerfile'), 'FROM scratch');
    for (const [proxies, given, expected] of listProxyCases(address)) {
      settings.writeConfig({ proxies });
      const flags = Object.entries(given).map(([name, value]) => `--build-arg=${name}=${value}`);
      await docker('build', ...flags, settings.directory);
      assert.deepEqual(JSON.parse(received), expected);
    }
  });
});
