/**
 * The hook into Mocha. It patches `run` of Mocha's class `Runner`, and gives each suite an `afterEach` that runs before
 * the user's hooks. A root hook plugin would run after the user's cleanup, and needs version 8 and a command line.
 */
import { wrapMethod } from '../../../../../base/wrap-method.ts';
import { patchOnRequire } from '../packages.ts';
import { replaceOptions } from './options.ts';
import { type Harness, raiseTimeout, shouldRunFile } from './runner.ts';

const FIRST_VERSION_WITH_WORKERS = 8;
const PARALLEL_OPTION = /^(?:-p|--parallel)$/;
const HOOK_NAMES = ['beforeAll', 'beforeEach', 'afterEach', 'afterAll'] as const;
type HookName = (typeof HOOK_NAMES)[number];

interface MochaNode {
  readonly title: string;
  readonly file: string;
  /** Absent only for the root suite. */
  readonly parent?: MochaSuite;
}

/** A test or a hook. */
interface MochaRunnable extends MochaNode {
  readonly state?: string;
  /** Sets the timeout, or without an argument returns it. 0 means no limit. */
  timeout(ms?: number): number;
}

type HookFunction = (this: { readonly currentTest: MochaRunnable }) => unknown;

/** A suite has methods such as `afterEach`, which append a hook to a private list such as `_afterEach`. */
interface MochaSuite
  extends
    MochaNode,
    Record<HookName, (hook: HookFunction) => unknown>,
    Record<`_${HookName}`, MochaRunnable[]> {
  suites: MochaSuite[];
  tests: MochaRunnable[];
}

/** Call it in the process of Mocha's command, before Mocha reads its command line. */
export function prepareMocha(version: string): void {
  if (parseInt(version) >= FIRST_VERSION_WITH_WORKERS)
    // Mocha kills its workers at the end. Without workers, only `--exit` ends the timers that the tests leave behind.
    replaceOptions(PARALLEL_OPTION, ['--no-parallel', '--exit']);
}

export function patchMocha(harness: Harness): void {
  const patch = (exports: object): void => {
    // Depending on the version, the module exports the class itself or under the name `Runner`.
    const runnerClass = Object(Reflect.get(exports, 'Runner') ?? exports) as {
      prototype?: { suite: MochaSuite };
    };
    const { prototype } = runnerClass;
    if (prototype === undefined) return;
    // Other packages have a module of the same name.
    const isMocha = 'runSuite' in prototype && 'hookUp' in prototype;
    if (!isMocha) return;
    wrapMethod(prototype, 'run', ({ suite: root }, _, run) => {
      // With `--delay`, the tests do not exist yet. They do when the root's first hook runs.
      prependHook(root, 'beforeAll', () => prepareRootSuite(root, harness));
      return run();
    });
  };
  for (const specifier of ['./runner', './runner.js']) patchOnRequire(specifier, patch);
}

/** Adds a hook without a timeout, which runs before the suite's other hooks of that name. */
function prependHook(suite: MochaSuite, name: HookName, hook: HookFunction): void {
  suite[name](hook);
  // Mocha has appended the hook, so the last entry moves to the front.
  const hooks = suite[`_${name}`];
  hooks.unshift(...hooks.splice(-1));
  hooks.at(0)?.timeout(0);
}

/** Drops the files that the harness does not want, and adds the hooks that report files and tests. */
function prepareRootSuite(root: MochaSuite, harness: Harness): void {
  root.suites = root.suites.filter(({ file }) => shouldRunFile(harness, file));
  root.tests = root.tests.filter(({ file }) => shouldRunFile(harness, file));
  // These calls are not awaited. A wait would let work that a file has started while loading overtake the file's own
  // `before` hook. The harness gets all calls in their order anyway.
  for (const suite of root.suites) prependHook(suite, 'beforeAll', () => void harness.enterFile(suite.file));
  prependHook(root, 'beforeEach', function () {
    void harness.enterFile(this.currentTest.file);
  });
  prepareSuite(root, harness);
}

/** Raises the timeouts in the suite and in its nested suites, and makes each of their tests report its end. */
function prepareSuite(suite: MochaSuite, harness: Harness): void {
  const hooks = HOOK_NAMES.flatMap((name) => suite[`_${name}`]);
  for (const runnable of [...suite.tests, ...hooks])
    runnable.timeout(raiseTimeout(harness, runnable.timeout()));
  prependHook(suite, 'afterEach', async function () {
    const test = this.currentTest;
    // The hook also runs for the tests of nested suites, which have reported their end already.
    if (test.parent === suite) await harness.endTest(listTitles(test).join(' > '), test.state === 'failed');
  });
  for (const nested of suite.suites) prepareSuite(nested, harness);
}

/** Returns the titles from the outermost suite down to the test, without the root. */
function listTitles({ title, parent }: MochaNode): string[] {
  return parent ? [...listTitles(parent), title] : [];
}
