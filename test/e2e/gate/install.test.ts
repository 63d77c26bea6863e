/** `splitbrain doctor --install`, on a PATH that has no database, and an apt-get that only leaves programs there. */
import assert from 'node:assert/strict';
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryReadFile } from '../../../harness/base/attempt.ts';
import { findOnPath } from '../../../harness/platform/executable.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';

const defineTarget = (database: string): string => `import { app, defineTarget, redis } from 'splitbrain';
import { backgroundJobs } from 'splitbrain/workloads';
const system = app({ uses: { db: ${database} }, start: () => ({ enqueue() {} }) });
export default defineTarget({ name: 'jobs', system, workloads: [backgroundJobs] });`;

const APT = `#!/bin/sh
echo "$*" >> apt.log
for name; do case $name in redis-server | gcc) echo 'echo 7.0' > "$PATH/$name"; chmod +x "$PATH/$name" ;; esac; done`;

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
    writeFileSync(join(cwd, 'jobs.ts'), defineTarget('redis()'));
    writeFileSync(join(cwd, 'old.ts'), defineTarget('redis({ version: 1 })'));
    writeFileSync(join(cwd, 'secret.ts'), "throw new Error('no token');");
    const config = { profiles: { night: {} }, tests };
    writeFileSync(join(cwd, 'splitbrain.config.ts'), `export default ${JSON.stringify(config)};`);
    mkdirSync(join(cwd, 'regressions'));
    if (regression) writeFileSync(join(cwd, 'regressions/lost.json'), JSON.stringify(regression));
    return async function install() {
      rmSync(join(cwd, 'apt.log'), { force: true });
      const result = await splitbrain(['doctor', '--install'], { cwd, env: { PATH: bin } });
      return { ...result, packages: /recommends (.*)/.exec(tryReadFile(join(cwd, 'apt.log')))?.[1] };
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

  it('should report what no package provides, and leave the verdict to the suite', async () => {
    const { code, packages, stdout } = await createMachine([{ target: ['./old.ts', './secret.ts'] }])();
    assert.deepEqual([code, packages], [0, 'redis-server']);
    assert.match(stdout, /^limited +Redis.*but not 1;.*\nlimited .*secret\.ts.*no token/);
  });

  it("should fail with apt's words, and the command to run", async () => {
    const { code, stderr } = await createMachine(
      [{ target: './jobs.ts' }],
      '#!/bin/sh\necho locked; exit 100',
    )();
    assert.equal(code, 255);
    assert.match(stderr, /as root: apt-get update && apt-get install redis-server\n\s*locked/);
  });
});
