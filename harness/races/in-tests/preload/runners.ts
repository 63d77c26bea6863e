/**
 * Hooks into the test runners, between the end of a test and its `afterEach`. The test has made its assertions by then
 * and its timeout has stopped, but its application, its mocks and its data are still there. Files run one at a time,
 * because an undo takes back what anybody has written.
 *
 * Jest, Vitest and Mocha get documented options, added to their command lines. node:test has none, and is patched.
 */
import { AsyncResource } from 'node:async_hooks';
import { realpathSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { isMainThread } from 'node:worker_threads';
import { attempt } from '../../../base/attempt.ts';
import { type HarnessCalls, type Settings, addEvent, listEvents } from '../protocol.ts';
import { wrapMethod } from '../../../external/origins/wrap-method.ts';
import { tests } from './databases.ts';

/** The modules that the runners load find this script by it. */
const KEY = 'splitbrain.runners';
const HOOKS = `process[Symbol.for('${KEY}')]`;
/** Set for the children of the runner whose turn it is. */
const HAS_TURN = 'SPLITBRAIN_HAS_TURN';
const POLL_MS = 20;
const LIFTED_MS = 2 ** 30;

type Runner = Settings & Pick<HarnessCalls, 'enterFile' | 'endTest'>;

export function hookRunners(settings: Settings, calls: Pick<HarnessCalls, 'enterFile' | 'endTest'>): void {
  const runner = { ...settings, ...calls };
  Reflect.set(process, Symbol.for(KEY), {
    jest: createJestRunner.bind(undefined, runner),
    mocha: createMochaHooks.bind(undefined, runner),
    vitestReporter: createVitestReporter.bind(undefined, runner),
    vitestRunner: createVitestRunner.bind(undefined, runner),
  });
  if (!isMainThread) return;
  const main = attempt(() => realpathSync(process.argv[1])) ?? '';
  patchNodeTest(runner, main);
  if (HAS_TURN in process.env) return;
  if ('NODE_TEST_CONTEXT' in process.env) {
    if (!isWanted(runner, main)) process.exit(0);
    awaitTurn(runner);
    void runner.enterFile(main);
  } else if (addOptions(runner, main)) awaitTurn(runner);
}

const isWanted = ({ files }: Runner, file: string): boolean => files?.includes(file) !== false;

/** Blocks, so that not even the first line of a test file runs beside a race. */
function awaitTurn({ directory }: Runner): void {
  addEvent(directory, 'runner', process.pid);
  const all = listEvents(directory, 'runner');
  for (const pid of all.slice(0, all.indexOf(process.pid)))
    while (attempt(() => process.kill(pid, 0)))
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS);
  process.env[HAS_TURN] = '1';
}

function writeModule({ directory }: Runner, name: string, text: string): string {
  const file = join(directory, `${process.pid}-${name}`);
  writeFileSync(file, text);
  return file;
}

/** Returns whether this process is a runner that has such options. */
function addOptions(runner: Runner, main: string): boolean {
  if (/\/jest(?:-cli)?\/bin\/jest\.js$/.test(main)) {
    // pnpm lets each package see only its own dependencies.
    const config = attempt(() =>
      ['jest-cli', 'jest-config'].reduce((from, name) => createRequire(from).resolve(name), main),
    );
    const circus = config && attempt(() => createRequire(config).resolve('jest-circus/runner'));
    if (circus === undefined) return false;
    const file = writeModule(
      runner,
      'jest.cjs',
      `module.exports = ${HOOKS}.jest(${JSON.stringify(circus)});`,
    );
    // Without workers, nothing else would end a pool that the tests leave open.
    const added = [`--testRunner=${file}`, '--runInBand', '--maxConcurrency=1', '--forceExit'];
    replaceOptions(/^(?:-w|--max-?workers|--max-?concurrency)/i, added);
  } else if (main.endsWith('/vitest/vitest.mjs')) {
    const { version } = createRequire(main)('./package.json') as { version: string };
    if (/^(?:0|1\.0)\./.test(version)) return false;
    const file = writeModule(runner, 'reporter.mjs', `export default ${HOOKS}.vitestReporter('${version}');`);
    const added = ['--reporter=default', `--reporter=${file}`, '--no-file-parallelism', '--run'];
    replaceOptions(/^--(?:no-)?file-?parallelism/i, added);
  } else if (/\/mocha\/bin\/_?mocha(?:\.js)?$/.test(main)) {
    const file = writeModule(runner, 'mocha.cjs', `exports.mochaHooks = ${HOOKS}.mocha();`);
    replaceOptions(/^(?:-p|--parallel)$/, [`--require=${file}`, '--no-parallel']);
  } else return false;
  return true;
}

