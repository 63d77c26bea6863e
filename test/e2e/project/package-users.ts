/** Existing projects that add splitbrain from its archive. package.test.ts packs it, and defines these tests. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { parse } from 'yaml';
import type { CliResult } from '../../support/e2e/cli.ts';
import { DEADLINE_MS } from '../../support/until.ts';

type Run = (cwd: string, command: readonly string[], env: Record<string, string>) => Promise<CliResult>;

const OPTIONS = "runtime: 'sim', seed: 1, timeLimit: '4s', rate: 50, shrink: false";
const ONE_RUN = `${OPTIONS}, runs: 1, search: false, jobs: 1`;
const TESTS = `
import { verify } from 'splitbrain/mocha';
import { verifyTarget } from 'splitbrain/suite';
verify('./splitbrain.target.ts', { ${ONE_RUN} });
test('broken', async () => {
  await verifyTarget('./splitbrain.target.ts', { ${ONE_RUN}, variant: 'stale-reads' });
}, ${DEADLINE_MS});
`;

/** The project's own code, which the example of init is made to use. Only the decorator syncs. */
const JOURNAL = `
interface Disk { sync(name: string): Promise<void> }
enum Files { Count = 'count' }
function synced(_class: object, _name: string, method: PropertyDescriptor): void {
  method.value = function (this: Journal) { return this.disk.sync(Files.Count); };
}
export class Journal {
  constructor(readonly disk: Disk) {}
  @synced async commit(): Promise<void> {}
}
`;
const COMPILER = { target: 'es2022', strict: true, skipLibCheck: true, experimentalDecorators: true };

const PROJECTS = [
  {
    name: 'a CommonJS project with decorators and Jest',
    directory: '.',
    journal: { file: 'src/journal.ts', specifier: './src/journal' },
    files: {
      'package.json': {
        jest: { preset: 'ts-jest' },
        devDependencies: {
          jest: '30.5.2',
          'ts-jest': '29.4.15',
          '@types/jest': '30.0.0',
          typescript: '5.9.3',
        },
      },
      'tsconfig.json': { compilerOptions: { ...COMPILER, module: 'commonjs', types: ['jest', 'node'] } },
    },
    prepare: 'true',
    test: 'npx --no-install tsc --noEmit && npx --no-install jest',
  },
  {
    name: 'a pnpm workspace with paths and Vitest',
    directory: 'packages/app',
    journal: { file: 'packages/storage/journal.ts', specifier: '@app/storage' },
    files: {
      'package.json': { private: true },
      'pnpm-workspace.yaml': 'packages: [packages/*]\n',
      'tsconfig.json': { compilerOptions: { ...COMPILER, paths: { '@app/*': ['./packages/app/src/*'] } } },
      'packages/storage/package.json': { name: '@shop/storage', type: 'module', exports: './journal.ts' },
      'packages/app/src/storage.ts': "export * from '@shop/storage';",
      'packages/app/package.json': {
        type: 'module',
        devDependencies: { '@shop/storage': 'workspace:*', vitest: '5.1.2' },
      },
    },
    prepare: 'npm install --global pnpm@10',
    test: 'pnpm exec vitest run --globals --pool vmThreads',
  },
];

function edit(file: string, change: (text: string) => string): void {
  writeFileSync(file, change(readFileSync(file, 'utf8')));
}

