/**
 * `splitbrain init`: its files, its next steps, and the facts about pipelines that no linter checks. package.test.ts
 * runs the example, and test/tools/schedulers/pipelines.test.ts the pipelines. For speed, init runs in this process.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join, matchesGlob } from 'node:path';
import { parse } from 'yaml';
import { initCommand } from '../../../harness/cli/init.ts';
import { jobManifest } from '../../../harness/tasks/suite/kubernetes/manifest.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';

const ARCHIVE = 'splitbrain-0.1.0.tgz';

/** Returns what the command prints. */
function init(directory: string, ci?: string): string {
  const [cwd, write] = [process.cwd(), process.stdout.write];
  let printed = '';
  process.chdir(directory);
  process.stdout.write = (text) => Boolean((printed += String(text)));
  try {
    initCommand().parse(ci === undefined ? [] : ['--ci', ci], { from: 'user' });
  } finally {
    process.stdout.write = write;
    process.chdir(cwd);
  }
  return printed;
}

function git(cwd: string, ...args: string[]): string {
  const settings = ['user.name=Test', 'user.email=test@example.com', 'commit.gpgsign=false'];
  return execFileSync('git', [...settings.flatMap((setting) => ['-c', setting]), ...args], {
    cwd,
    encoding: 'utf8',
    stdio: 'pipe',
  });
}

const read = (...path: string[]): string => readFileSync(join(...path), 'utf8');
const manifest = (source: string): string => JSON.stringify({ devDependencies: { splitbrain: source } });