function replaceOptions(old: RegExp, added: readonly string[]): void {
  const words = process.argv.splice(2);
  const isValue = (at: number): boolean =>
    /^(?:\d+%?|true|false)$/.test(words[at]) && old.test(words[at - 1]);
  const kept = words.filter((word, at) => !old.test(word) && !isValue(at) && !added.includes(word));
  const end = kept.includes('--') ? kept.indexOf('--') : kept.length;
  process.argv.push(...kept.slice(0, end), ...added, ...kept.slice(end));
}

interface Named {
  readonly name: string;
  readonly parent?: Named | null;
}

/** Without the root. */
function listTitles({ name, parent }: Named): string[] {
  return parent ? [...listTitles(parent), name] : [];
}

interface JestEvent {
  readonly name: string;
  readonly test: Named & { timeout?: number };
  readonly hook: { timeout?: number };
}

interface JestEnvironment {
  readonly global: { readonly process: NodeJS.Process };
  handleTestEvent?: (event: JestEvent, state: unknown) => unknown;
}

type JestRunner = (...args: [unknown, unknown, JestEnvironment, unknown, string]) => Promise<unknown>;

function createJestRunner(runner: Runner, circus: string): JestRunner {
  const load = createRequire(circus);
  const loaded = load(circus) as JestRunner & { default?: JestRunner };
  return async (...args) => {
    const [, , environment, , file] = args;
    if (!isWanted(runner, file)) {
      const results = load('@jest/test-result') as { createEmptyTestResult(): object };
      const skipped = { title: '', ancestorTitles: [], failureMessages: [], status: 'pending' };
      return { ...results.createEmptyTestResult(), numPendingTests: 1, testResults: [skipped] };
    }
    tests.env = environment.global.process.env;
    const own = environment.handleTestEvent?.bind(environment);
    environment.handleTestEvent = async (event, state) => {
      const { name, test, hook } = event;
      if (runner.liftsTimeouts && name === 'test_start') test.timeout = LIFTED_MS;
      if (runner.liftsTimeouts && name === 'hook_start') hook.timeout = LIFTED_MS;
      if (name === 'test_fn_success' || name === 'test_fn_failure')
        await runner.endTest(listTitles(test).join(' > '));
      await own?.(event, state);
    };
    await runner.enterFile(file);
    return (loaded.default ?? loaded)(...args);
  };
}

/** An array before version 3. */
type VitestFile = { readonly moduleId?: string; readonly 1: string };
type Sequencer = new () => { sort(files: VitestFile[]): Promise<VitestFile[]> };

interface Vitest {
  readonly config: { readonly sequence: { sequencer: Sequencer } };
  readonly projects: readonly { readonly config: { runner?: string | undefined } }[];
}

interface VitestTask {
  readonly name: string;
  readonly suite?: VitestTask;
  readonly filepath?: string;
}

type VitestRunner = new () => { onBeforeCollect?(files: string[]): unknown };

/** The command line takes no `runner`, but it takes a reporter, which gets the configuration. */
function createVitestReporter(runner: Runner, version: string): new () => object {
  const imports = /^(?:[123]|4\.0)\./.test(version)
    ? "import { VitestTestRunner as TestRunner } from 'vitest/runners'; import { getFn } from 'vitest/suite';"
    : "import { TestRunner } from 'vitest'; const getFn = TestRunner.getTestFn;";
  const file = writeModule(
    runner,
    'runner.mjs',
    `${imports} export default ${HOOKS}.vitestRunner(TestRunner, getFn);`,
  );
  const timeouts = runner.liftsTimeouts && { testTimeout: LIFTED_MS, hookTimeout: LIFTED_MS };
  return class {
    onInit({ config: { sequence }, projects }: Vitest): void {
      for (const { config } of projects)
        Object.assign(config, { runner: config.runner ?? file, maxConcurrency: 1, ...timeouts });
      sequence.sequencer = class extends sequence.sequencer {
        override sort(files: VitestFile[]): Promise<VitestFile[]> {
          return super.sort(files.filter((one) => isWanted(runner, one.moduleId ?? one[1])));
        }
      };
    }
  };
}

