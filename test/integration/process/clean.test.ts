/** `splitbrain clean` on a machine without Docker, after a harness was killed. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryReadFile } from '../../../harness/base/attempt.ts';
import { isAlive } from '../../../harness/platform/owner.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { requirePrograms } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

describe('clean without Docker', () => {
  const home = temporaryDirectory();
  // Harnesses of other tests must not find the record of this one.
  const env = { TMPDIR: home.path, DOCKER_HOST: `unix://${home.path}/absent.sock` };
  const find = (pattern) => globSync(join(home.path, pattern)).at(0);
  let harness;

  async function clean(...flags) {
    const { code, stdout, stderr } = await splitbrain(['clean', ...flags], { env });
    assert.equal(code, 0, stderr);
    assert.match(stdout, /did not look for containers.*absent\.sock/);
    return stdout;
  }

  before(function () {
    requirePrograms(this, 'pg_createcluster', 'ipcs');
    chmodSync(home.path, 0o755);
  });
  after(async () => {
    harness?.kill('SIGKILL');
    if (find('splitbrain-*/*.json') !== undefined) await clean();
    home.remove();
  });

  it('should remove the processes and the shared memory of a dead run, and nothing of a living one', async () => {
    const target = join(ROOT, 'test/fixtures/external/app/tables.ts');
    const args = [
      'test',
      target,
      '--nemesis',
      'none',
      '--param',
      'memory=posix',
      '--time-limit',
      '5m',
      '--rate',
      '1',
    ];
    const ended = splitbrain([...args, '--out', join(home.path, 'store')], {
      env,
      started: (child) => (harness = child),
    });
    await until(() => tryReadFile(join(home.path, 'store/latest/history.jsonl')) !== '');
    const { owner, nodes } = JSON.parse(readFileSync(find('splitbrain-*/*.json'), 'utf8'));
    const [server] = Object.values(nodes);
    const maps = readFileSync(`/proc/${parseInt(server, 10)}/maps`, 'utf8');
    const [, segment] = /(\d+) +\/SYSV/.exec(maps);
    const [file] = /\/dev\/shm\/\S+/.exec(maps);
    const look = () => ({
      server: isAlive(server),
      segment: String(spawnSync('ipcs', ['-m', '-i', segment]).stdout).includes(`shmid=${segment}`),
      file: existsSync(file),
    });

    assert.match(await clean(), /no run has left processes/);
    process.kill(parseInt(owner, 10), 'SIGKILL');
    await ended;
    assert.match(await clean('--dry-run'), /would remove the processes.* of run tables-/);
    assert.deepEqual(look(), { server: true, segment: true, file: true });

    assert.match(await clean(), /killed leftover process/);
    await until(() => !Object.values(look()).includes(true));
  });
});
