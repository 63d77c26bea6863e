/** This machine's engine, reached through a real sshd. What works with `docker` must work with splitbrain. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ensureUserImage } from '../../../harness/external/pods/image.ts';
import { serviceInPods } from '../../../harness/external/pods/service.ts';
import { findEngine } from '../../../harness/platform/docker/engine.ts';
import { imageName } from '../../../harness/platform/image/image.ts';
import { Chatters, chatterService } from '../../fixtures/external/chatter.ts';
import { useDockerSettings } from '../../support/docker-settings.ts';
import { splitbrain } from '../../support/e2e/cli.ts';
import { requirePrograms, skipUnlessRequired } from '../../support/programs.ts';
import { until } from '../../support/until.ts';
import { requireDocker, requireOwnEngine } from './engine.ts';
import { SSHD, startSshd } from './sshd.ts';

const run = promisify(execFile);
/** Stands in for Ryuk, whose image needs a registry. It starts only if its socket leads to an engine. */
const REAPER = `http.get({ socketPath: '/var/run/docker.sock', path: '/_ping' }, () =>
  net.createServer((client) => client.resume().on('close', process.exit)).listen(8080, () => console.log('Started')))`;

describe('docker engine over SSH', () => {
  let sshd, local;
  before(requireDocker);
  before(requireOwnEngine);
  before(async function () {
    requirePrograms(this, 'ssh', 'docker', 'gcc');
    if (!existsSync(SSHD)) skipUnlessRequired(this, `not installed: ${SSHD}`);
    local = findEngine();
    sshd = await startSshd();
  });
  after(() => sshd?.stop());
  const settings = useDockerSettings();
  beforeEach(() => Object.assign(process.env, sshd.variables));

  function useContext(alias: string): void {
    settings.writeContext('lab', `ssh://${sshd.login}${alias}${local.address.replace('unix://', '')}`);
    settings.writeConfig({ currentContext: 'lab' });
  }
  async function assertBothWork(): Promise<void> {
    const { stdout } = await run('docker', ['version', '--format={{.Server.Version}}']);
    assert.equal((await findEngine().version()).version, stdout.trim());
  }
  async function assertBothFail(message: RegExp): Promise<void> {
    await assert.rejects(run('docker', ['version']), message);
    await assert.rejects(findEngine().version(), message);
  }

  it("should use the key and the host name of ssh's configuration", async () => {
    process.env.DOCKER_HOST = 'ssh://with-key';
    await assertBothWork();
    assert.equal(findEngine().host, '127.0.0.1');
  });

  it('should refuse an unknown host key', async () => {
    process.env.DOCKER_HOST = 'ssh://unknown-host';
    await assertBothFail(/Host key verification failed/);
    assert.ok(!existsSync(sshd.path('no_known_hosts')));
  });

  it('should offer the keys of the agent in a context', async () => {
    useContext('without-key');
    await assertBothFail(/Permission denied \(publickey\)/);
    process.env.SSH_AUTH_SOCK = sshd.path('agent');
    using _agent = spawn('ssh-agent', ['-D', '-a', process.env.SSH_AUTH_SOCK], { stdio: 'ignore' });
    await until(() => existsSync(process.env.SSH_AUTH_SOCK));
    await run('ssh-add', [sshd.path('user_key')]);
    await assertBothWork();
  });

  it('should send more requests at once than sshd lets log in', async () => {
    useContext('with-key');
    const versions = await Promise.all(Array.from({ length: 30 }, () => findEngine(120_000).version()));
    assert.equal(new Set(versions.map(({ version }) => version)).size, 1);
  });

  it('should run a whole test with faults', async () => {
    process.env.DOCKER_HOST = 'ssh://with-key';
    const options = '--runtime docker --workload append --nodes 3 --time-limit 15s --nemesis partition,kill';
    const { code, stdout, stderr } = await splitbrain([
      'test',
      'raft',
      ...options.split(' '),
      '--out',
      settings.directory,
    ]);
    assert.equal(code, 0, stdout + stderr);
  });

  it('should build the image of an external system, and run it', async () => {
    useContext('with-key');
    await using pods = new Chatters(serviceInPods(await chatterService(), '.'), ['a', 'b']);
    await pods.cluster.start();
    await pods.cluster.kill('a');
    await pods.cluster.restart('a');
    assert.equal(await pods.cluster.awaitReady(), undefined);
    await pods.hears('a', 'b');
  });

  it('should lead testcontainers and its reaper to the engine of the context', async () => {
    useContext('with-key');
    const base = await imageName(local);
    const build = join(settings.directory, 'reaper');
    mkdirSync(build);
    writeFileSync(join(build, 'Dockerfile'), `FROM ${base}\nCMD ${JSON.stringify(['node', '-e', REAPER])}\n`);
    const reaper = await ensureUserImage(
      local,
      { build },
      { progress() {}, signal: new AbortController().signal },
    );
    Object.assign(process.env, {
      TESTCONTAINERS_RYUK_DISABLED: 'false',
      // With this label, other processes do not reuse the stand-in.
      TESTCONTAINERS_RYUK_TEST_LABEL: 'true',
      RYUK_CONTAINER_IMAGE: reaper,
    });
    try {
      const { stdout } = await run(process.execPath, [
        join(import.meta.dirname, 'ssh-testcontainer-main.ts'),
        base,
      ]);
      const { socketPath, DOCKER_HOST } = JSON.parse(stdout);
      assert.match(socketPath, /splitbrain-relay-/);
      assert.deepEqual([existsSync(socketPath), DOCKER_HOST], [false, undefined]);
    } finally {
      await local.ask('remove an image', (docker) => docker.getImage(reaper).remove({ force: true }));
    }
  });
});
