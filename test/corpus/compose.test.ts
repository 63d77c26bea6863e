/** Compose files in forms that people write. The expected values are those of `docker compose config`. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { translate } from '../../harness/external/compose/translate.ts';
import { ROOT } from '../support/e2e/cli.ts';

const CASES = join(ROOT, 'test/fixtures/as-saved/compose');

describe('unusual compose files', () => {
  for (const [file, partOf, expected] of [
    ['bracket-not-indented', ({ a }) => a.args, ['a', 'b']],
    ['quote-not-indented', ({ a }) => a.args, ['bash', '-c', 'echo a b']],
    ['substitution-in-command', ({ a }) => a.args, ['start', '--join=$(hostname -i):26257']],
    ['bridge', ({ a }) => [...a.ports.values()], [80]],
    ['tmpfs-mode', ({ a }) => a.hostConfig.Tmpfs, { '/t': 'mode=1777' }],
    ['missing-mount', ({ a }) => [a.mounts[0].type, a.mounts[0].target], ['copy', '/certs']],
    [
      'pre-start',
      (pods) => [pods.a.after, pods['a.pre-start-1'].args],
      [{ 'a.pre-start-1': 'completed' }, ['ls']],
    ],
    [
      'init-job',
      ({ db, init }) => [init.isJob, db.permissions],
      [true, { '/run/secrets/k': { mode: 0o400, uid: 999 } }],
    ],
    ['health-check-initiates', ({ db }) => db.healthcheck.intervalMs, 1000],
    ['toolbox', ({ tools }) => [tools.tty, tools.stdinOpen], [true, true]],
  ])
    it(`should read ${file}.yml as Compose does`, () => {
      const { pods } = translate(join(CASES, `${file}.yml`), { env: { K: 'x', IMAGE: 'x' } });
      const byId = Object.fromEntries(pods.map((pod) => [pod.id, { ...pod, ...pod.container(new Map()) }]));
      assert.deepEqual(partOf(byId), expected);
    });
});