/** The archive must be in `scratch` before the tests run. `path` has the folders of programs other than Node.js. */
export function describeExistingProjects(scratch: string, path: readonly string[], run: Run): void {
  const env = {
    PATH: [dirname(process.execPath), join(scratch, 'global/bin'), ...path].join(delimiter),
    npm_config_prefix: join(scratch, 'global'),
    npm_config_prefer_offline: 'true',
    npm_config_audit: 'false',
    XDG_DATA_HOME: join(scratch, 'data'),
    GIT_EDITOR: 'echo Change >',
    NO_COLOR: '1',
  };

  async function shell(cwd: string, script: string, expected = 0): Promise<string> {
    const { code, stdout, stderr } = await run(cwd, ['sh', '-ec', script], env);
    assert.equal(code, expected, `${script}\n${stdout}${stderr}`);
    return stdout + stderr;
  }

  /** Installs a fresh clone as the GitHub workflow does. The function runs one shard, and returns its JUnit report. */
  async function prepareWorkflow(top: string): Promise<(base: string, expected: number) => Promise<string>> {
    const clone = mkdtempSync(join(scratch, 'clone-'));
    await shell(top, `git clone . ${clone}`);
    const folder = join(clone, '.github/workflows');
    const { defaults, jobs } = parse(readFileSync(join(folder, readdirSync(folder)[0]), 'utf8'));
    const [install, provide, suite] = jobs.shard.steps.filter((step) => 'run' in step && !('if' in step));
    await shell(join(clone, install['working-directory']), install.run);
    const cwd = join(clone, defaults.run['working-directory']);
    await shell(cwd, provide.run);
    return async (base, expected) => {
      // The commits of these tests change no dependency, so the clone can keep its packages.
      await shell(cwd, 'rm -rf store; git pull --ff-only');
      await shell(cwd, `SHARD=1/1; BASE=${base}; PROFILE=; ${suite.run}`, expected);
      return readFileSync(join(cwd, 'store/junit.xml'), 'utf8');
    };
  }

  for (const { name, directory, journal, files, prepare, test } of PROJECTS)
    describe(`in ${name} @full`, () => {
      const top = mkdtempSync(join(scratch, 'existing-'));
      const project = join(top, directory);

      before(async () => {
        const all = { ...files, '.gitignore': 'node_modules\n*.tgz\n', [journal.file]: JOURNAL };
        for (const [file, content] of Object.entries(all)) {
          mkdirSync(dirname(join(top, file)), { recursive: true });
          writeFileSync(join(top, file), typeof content === 'string' ? content : JSON.stringify(content));
        }
        await shell(top, `git init; git add .; git commit; ${prepare}`);
        const command = join(scratch, 'from-archive/node_modules/.bin/splitbrain');
        const printed = await shell(project, `${command} init --ci github`);
        writeFileSync(join(project, 'counter.test.ts'), TESTS);
        // init has not seen this file, and its commands must commit it nevertheless.
        writeFileSync(join(project, 'later.ts'), `export * from '${journal.specifier}';`);
        edit(join(project, 'splitbrain.target.ts'), (text) =>
          `import { Journal } from './later';\n${text}`.replace(
            "disk.sync('count')",
            'new Journal(disk).commit()',
          ),
        );
        const entry = `target: './splitbrain.target.ts', ${OPTIONS}, runs: 1, nemesis: 'kill:all', interval: '1s'`;
        edit(join(project, 'splitbrain.config.ts'), (text) =>
          text.replace(/tests: .*\]/s, `tests: [{ ${entry} }]`),
        );
        // The suite runs in the clones.
        const steps = printed.match(/^ {7}(?!.*splitbrain suite).*/gm).join('\n');
        await shell(project, steps.replace('<checkout of splitbrain>', scratch));
      });

      it('should pass a target in the test runner, and fail its broken variant with a report', async () => {
        const output = await shell(project, test, 1);
        assert.match(output, /Tests:? +1 failed\W+1 passed/);
        assert.match(output, /stale-reads.*report\.html/s);
      });

      it('should have a green gate in a fresh clone, and a red one after a commit with a bug', async () => {
        const runSuite = await prepareWorkflow(top);
        assert.match(await runSuite('', 0), /<testcase /);
        edit(join(top, journal.file), (text) => text.replace('@synced', ''));
        await shell(top, 'git commit --all');
        const report = await runSuite('HEAD^1', 1);
        assert.match(report, /<failure[^>]*linearizable/);
        assert.match(report, /\bNew\b/);
      });
    });
}
