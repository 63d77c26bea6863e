/**
 * The published package, installed like users do: into an empty project, from its archive and from git. The two
 * installations take most of the time, so every test of a user's project shares them, and its runs are short.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, delimiter, dirname, join, resolve } from 'node:path';
import { type CliResult, ROOT, colourless, temporaryDirectory } from '../../support/e2e/cli.ts';
import { NODE_MIN, requireOlderNode } from '../../support/node-versions.ts';
import { requirePrograms } from '../../support/programs.ts';
import { FORGETFUL } from '../../support/e2e/forgetful.ts';
import { programsOf } from '../../support/e2e/page-commands.ts';
import { PAGES } from '../../support/targets/examples.ts';
import { argumentsOf, follow, sectionsOf } from '../../support/e2e/page-steps.ts';
import { skip } from '../../support/skip.ts';
import { describeChunks } from './package-chunks.ts';
import { describeContents } from './package-contents.ts';
import { describeExistingProjects } from './package-users.ts';

const EXPORTS = `
import { checkLinearizable, models } from 'splitbrain/checkers';
import { defineTarget, limit, op } from 'splitbrain';
import { register } from 'splitbrain/workloads';
import { mapReduceNode } from 'splitbrain/computation';
import { faults } from 'splitbrain/nemesis';
import 'splitbrain/maelstrom';
import { clusterProperty } from 'splitbrain/explore';
const f = (index) => (index < 2 ? 'write' : 'read');
const entry = (index, type, value) => ({ index, time: index, process: 0, type, f: f(index), value });
const history = (seen) => [entry(0, 'invoke', 1), entry(1, 'ok', 1), entry(2, 'invoke', null), entry(3, 'ok', seen)];
const good = await checkLinearizable(history(1), { model: models.register });
const bad = await checkLinearizable(history(2), { model: models.register });
const types = [defineTarget, limit, op, clusterProperty, mapReduceNode].map((value) => typeof value);
console.log(JSON.stringify([good.valid, bad.valid, ...types, register.name, faults.length > 0]));
`;

const OWN_MODEL = `
import { models } from 'splitbrain/checkers';
export default { ...models.register, name: 'own' };
`;

const OWN_CHECKER = `
import { linearizable, models } from 'splitbrain/checkers';
export default linearizable(models.register);
`;

const ETCD = /```ts\n(\/\/ etcd\.ts.*?)\n```/s.exec(readFileSync(join(ROOT, 'README.md'), 'utf8'))[1];

const PROGRAMS = PAGES.flatMap((page) =>
  programsOf(page).map((program, at) => ({ ...program, file: `${basename(page, '.md')}-${at + 1}.mts` })),
);

/** tutorial.test.ts takes the steps between the installation and the gate. */
const [, INSTALLING, TARGET, , MENDING, , GATING] = sectionsOf('docs/tutorial.md');

/** The same two tests for each test runner. The second one must fail. */
const GOOD = "{ runtime: 'sim', runs: 1, seed: 1, timeLimit: '4s', search: false, shrink: false, jobs: 1 }";
const BAD = GOOD.replace('{', "{ variant: 'stale-reads',");
const UNDER_MOCHA = `
import { verify } from 'splitbrain/mocha';
verify('./splitbrain.target.mts', ${GOOD});
verify('./splitbrain.target.mts', ${BAD});
`;
const UNDER_NODE = `
import { test } from 'node:test';
import { verifyTarget } from 'splitbrain/suite';
test('good', async () => void (await verifyTarget('./splitbrain.target.mts', ${GOOD})));
test('bad', async () => void (await verifyTarget('./splitbrain.target.mts', ${BAD})));
`;

/** Compiles only if the types are there, and are not `any`. */
const WRONG_TYPES = `
import { verify } from 'splitbrain/mocha';
import { defineSuite, verifyTarget } from 'splitbrain/suite';
// @ts-expect-error
defineSuite({ tests: [{ target: 'raft', expect: 'cought' }] });
// @ts-expect-error
verify('raft', { runs: true });
// @ts-expect-error
await verifyTarget('raft', { runs: true });
`;

const NPX = ['npx', '--no-install', 'splitbrain'];
/** A workload without `cas`: in a short run, every `cas` may rightly fail, which leaves no verdict. */
const SHORT = '--workload append --nemesis none --nodes 3 --time-limit 2s --rate 50'.split(' ');

/** PATH without the folders that npm adds for the scripts of this checkout. */
const PATH = (process.env.PATH ?? '').split(delimiter).filter((path) => !path.includes('node_modules'));