describe('splitbrain init', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  function repository(files: Record<string, string> = {}): string {
    const top = mkdtempSync(join(scratch.path, 'project-'));
    git(top, 'init');
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(top, path)), { recursive: true });
      writeFileSync(join(top, path), text);
    }
    return top;
  }

  function generated(ci: string, file: string) {
    const top = repository();
    init(top, ci);
    return parse(read(top, file));
  }

  it('should work in an empty folder without a terminal, and tell the next steps', async () => {
    const cwd = mkdtempSync(join(scratch.path, 'empty-'));
    const { code, stdout, stderr } = await splitbrain(['init'], { cwd });
    assert.equal(code, 0, stderr);
    assert.deepEqual(readdirSync(cwd).sort(), ['.gitignore', 'splitbrain.config.ts', 'splitbrain.target.ts']);
    assert.match(stdout, /git init.*npm init.*npm install.*--no-install splitbrain suite.*init --ci/s);
  });

  for (const ci of ['github', 'gitlab', 'kubernetes']) {
    it(`should keep and name every file of ${ci} that exists, and never let npx install`, () => {
      const top = repository();
      const paths = [...init(top, ci).matchAll(/^wrote (.*)/gm)].map(([, path]) => path);
      assert.doesNotMatch(init(top, ci), /^(wrote|added|kept .*:)/m);
      const all = paths.map((path) => read(top, path)).join('');
      assert.deepEqual([...new Set(all.match(/npx \S+/g))], ['npx --no-install']);
      const edited = paths.filter((path) => path !== '.gitignore');
      for (const path of edited) writeFileSync(join(top, path), 'mine');
      const printed = init(top, ci);
      for (const path of edited) {
        assert.equal(read(top, path), 'mine');
        assert.ok(printed.includes(`kept ${path}: `), printed);
      }
    });
  }

  it("should take the first parent of a pull request's merge commit as the base, and fetch it", () => {
    const top = repository();
    init(top, 'github');
    const { shard } = parse(read(top, '.github/workflows/splitbrain.yml')).jobs;
    const { gate } = parse(read(ROOT, '.github/workflows/gate.yml')).jobs;
    for (const { env, steps } of [shard, gate]) {
      assert.match(env.BASE, /'pull_request' && 'HEAD\^1' \|\| github\.event\.merge_group\.base_sha/);
      assert.equal(steps[0].with['fetch-depth'], 2);
    }
  });

  it('should not bring back the example for a project with its own configuration', () => {
    const top = repository({ 'splitbrain.config.ts': 'profiles: { night: {} }' });
    assert.match(init(top, 'github'), /^kept splitbrain\.config\.ts\nwrote \.github/);
    assert.equal(existsSync(join(top, 'splitbrain.target.ts')), false);
  });

  it('should tell how a GitLab pipeline that exists includes the gate', () => {
    const top = repository({ '.gitlab-ci.yml': 'build: { script: make }\n' });
    assert.match(init(top, 'gitlab'), /kept \.gitlab-ci\.yml: .*"- local: \.gitlab\/splitbrain\.yml"/);
    writeFileSync(join(top, '.gitlab-ci.yml'), 'include: [{ local: .gitlab/splitbrain.yml }]\n');
    assert.match(init(top, 'gitlab'), /kept \.gitlab-ci\.yml\n/);
  });

  it('should keep the store out of git, and the lines that .gitignore had', () => {
    const top = repository({ '.gitignore': 'node_modules\ndist', 'store/index.html': '' });
    assert.match(git(top, 'status', '--short'), /store/);
    init(top);
    assert.equal(read(top, '.gitignore'), 'node_modules\ndist\n/store/\n');
    assert.doesNotMatch(git(top, 'status', '--short'), /store/);
  });

  it('should not hide sources in store/ from git', () => {
    const top = repository({ 'store/cart.ts': '' });
    git(top, 'add', '.');
    assert.match(init(top), /git tracks files in store\/.*--out/);
    assert.doesNotMatch(read(top, '.gitignore'), /store/);
  });

  it('should tell how the archive gets into the repository, until it is there', () => {
    writeFileSync(join(scratch.path, ARCHIVE), '');
    const top = repository({ 'package.json': manifest(`file:../${ARCHIVE}`), [`vendor/${ARCHIVE}`]: '' });
    assert.match(init(top, 'github'), /CI will not have.*cp \.\.\/split.*install --save-dev \.\/vendor\//s);
    writeFileSync(join(top, 'package.json'), manifest('file:../checkout'));
    assert.match(init(top, 'github'), /CI will not have.*cp <checkout of splitbrain>/s);
    writeFileSync(join(top, 'package.json'), manifest(`file:vendor/${ARCHIVE}`));
    assert.match(init(top, 'github'), /install it:\s+git add --force vendor\//);
    git(top, 'add', 'vendor');
    assert.doesNotMatch(init(top, 'github'), /archive/);
  });

  it('should put the pipeline of a subdirectory at the top of the repository', () => {
    const top = repository({ 'services/my api/package.json': '{}' });
    for (const ci of ['github', 'gitlab']) init(join(top, 'services/my api'), ci);
    const { defaults, jobs } = parse(read(top, '.github/workflows/splitbrain-services-my-api.yml'));
    assert.equal(defaults.run['working-directory'], 'services/my api');
    assert.equal(jobs.shard.steps.at(-1).with.path.split('\n')[0], 'services/my api/store');
    const [{ local }] = parse(read(top, '.gitlab-ci.yml')).include;
    const { reports } = parse(read(top, local))['splitbrain-services-my-api'].artifacts;
    assert.equal(reports.junit, 'services/my api/store/merged/junit.xml');
  });

  it('should refuse what cannot work, before it writes a file', () => {
    const top = repository({
      'package.json': '{ "workspaces": ["workspace"] }',
      'package-lock.json': '{}',
      'a$b/package.json': '{}',
      'broken/package.json': '{',
      'workspace/package.json': manifest(`file:${ARCHIVE}`),
    });
    for (const [directory, ci, message] of [
      ['a$b', 'github', /'a\$b', because its path contains "\$"; rename/],
      ['broken', undefined, /package\.json cannot be read/],
      ['workspace', 'kubernetes', /needs \.\.\/package-lock\.json; run init in \.\./],
    ] as const) {
      assert.throws(() => init(join(top, directory), ci), { name: 'UsageError', message });
      assert.deepEqual(readdirSync(join(top, directory)), ['package.json']);
    }
    assert.match(init(join(top, 'workspace'), 'github'), /git add .* \.\.\/package-lock\.json/);
  });

  for (const [files, add, install] of [
    [{ 'package-lock.json': '' }, 'npm install --save-dev ./', 'npm ci'],
    [{ 'pnpm-lock.yaml': "lockfileVersion: '6.0'" }, 'pnpm add --save-dev', 'pnpm@8 && pnpm install'],
    [
      { 'package.json': '\uFEFF{ "packageManager": "pnpm@9.1.0" }' },
      'pnpm add',
      'corepack enable && pnpm install',
    ],
    [{ 'pnpm-workspace.yaml': 'packages: [a]' }, '--workspace-root', 'pnpm@10 && pnpm install'],
    [{ 'yarn.lock': '', 'package-lock.json': '' }, 'yarn add --dev', 'yarn install --frozen-lockfile'],
    [{ 'package.json': '{ "packageManager": "pnpm@12.0.0" }' }, "'--allow-build=!ssh2'", 'pnpm install'],
    [{ 'yarn.lock': '__metadata:' }, 'nodeLinker node-modules', 'yarn install --immutable'],
  ] as const) {
    it(`should install with "${install}" in every pipeline`, () => {
      const top = repository({ 'package.json': '{}', ...files });
      for (const ci of ['github', 'gitlab', 'kubernetes']) assert.ok(init(top, ci).includes(add));
      for (const file of [
        '.github/workflows/splitbrain.yml',
        '.gitlab/splitbrain.yml',
        'splitbrain.Dockerfile',
      ])
        for (const command of install.split(' && ')) assert.ok(read(top, file).includes(command), file);
      assert.match(read(top, '.github/workflows/splitbrain.yml'), /package-manager-cache: false/);
    });
  }

  it('should provide the databases before the suite, and build only a project whose server is tested', () => {
    const scripts = { start: 'node dist', build: 'tsc' };
    for (const isTested of [true, false]) {
      const target = isTested ? { 'app.target.mts': '' } : {};
      const top = repository({ 'package.json': JSON.stringify({ scripts }), ...target });
      for (const [ci, file, next] of [
        ['github', '.github/workflows/splitbrain.yml', 'splitbrain suite'],
        ['gitlab', '.gitlab/splitbrain.yml', 'splitbrain suite'],
        ['kubernetes', 'splitbrain.Dockerfile', 'USER 1000'],
      ]) {
        init(top, ci);
        const steps = read(top, file).match(new RegExp(`npm run build|doctor --install.*|${next}`, 'g'));
        const doctor = ci === 'kubernetes' ? 'doctor --install \\' : 'doctor --install --docker';
        assert.deepEqual(steps, [...(isTested ? ['npm run build'] : []), doctor, next]);
      }
    }
  });

  it("should use a workspace's package manager only for its members", () => {
    const top = repository({
      'pnpm-workspace.yaml': "packages: ['./apps/*', '!apps/old']",
      'apps/new/package.json': '{}',
      'apps/old/package.json': '{}',
    });
    assert.match(init(join(top, 'apps/new'), 'github'), /pnpm add.*git add \. .*\.\.\/pnpm-lock/s);
    assert.doesNotMatch(init(join(top, 'apps/old'), 'github'), /pnpm/);
  });

  it('should name a file that it cannot write', () => {
    const message = /cannot write \.github\/workflows\/splitbrain\.yml/;
    assert.throws(() => init(repository({ '.github': '' }), 'github'), { name: 'UsageError', message });
  });

  describe('for GitHub', () => {
    const workflows = {
      generated: () => generated('github', '.github/workflows/splitbrain.yml'),
      own: () => parse(read(ROOT, '.github/workflows/gate.yml')),
    };

    for (const [name, load] of Object.entries(workflows)) {
      it(`should gate every merge with the ${name} workflow, with few rights and no expression in a script`, () => {
        const { on, permissions, jobs } = load();
        assert.deepEqual([on.pull_request, on.merge_group, on.schedule.length], [null, null, 1]);
        assert.deepEqual(permissions, { contents: 'read' });
        for (const job of Object.values(jobs)) {
          assert.ok('timeout-minutes' in job);
          for (const { run = '' } of job.steps) assert.doesNotMatch(run, /\$\{\{/);
        }
      });
    }

    it('should cancel only the runs of a pull request, and never skip the verdict', () => {
      const { concurrency, jobs } = workflows.generated();
      assert.deepEqual(concurrency, {
        group: "splitbrain-${{ github.event_name == 'pull_request' && github.ref || github.run_id }}",
        'cancel-in-progress': true,
      });
      const merge = jobs.gate.steps.find(({ run }) => run?.includes('splitbrain merge'));
      assert.deepEqual([jobs.gate.if, merge.if], ['always()', 'always()']);
    });

    it('should always decide, on all attempts of all shards', () => {
      const { shard, gate } = workflows.generated().jobs;
      const using = (job, action: string) => job.steps.find(({ uses }) => uses?.includes(action));
      assert.deepEqual([gate.if, gate.needs, shard.strategy['fail-fast']], ['always()', 'shard', false]);
      assert.doesNotMatch(JSON.stringify(gate), /continue-on-error|merge-multiple|\|\|/);
      assert.match(JSON.stringify(gate), /splitbrain merge store\/shards --commit/);
      assert.equal(using(shard, 'upload').if, 'always()');
      assert.match(using(shard, 'upload').with.name, /^shard-.*matrix\.shard.*github\.run_attempt/);
      assert.deepEqual(using(gate, 'download').with, { pattern: 'shard-*', path: 'store/shards' });
      assert.doesNotMatch(using(gate, 'upload').with.name, /^shard-/);
    });
  });

  it("should upload a run without its nodes' data", () => {
    const { steps } = generated('github', '.github/workflows/splitbrain.yml').jobs.shard;
    const ofGithub = steps.at(-1).with.path.match(/(?<=^!).*/m)[0];
    const [ofGitlab] = generated('gitlab', '.gitlab/splitbrain.yml')['splitbrain-shard'].artifacts.exclude;
    const files = ['report.html', 'nodes/n1/node.log', 'nodes/n1/data/wal', 'shrunk/nodes/n1/data/base/1'];
    for (const pattern of [ofGithub, ofGitlab])
      assert.deepEqual(
        files.filter((file) => !matchesGlob(`store/shards/1/etcd/run-1/${file}`, pattern)),
        ['report.html', 'nodes/n1/node.log'],
      );
  });

  it("should not give GitLab's jobs the database services of the project's other jobs", () => {
    assert.deepEqual(generated('gitlab', '.gitlab/splitbrain.yml')['.splitbrain'].services, []);
  });

  it('should always decide on GitLab, and report only the verdict of all shards', () => {
    const { 'splitbrain-shard': shard, splitbrain: gate } = generated('gitlab', '.gitlab/splitbrain.yml');
    assert.deepEqual([gate.when, gate.artifacts.when, gate.allow_failure], ['always', 'always', undefined]);
    assert.deepEqual([shard.artifacts.when, shard.artifacts.reports], ['always', undefined]);
    assert.deepEqual(shard.artifacts.paths, ['store/shards/$CI_NODE_INDEX']);
    const [, journals] = shard.cache;
    assert.equal(journals.when, 'always');
    assert.match(journals.key, /\$CI_PIPELINE_ID.*\$CI_NODE_INDEX/);
  });

  it('should let GitLab cancel the pipelines of merge requests, but no merge train and no other pipeline', () => {
    const { interruptible, rules } = generated('gitlab', '.gitlab/splitbrain.yml')['.splitbrain'];
    assert.deepEqual(
      rules.map((rule) => [/"(\w+)"/.exec(rule.if)?.[1], rule.interruptible ?? interruptible]),
      [
        ['merge_train', false],
        ['merge_request_event', true],
        ['schedule', false],
        [undefined, false],
      ],
    );
  });

  it('should cache the directory into which the package manager downloads, by the files of the workspace', () => {
    const top = repository({ 'pnpm-workspace.yaml': 'packages: [api]', 'api/package.json': '{}' });
    for (const ci of ['github', 'gitlab']) init(join(top, 'api'), ci);
    for (const { steps } of Object.values(parse(read(top, '.github/workflows/splitbrain-api.yml')).jobs)) {
      const at = steps.findIndex(({ uses }) => uses?.startsWith('actions/cache@'));
      assert.deepEqual(steps[at + 1].env, { PNPM_HOME: steps[at].with.path });
      assert.match(steps[at].with.key, /hashFiles\('pnpm-lock\.yaml', 'api\/package\.json'\)/);
    }
    const jobs = parse(read(top, '.gitlab/splitbrain-api.yml'));
    const { variables, cache } = jobs['.splitbrain-api'];
    assert.deepEqual(variables, { PNPM_HOME: `$CI_PROJECT_DIR/${cache.paths[0]}` });
    assert.deepEqual(cache.key.files, ['pnpm-lock.yaml', 'api/package.json']);
    assert.deepEqual(jobs['splitbrain-api-shard'].cache[0], cache);
  });

  it('should install by the lock file if the repository has one, and also without it', () => {
    const { steps } = generated('github', '.github/workflows/splitbrain.yml').jobs.shard;
    const script = `npm() { echo "$1"; }\n${steps.find(({ env }) => env?.npm_config_cache).run}`;
    const install = (files) =>
      execFileSync('sh', ['-c', script], { cwd: repository(files), encoding: 'utf8' });
    assert.deepEqual([install({ 'package-lock.json': '{}' }), install({})], ['ci\n', 'install\n']);
  });

  describe('for Kubernetes', () => {
    /** Runs the script with a docker and an npx that print their arguments, and then exit with these codes. */
    function gate(top: string, codes = { docker: 0, npx: 0 }) {
      const bin = mkdtempSync(join(scratch.path, 'bin-'));
      for (const [name, code] of Object.entries(codes))
        writeFileSync(join(bin, name), `#!/bin/sh\necho ${name} "$@"\nexit ${code}\n`, { mode: 0o755 });
      const env = { PATH: `${bin}${delimiter}${process.env.PATH}` };
      const args = [join(top, 'splitbrain-kubernetes.sh'), 'test/gates', 'gate', '--profile', 'night'];
      return spawnSync('sh', args, { env, encoding: 'utf8' });
    }

    it("should give the pods' user a name, without which PostgreSQL does not start", () => {
      const top = repository();
      init(top, 'kubernetes');
      const job = jobManifest({ name: 'gate', image: 'gate', shards: 1, suite: [], deadlineMs: 1 });
      const { runAsUser } = job.spec.template.spec.securityContext;
      assert.match(read(top, 'splitbrain.Dockerfile'), new RegExp(`:x:${runAsUser}:.* >> /etc/passwd`));
    });

    it('should test an image of the commit, and exit as the suite does', () => {
      const top = repository();
      init(top, 'kubernetes');
      assert.match(gate(top).stderr, /Commit your changes/);
      git(top, 'add', '.');
      git(top, 'commit', '--message', 'Add the gate');
      const commit = git(top, 'rev-parse', 'HEAD').trim();
      const { status, stdout } = gate(top, { docker: 0, npx: 1 });
      const [build, push, suite] = stdout.split('\n');
      assert.equal(status, 1);
      assert.ok(build.includes(`--tag gate:${commit} --build-arg SPLITBRAIN_COMMIT=${commit}`), build);
      assert.equal(push, `docker push gate:${commit}`);
      assert.ok(
        suite.endsWith(`--kubernetes test/gates --image gate:${commit} --shards 4 --profile night`),
        suite,
      );
      assert.equal(gate(top).status, 0);
      assert.equal(gate(top, { docker: 1, npx: 0 }).status, 255);
      writeFileSync(join(top, 'splitbrain.target.ts'), 'edited');
      assert.equal(gate(top).status, 254);
    });
  });
});
