/**
 * How `doctor --fix` starts a real dockerd on a machine without systemd, after whatever an earlier dockerd has left.
 * Each test has namespaces with their own processes, network and folders, so the machine's engine is not touched.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { requireOwnEngine } from './engine.ts';

const NAMESPACES = ['--mount', '--net', '--pid', '--mount-proc', '--kill-child'];
const WITH_EMPTY_FOLDERS = `
  for folder in /run /var/log /var/lib/docker /etc/docker; do
    mkdir -p $folder
    mount -t tmpfs empty $folder
  done
  exec "$@"`;

async function startEngineWith(situation: string) {
  const main = [process.execPath, join(import.meta.dirname, 'start-engine-main.ts'), situation];
  const env = { ...process.env, DOCKER_HOST: 'unix:///var/run/docker.sock' };
  const command = [...NAMESPACES, 'sh', '-ec', WITH_EMPTY_FOLDERS, 'sh', ...main];
  const { stdout } = await promisify(execFile)('unshare', command, {
    env,
    timeout: 100_000,
    killSignal: 'SIGKILL',
  });
  return JSON.parse(stdout);
}

describe('starting dockerd', () => {
  before(requireOwnEngine);

  for (const situation of ['no pid files', 'reused id of dockerd', 'reused id of containerd'])
    it(`should start it at once: ${situation}`, async () => {
      assert.deepEqual(await startEngineWith(situation), {
        steps: ['starting'],
        isUp: true,
        isEarlierDockerd: false,
      });
    });

  it('should wait for a dockerd that is slow to respond, and start no other', async () => {
    assert.deepEqual(await startEngineWith('slow dockerd'), {
      steps: ['waiting'],
      isUp: true,
      isEarlierDockerd: true,
    });
  });

  it('should start a new dockerd once a silent dockerd has ended', async () => {
    const outcome = await startEngineWith('ending dockerd');
    assert.deepEqual(outcome, { steps: ['waiting', 'starting'], isUp: true, isEarlierDockerd: false });
  });

  it('should name a dockerd that stays silent, and keep its pid file @full', async () => {
    const { error, ...outcome } = await startEngineWith('stuck dockerd');
    assert.match(
      error,
      /^no response at .* in 30 s; stop the dockerd that runs as process \d+, and try again$/,
    );
    assert.deepEqual(outcome, { steps: ['waiting'], isUp: false, isEarlierDockerd: true });
  });
});