describe('the package', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  const run = (
    cwd: string,
    [program = '', ...args]: readonly string[],
    more: Readonly<Record<string, string>> = {},
  ): Promise<CliResult> => {
    const env = {
      ...colourless(),
      PATH: [dirname(process.execPath), ...PATH].join(delimiter),
      XDG_CACHE_HOME: join(scratch.path, 'cache'),
      GIT_CONFIG_GLOBAL: join(scratch.path, 'gitconfig'),
      // As on a machine without a compiler. The optional add-ons of ssh2 take most of the time of an installation.
      CC: 'false',
      CXX: 'false',
      ...more,
    };
    return new Promise((done) => {
      execFile(program, args, { cwd, env }, (error, stdout, stderr) => {
        done({ code: error === null ? 0 : Number(error.code), stdout, stderr });
      });
    });
  };

  const succeed = async (cwd: string, ...command: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(cwd, command);
    assert.equal(code, 0, `${command.join(' ')}: ${stdout}${stderr}`);
    return stdout;
  };

  /** Installs splitbrain into an empty folder, as the tutorial says. */
  const install = async (project: string, source: string): Promise<void> => {
    mkdirSync(project);
    const quick = { npm_config_prefer_offline: 'true', npm_config_audit: 'false', npm_config_fund: 'false' };
    await follow(INSTALLING, project, (line) =>
      run(project, ['sh', '-c', line], { ...quick, ARCHIVE: source }),
    );
    // The default of npm is the harder case.
    const file = join(project, 'package.json');
    const manifest = { ...JSON.parse(readFileSync(file, 'utf8')), type: 'commonjs' };
    writeFileSync(file, JSON.stringify(manifest));
  };

  before(() => {
    // The checkout may belong to a different user than these tests.
    writeFileSync(
      join(scratch.path, 'gitconfig'),
      '[safe]\n  directory = *\n[user]\n  name = Test\n  email = test@example.com\n',
    );
  });

  describe('from its archive', () => {
    const project = join(scratch.path, 'from-archive');
    const home = join(project, 'node_modules/splitbrain');
    const command = join(home, 'harness/cli/splitbrain.js');

    before(async () => {
      await succeed(ROOT, 'npm', 'pack', '--pack-destination', scratch.path);
      const archive = readdirSync(scratch.path).find((name) => name.endsWith('.tgz')) ?? '';
      assert.ok(
        readFileSync(join(ROOT, 'docs/tutorial.md'), 'utf8').includes(`ARCHIVE=$PWD/${archive}`),
        archive,
      );
      await install(project, join(scratch.path, archive));
      writeFileSync(join(project, 'uses.mjs'), EXPORTS);
      writeFileSync(join(project, 'etcd.mts'), ETCD);
      writeFileSync(join(project, 'under-mocha.mts'), UNDER_MOCHA);
      writeFileSync(join(project, 'under-node.mts'), UNDER_NODE);
      for (const { file, code } of PROGRAMS) writeFileSync(join(project, file), code);
      await succeed(project, process.execPath, command, 'init');
    });

    it('should test Raft', async () => {
      await succeed(project, ...NPX, 'test', 'raft', '--runtime', 'process', ...SHORT);
      assert.match(readFileSync(join(project, 'store/latest/report.html'), 'utf8'), /^<!doctype html>/i);
    });

    it('should have no sources that need a build', () => {
      assert.equal(existsSync(join(home, 'harness/cli/main.ts')), false);
      assert.equal(existsSync(join(home, 'dist/harness/cli/main.js')), true);
    });

    it("should check from its bundles, and share its modules with a user's model or checker", async () => {
      const entries = ['write', 'read'].flatMap((f) =>
        ['invoke', 'ok'].map((type) => JSON.stringify({ process: 0, type, f, value: 1 })),
      );
      writeFileSync(join(project, 'good.jsonl'), entries.join('\n'));
      writeFileSync(join(project, 'model.mjs'), OWN_MODEL);
      writeFileSync(join(project, 'checker.mjs'), OWN_CHECKER);
      const check = (line: string): Promise<CliResult> =>
        run(project, ['sh', '-c', `"$0" "$1" check ${line}`, process.execPath, command]);
      // The second check starts from the cache of the first.
      for (const line of [
        'good.jsonl --model register',
        '- --model register < good.jsonl',
        'good.jsonl --model=./model.mjs',
        'good.jsonl --checker=./checker.mjs',
      ]) {
        const { code, stdout, stderr } = await check(line);
        assert.equal(code, 0, stdout + stderr);
      }
      // The first violation renews the cache.
      writeFileSync(join(project, 'bad.jsonl'), entries.slice(2).join('\n'));
      for (const [name, code] of [
        ['bad', 1],
        ['bad', 1],
        ['good', 0],
      ])
        assert.equal((await check(`${name}.jsonl --model register`)).code, code);
      assert.equal((await check('bad.jsonl --checker ./checker.mjs')).code, 1);
      assert.equal((await check('bad.jsonl --model register --report page.html')).code, 1);
      assert.match(readFileSync(join(project, 'page.html'), 'utf8'), /not linearizable/i);
      assert.equal((await check('good.jsonl --model rgister')).code, 254);
      const bundle = readFileSync(join(home, 'dist/harness/cli/main.bundle.js'), 'utf8');
      assert.deepEqual(new Set(bundle.match(/(?<=node_modules\/)[\w@-]+/g)), new Set(['commander']));
    });

    it('should export checkers, contracts, workloads and faults', async () => {
      const stdout = await succeed(project, process.execPath, 'uses.mjs');
      assert.equal(
        stdout.trim(),
        '[true,false,"function","function","function","function","function","register",true]',
      );
    });

    for (const { file, code, printed } of PROGRAMS)
      it(`should run an example of the primitives, of 20 lines at most: ${file}`, async () => {
        assert.ok(code.trim().split('\n').length <= 20 && printed !== '');
        assert.equal(await succeed(project, process.execPath, file), printed);
      });

    it('should compile its examples, tests of users, and a program for the first release, and run that', async () => {
      writeFileSync(join(project, 'wrong-types.mts'), WRONG_TYPES);
      copyFileSync(join(ROOT, 'test/fixtures/released-program.ts'), join(project, 'released.mts'));
      const compiler = join(ROOT, 'node_modules/typescript/bin/tsc');
      const types = ['--typeRoots', join(ROOT, 'node_modules/@types'), '--types', 'node', '--skipLibCheck'];
      const strict = [
        '--strict',
        '--verbatimModuleSyntax',
        '--noEmit',
        '--module',
        'nodenext',
        '--target',
        'es2024',
      ];
      const files = readdirSync(project).filter((name) => name.endsWith('.mts'));
      await succeed(project, process.execPath, compiler, ...strict, ...types, ...files);
      await succeed(project, process.execPath, 'released.mts');
    });

    it("should test etcd by the README's thirty lines @full", async function () {
      assert.ok(ETCD.split('\n').length <= 30);
      requirePrograms(this, 'etcd');
      const options = '--runtime process --nemesis none --time-limit 2s --rate 200'.split(' ');
      assert.match(
        await succeed(project, process.execPath, command, 'test', './etcd.mts', ...options),
        /PASS/,
      );
    });

    it("should compile init's shop, and find its lost update @full", async function () {
      requirePrograms(this, 'pg_createcluster');
      const folder = join(project, 'shop');
      mkdirSync(folder);
      const steps = await succeed(folder, process.execPath, command, 'init', '--template', 'app');
      assert.match(steps, /npm install --save-dev pg @types\/pg fast-check/);
      symlinkSync(join(ROOT, 'node_modules/@types'), join(folder, 'types'));
      const compilerOptions = {
        strict: true,
        noEmit: true,
        skipLibCheck: true,
        module: 'nodenext',
        types: ['node'],
      };
      const paths = { typeRoots: ['./types'], paths: { pg: ['./types/pg/index.d.ts'] } };
      writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
      writeFileSync(
        join(folder, 'types.json'),
        JSON.stringify({ compilerOptions: { ...compilerOptions, ...paths }, include: ['*.ts'] }),
      );
      await succeed(
        folder,
        process.execPath,
        join(ROOT, 'node_modules/typescript-7/bin/tsc'),
        '-p',
        'types.json',
      );
      const test = [process.execPath, command, 'test', './shop.target.ts', '--nemesis', 'statements:delay'];
      const { code, stdout, stderr } = await run(folder, test);
      assert.equal(code, 1, stdout + stderr);
      assert.match(stdout, /"never oversold" is violated/);
    });

    it('should list and test a target with its command @full', async () => {
      assert.match(await succeed(project, process.execPath, command, 'list'), /raft/);
      // Every read returns -7, which no client writes. So the run fails whatever the timing of the kill is.
      writeFileSync(join(project, 'forgetful.mjs'), FORGETFUL.replace('values.get(key) ?? null', '-7'));
      const kill = { family: 'kill', kind: 'one', start: '1s', lastsMs: 60_000 };
      writeFileSync(join(project, 'faults.json'), JSON.stringify([kill]));
      const test = [process.execPath, command, 'test', '--runtime', 'process', '--time-limit', '2s'];
      const forgetful = [...test, './forgetful.mjs', '--schedule', 'faults.json', '--rate', '100'];
      const { code, stdout, stderr } = await run(project, forgetful);
      assert.equal(code, 1, stdout + stderr);
    });

    it("should have a red gate if init's example does not sync @full", async () => {
      const [target, config] = ['target', 'config'].map((name) => join(project, `splitbrain.${name}.mts`));
      // Shrinking would take longer than all the runs, and other tests cover it.
      const quick = readFileSync(config, 'utf8').replace('runs: 40, minRuns: 20', 'runs: 8, shrink: false');
      writeFileSync(join(project, 'quick.config.ts'), quick);
      const correct = readFileSync(target, 'utf8');
      writeFileSync(target, correct.replace(/^.*disk\.sync.*\n/m, ''));
      const gate = [...NPX, 'suite', '--seed', '1', '--jobs', '1', 'quick.config.ts'];
      const { code, stdout, stderr } = await run(project, gate).finally(() => writeFileSync(target, correct));
      assert.equal(code, 1, stdout + stderr);
      assert.match(readFileSync(join(project, 'store/junit.xml'), 'utf8'), /<failure[^>]*linearizable/);
    });

    it("should have a green gate for init's example and the tutorial's mended target @full", async () => {
      const folder = join(project, 'tutorial');
      mkdirSync(folder);
      const steps = [...TARGET, ...MENDING.filter(({ kind }) => kind === 'edit'), ...GATING];
      await follow(steps, folder, (line) => run(folder, [...NPX, ...argumentsOf(line)]));
      const cases = readFileSync(join(folder, 'store/junit.xml'), 'utf8');
      assert.equal(cases.match(/<testcase /g)?.length, 3);
      assert.doesNotMatch(cases, /<(failure|error|skipped)/);
    });

    for (const [runner, args, counts] of [
      [
        'mocha',
        [join(ROOT, 'node_modules/mocha/bin/mocha.js'), 'under-mocha.mts'],
        /1 passing.*\s+1 failing/,
      ],
      ['node:test', ['--test-reporter', 'tap', 'under-node.mts'], /# pass 1\n# fail 1/],
    ] as const) {
      it(`should pass a target under ${runner}, and fail its broken variant with a report @full`, async () => {
        const { code, stdout, stderr } = await run(project, [process.execPath, ...args]);
        assert.equal(code, 1, stdout + stderr);
        assert.match(stdout, counts);
        const [report = ''] = /[^\s'"]+report\.html/.exec(stdout) ?? [];
        assert.match(readFileSync(resolve(project, report), 'utf8'), /stale-reads/);
      });
    }

    describeContents(project, run);
    describeChunks(project, run);
    describeExistingProjects(scratch.path, PATH, run);

    describe('on an older Node', () => {
      const NEEDS = `splitbrain needs Node ${NODE_MIN} or newer, and this is `;

      async function assertRefused(...node: readonly string[]): Promise<void> {
        const refused = await run(project, [...node, command, 'doctor']);
        assert.deepEqual([refused.code, refused.stdout], [254, '']);
        assert.match(refused.stderr, new RegExp(`^${NEEDS}[\\d.]+ Install Node .*\n$`));
        const imported = await run(project, [...node, 'uses.mjs']);
        assert.equal(imported.code, 1);
        assert.ok(imported.stderr.includes(NEEDS), imported.stderr);
      }

      it('should name the version that it needs, as a command and as a library', async () => {
        const pretend = `Object.defineProperty(process.versions, 'node', { value: '${NODE_MIN - 1}.9.0' });`;
        writeFileSync(join(project, 'older.cjs'), pretend);
        await assertRefused(process.execPath, '--require', './older.cjs');
      });

      it('should have no syntax or import that fails before that @full', async function () {
        await assertRefused(requireOlderNode(this));
      });
    });
  });

  describe('from git @full', () => {
    const project = join(scratch.path, 'from-git');

    before(async function () {
      if (!existsSync(join(ROOT, '.git'))) skip(this, 'these sources are not a git repository');
      await install(project, `git+file://${ROOT}`);
    });

    it('should test Raft', async () => {
      await succeed(project, ...NPX, 'test', 'raft', '--runtime', 'sim', ...SHORT);
    });
  });
});
