/**
 * The pipelines of `splitbrain init`, given to programs that know the CI systems: actionlint reads the workflows, and
 * gitlab-ci-local runs the jobs in a shell. The project lies in a subdirectory of its repository, and installs the
 * packed archive in every job. That takes minutes, so these tests are not part of CI.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, colourless, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';

const SOURCES = {
  actionlint: 'micromamba create --prefix <directory> --channel conda-forge actionlint shellcheck',
  'gitlab-ci-local': 'npm install --global gitlab-ci-local',
  rsync: 'apt-get install rsync',
};

function requireProgram(name: keyof typeof SOURCES): void {
  if (spawnSync(name, ['--version']).status !== 0)
    throw new Error(`${name} is not in PATH. To get it: ${SOURCES[name]}`);
}

function run(cwd: string, program: string, ...args: string[]): { code: number | null; output: string } {
  // Without a compiler, npm leaves out optional add-ons that take most of its time.
  const env = { ...colourless(), CC: 'false', CXX: 'false', npm_config_prefer_offline: 'true' };
  const { status, stdout, stderr } = spawnSync(program, args, {
    cwd,
    env,
    encoding: 'utf8',
    timeout: 900_000,
  });
  return { code: status, output: stdout + stderr };
}

function succeed(cwd: string, program: string, ...args: string[]): string {
  const { code, output } = run(cwd, program, ...args);
  assert.equal(code, 0, `${program} ${args.join(' ')}: ${output}`);
  return output.trim();
}

describe('pipelines', function () {
  this.timeout(1_800_000);
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  describe('for GitHub', () => {
    before(() => requireProgram('actionlint'));

    it('should pass actionlint as generated, but not with a misspelt context', async () => {
      const top = join(scratch.path, 'github');
      mkdirSync(join(top, 'my api'), { recursive: true });
      succeed(top, 'git', 'init');
      for (const cwd of [top, join(top, 'my api')]) await splitbrain(['init', '--ci', 'github'], { cwd });
      assert.equal(readdirSync(join(top, '.github/workflows')).length, 2);
      succeed(top, 'actionlint');
      const file = join(top, '.github/workflows/splitbrain.yml');
      writeFileSync(file, readFileSync(file, 'utf8').replace('matrix.shard', 'matrix.shart'));
      assert.match(run(top, 'actionlint').output, /"shart" is not defined/);
    });

    it("should pass actionlint with the project's own workflows", () => {
      const directory = join(ROOT, '.github/workflows');
      succeed(directory, 'actionlint', ...readdirSync(directory));
    });
  });

  describe('for GitLab', () => {
    const top = join(scratch.path, 'gitlab');
    const project = join(top, 'api');
    const target = join(project, 'splitbrain.target.mts');
    const merged = (file: string): string => readFileSync(join(project, 'store/merged', file), 'utf8');

    function commit(): string {
      succeed(top, 'git', 'add', '.');
      const identity = ['-c', 'user.name=Test', '-c', 'user.email=test@example.com'];
      succeed(top, 'git', ...identity, 'commit', '--no-gpg-sign', '--message', 'Change the project');
      return succeed(top, 'git', 'rev-parse', 'HEAD');
    }

    /** Runs the pipeline, and leaves its artifacts in the project. The cache stays from one call to the next. */
    function pipeline(variables: Record<string, string>): ReturnType<typeof run> {
      for (const path of [join(project, 'store'), join(top, '.gitlab-ci-local/artifacts')])
        rmSync(path, { recursive: true, force: true });
      const given = Object.entries(variables).flatMap(([name, value]) => ['--variable', `${name}=${value}`]);
      return run(top, 'gitlab-ci-local', '--force-shell-executor', '--shell-isolation', ...given);
    }

    before(async () => {
      requireProgram('gitlab-ci-local');
      requireProgram('rsync');
      mkdirSync(join(project, 'vendor'), { recursive: true });
      succeed(top, 'git', 'init', '--initial-branch', 'main');
      succeed(ROOT, 'npm', 'pack', '--pack-destination', join(project, 'vendor'));
      succeed(project, 'npm', 'init', '--yes');
      const [archive] = readdirSync(join(project, 'vendor'));
      succeed(project, 'npm', 'install', '--save-dev', `./vendor/${archive}`);
      succeed(project, 'npx', '--no-install', 'splitbrain', 'init', '--ci', 'gitlab');
      commit();
    });

    it('should be green unedited', () => {
      const { code, output } = pipeline({ CI_PIPELINE_ID: '1' });
      assert.equal(code, 0, output);
      assert.equal(readdirSync(join(project, 'store/merged/gate')).length, 4);
      assert.equal(merged('junit.xml').match(/<testcase /g)?.length, 2);
      assert.doesNotMatch(merged('junit.xml'), /<(failure|error|skipped)/);
    });

    it('should be red for a merge request that breaks the target, also if a retry of its shards passes', () => {
      const base = succeed(top, 'git', 'rev-parse', 'HEAD');
      // A file outside the repository stands for luck: the mistake shows only until it exists.
      const luck = join(scratch.path, 'luck');
      const reader = `existsSync(${JSON.stringify(luck)}) ? 'n1' : 'n2'`;
      const broken = readFileSync(target, 'utf8').replace("From('n1')", `From(${reader})`);
      writeFileSync(target, `import { existsSync } from 'node:fs';\n${broken}`);
      commit();
      const request = {
        CI_PIPELINE_ID: '2',
        CI_PIPELINE_SOURCE: 'merge_request_event',
        CI_MERGE_REQUEST_DIFF_BASE_SHA: base,
      };
      const first = pipeline(request);
      assert.equal(first.code, 1, first.output);
      assert.match(merged('junit.xml'), /<failure[^>]*linearizable/);
      assert.match(merged('summary.md'), /\bnew\b/i);
      assert.ok(existsSync(join(project, 'store/merged/counter')));

      writeFileSync(luck, '');
      const retry = pipeline(request);
      assert.equal(retry.code, 1, retry.output);
      assert.match(merged('junit.xml'), /<failure[^>]*linearizable/);
      assert.match(merged('summary.md'), /more than once/);
    });
  });
});
