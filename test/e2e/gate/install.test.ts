/** `splitbrain doctor --install`, on a PATH that has no database, and an apt-get that only leaves programs there. */
import assert from 'node:assert/strict';
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryReadFile } from '../../../harness/base/attempt.ts';
import { findOnPath } from '../../../harness/platform/executable.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';

const defineTarget = (
  database: string,
): string => `import { app, defineTarget, mysql, postgres, redis } from 'splitbrain';
import { backgroundJobs } from 'splitbrain/workloads';
const system = app({ uses: { db: ${database} }, start: () => ({ enqueue() {} }) });
export default defineTarget({ name: 'jobs', system, workloads: [backgroundJobs] });`;

/** By the target's file. The machine may have servers outside PATH, but none with these versions. */
const DATABASES = {
  'jobs.ts': 'redis()',
  'fitting.ts': "redis({ version: '7.0' })",
  'old.ts': 'redis({ version: 1 })',
  'image.ts': "redis({ image: 'valkey' })",
  'mysql.ts': "mysql({ version: '4.1' })",
  'mariadb.ts': "mysql({ version: '19.9' })",
  'postgres.ts': 'postgres({ version: 7 })',
};

const APT = `#!/bin/sh
case "$*" in
  *--simulate*redis-server) echo 'Inst redis-server (5:7.0.15-1~deb12u1 Debian:12/stable [amd64])'; exit ;;
  *--simulate*mariadb-server) echo 'Remv mysql-server [8.0]'; echo 'Inst mariadb-server (1:19.9.1-0)'; exit ;;
  *--simulate*postgresql-*) echo 'E: Unable to locate package'; exit 100 ;;
  *--simulate*) exit ;;
esac
echo "$*" >> apt.log
for name; do
  case $name in redis-server | gcc) echo 'echo 7.0.15' > "$PATH/$name"; chmod +x "$PATH/$name" ;; esac
done`;

describe('splitbrain doctor --install', () => {
  const scratch = temporaryDirectory();
  before(function () {
    if (process.platform !== 'linux') this.skip();
  });
  after(() => scratch.remove());

  function createMachine(tests: object[], apt = APT, regression?: object) {
    const cwd = mkdtempSync(join(scratch.path, 'project-'));
    const bin = join(cwd, 'bin');
    mkdirSync(bin);
    for (const name of ['env', 'chmod']) symlinkSync(findOnPath(name), join(bin, name));
    writeFileSync(join(bin, 'apt-get'), apt, { mode: 0o755 });
    for (const [name, database] of Object.entries(DATABASES))
      writeFileSync(join(cwd, name), defineTarget(database));
    writeFileSync(join(cwd, 'secret.ts'), "throw new Error('no token');");
    const config = { profiles: { night: {} }, tests };
    writeFileSync(join(cwd, 'splitbrain.config.ts'), `export default ${JSON.stringify(config)};`);
    mkdirSync(join(cwd, 'regressions'));
    if (regression) writeFileSync(join(cwd, 'regressions/lost.json'), JSON.stringify(regression));
    return async function install(...flags: string[]) {
      rmSync(join(cwd, 'apt.log'), { force: true });
      const result = await splitbrain(['doctor', '--install', ...flags], {
        cwd,
        env: { PATH: bin, DOCKER_HOST: `unix://${join(cwd, 'no-docker.sock')}` },
      });
      const log = tryReadFile(join(cwd, 'apt.log'));
      assert.doesNotMatch(log, /install -y(?! --no-remove)/);
      return { ...result, packages: /install -y.* --no-install-recommends (.*)/.exec(log)?.[1] };
    };
  }

  it('should install what any profile needs, and only once', async () => {
    const install = createMachine([{ target: './jobs.ts', runtime: 'sim', profiles: ['night'] }]);
    const first = await install();
    assert.deepEqual([first.code, first.packages], [0, 'redis-server gcc libc6-dev'], first.stderr);
    assert.match(first.stdout, /^ok +Redis.*\nok +C compiler/);
    const second = await install();
    assert.deepEqual([second.code, second.packages, second.stdout], [0, undefined, first.stdout]);
  });

  it('should install what only a regression needs', async () => {
    const [file] = globSync(join(ROOT, 'test/fixtures/regressions/**/*.json'));
    const repro = JSON.parse(readFileSync(file, 'utf8'));
    repro.scenario.target = '../jobs.ts';
    const { packages, stderr } = await createMachine([{ target: 'raft', runtime: 'sim' }], APT, repro)();
    assert.equal(packages, 'redis-server gcc libc6-dev', stderr);
  });

  it('should install nothing for containers and node programs', async () => {
    const tests = [
      { target: './jobs.ts', runtime: 'docker' },
      { target: 'raft', runtime: 'sim' },
    ];
    const { code, packages, stdout } = await createMachine(tests)();
    assert.deepEqual([code, packages, stdout], [0, undefined, 'The suite needs no local database.\n']);
  });

  for (const [test, usesContainers] of [
    [{ target: 'raft' }, true],
    [{ target: './jobs.ts', runtime: 'docker', profiles: ['night'] }, true],
    [{ target: './image.ts', runtime: 'process' }, true],
    [{ target: './jobs.ts' }, false],
    [{ target: 'raft', runtime: ['sim', 'process'] }, false],
  ] as const)
    it(`should ${usesContainers ? '' : 'not '}look for Docker for ${JSON.stringify(test)} with --docker`, async () => {
      const { code, stdout, stderr } = await createMachine([test])('--docker');
      assert.equal(code, 0, stderr);
      assert.equal(/^limited +Containers .*DOCKER_HOST/m.test(stdout), usesContainers, stdout);
    });

  it('should install a version that apt offers, beside what it must leave out', async () => {
    const { code, packages, stdout } = await createMachine([{ target: ['./fitting.ts', './mariadb.ts'] }])();
    assert.deepEqual([code, packages], [0, 'redis-server']);
    assert.match(stdout, /^ok +Redis.*\nlimited +MySQL/);
  });

  for (const [target, says] of Object.entries({
    './old.ts': /^limited +Redis +apt offers redis-server 7\.0\.15, and not 1\n +fix: .*docker/,
    './image.ts': /^limited +Redis .*only in a container/,
    './mysql.ts': /^limited +MySQL +this machine has .*4\.1.*\n +fix: .*docker/,
    './mariadb.ts': /^limited +MySQL +installing mariadb-server would remove mysql-server\n/,
    './postgres.ts': /^limited +PostgreSQL +apt offers no postgresql-7 with version 7\n/,
    './secret.ts': /^limited .*secret\.ts.*no token/,
  }))
    it(`should install nothing for ${target}, say why, and leave the verdict to the suite`, async () => {
      const { code, packages, stdout } = await createMachine([{ target }])();
      assert.deepEqual([code, packages], [0, undefined]);
      assert.match(stdout, says);
    });

  it("should fail with apt's words, and the command to run", async () => {
    const { code, stderr } = await createMachine(
      [{ target: './jobs.ts' }],
      '#!/bin/sh\necho locked; exit 100',
    )();
    assert.equal(code, 255);
    assert.match(stderr, /as root: apt-get update && apt-get install --no-remove redis-server\n\s*locked/);
  });
});