function createVitestRunner(
  runner: Runner,
  Base: VitestRunner,
  getFn: (test: VitestTask) => () => unknown,
): VitestRunner {
  const listNames = (task: VitestTask | undefined): string[] =>
    task === undefined || task.filepath !== undefined ? [] : [...listNames(task.suite), task.name];
  return class extends Base {
    override async onBeforeCollect(files: string[]): Promise<void> {
      await runner.enterFile(files[0]);
      await super.onBeforeCollect?.(files);
    }

    async runTask(test: VitestTask): Promise<void> {
      try {
        await getFn(test)();
      } finally {
        await runner.endTest(listNames(test).filter(Boolean).join(' > '));
      }
    }
  };
}

interface MochaTest {
  readonly file: string;
  readonly parent: MochaSuite;
  titlePath(): string[];
  timeout(ms: number): unknown;
}

type MochaHook = (this: { readonly test: MochaTest; readonly currentTest: MochaTest }) => unknown;

interface MochaSuite extends Record<'beforeAll' | 'afterEach', (hook: MochaHook) => unknown> {
  readonly file: string;
  suites: MochaSuite[];
  tests: MochaTest[];
  getHooks(name: string): MochaTest[];
}

function createMochaHooks(runner: Runner): Record<string, MochaHook> {
  function prepend(suite: MochaSuite, name: 'beforeAll' | 'afterEach', hook: MochaHook): void {
    suite[name](hook);
    const hooks = suite.getHooks(name);
    hooks.unshift(...hooks.splice(-1));
    hooks.at(0)?.timeout(0);
  }
  function visit(suite: MochaSuite): void {
    prepend(suite, 'afterEach', async function () {
      if (this.currentTest.parent === suite) await runner.endTest(this.currentTest.titlePath().join(' > '));
    });
    const hooks = ['beforeAll', 'beforeEach', 'afterEach', 'afterAll'].flatMap((name) =>
      suite.getHooks(name),
    );
    if (runner.liftsTimeouts) for (const one of [...suite.tests, ...hooks]) one.timeout(0);
    for (const inner of suite.suites) visit(inner);
  }
  return {
    beforeAll() {
      const root = this.test.parent;
      root.suites = root.suites.filter(({ file }) => isWanted(runner, file));
      root.tests = root.tests.filter(({ file }) => isWanted(runner, file));
      for (const suite of root.suites) prepend(suite, 'beforeAll', () => runner.enterFile(suite.file));
      visit(root);
    },
    async beforeEach() {
      this.test.timeout(0);
      await runner.enterFile(this.currentTest.file);
    },
  };
}

interface NodeTest extends Named {
  createHook?(name: string, hook: () => void, options: object): unknown;
}

/** Each test is an AsyncResource, which calls the test's function with its context. Its hooks get the same context. */
function patchNodeTest(runner: Runner, main: string): void {
  const running = new Map<unknown, NodeTest>();
  let isPatched = false;
  wrapMethod(AsyncResource.prototype, 'runInAsyncScope', (resource, [, ctx], run) => {
    const test = resource as unknown as NodeTest;
    if (test.createHook === undefined || test.constructor.name !== 'Test' || !test.parent) return run();
    running.set(ctx, test);
    // Without any hook, `runHook` would not be called.
    test.createHook('after', () => undefined, { hookType: 'after', parent: test });
    if (isPatched) return run();
    isPatched = true;
    void runner.enterFile(main);
    wrapMethod(Object.getPrototypeOf(test) as object, 'runHook', (_, [name, args], runHook) => {
      const { ctx: own } = Object(args) as { ctx?: unknown };
      const ended = name === 'after' || name === 'afterEach' ? running.get(own) : undefined;
      if (ended === undefined) return runHook();
      running.delete(own);
      // Of concurrent tests, the last one races the requests of all.
      const isAbove = (other: Named, { parent }: Named): boolean =>
        parent ? parent === other || isAbove(other, parent) : false;
      if (![...running.values()].every((other) => isAbove(other, ended))) return runHook();
      return runner.endTest(listTitles(ended).join(' > ')).then(runHook);
    });
    return run();
  });
}
