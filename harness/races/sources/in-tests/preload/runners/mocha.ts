/**
 * Patches Mocha's class that runs the tests, because root hooks came only with version 8, and a script that uses
 * Mocha's API has no command line. A root's `afterEach` would come after the user's, so each suite gets a first hook.
 */
import { wrapMethod } from '../../../../../external/origins/wrap-method.ts';
import { patchPackage } from '../packages.ts';
import { type Runner, isWanted, raiseTimeout } from './runner.ts';

const HOOK_NAMES = ['beforeAll', 'beforeEach', 'afterEach', 'afterAll'] as const;
type HookName = (typeof HOOK_NAMES)[number];

interface MochaNode {
  readonly title: string;
  readonly file: string;
  readonly parent?: MochaSuite;
}

interface MochaTest extends MochaNode {
  readonly state?: string;
  timeout(ms?: number): number;
}

type MochaHook = (this: { readonly currentTest: MochaTest }) => unknown;

interface MochaSuite
  extends MochaNode, Record<HookName, (hook: MochaHook) => unknown>, Record<`_${HookName}`, MochaTest[]> {
  suites: MochaSuite[];
  tests: MochaTest[];
}

export function patchMocha(runner: Runner): void {
  const patch = (exports: object): void => {
    const { prototype } = Object(Reflect.get(exports, 'Runner') ?? exports) as {
      prototype?: { suite: MochaSuite };
    };
    if (prototype === undefined || !('runSuite' in prototype && 'hookUp' in prototype)) return;
    wrapMethod(prototype, 'run', ({ suite }, _, run) => {
      prepend(suite, 'beforeAll', () => addHooks(suite, runner));
      return run();
    });
  };
  for (const name of ['./runner', './runner.js']) patchPackage(name, patch);
}

function prepend(suite: MochaSuite, name: HookName, hook: MochaHook): void {
  suite[name](hook);
  const hooks = suite[`_${name}`];
  hooks.unshift(...hooks.splice(-1));
  hooks.at(0)?.timeout(0);
}

const listTitles = ({ title, parent }: MochaNode): string[] => (parent ? [...listTitles(parent), title] : []);

/** With `--delay`, the tests exist only when the root's first hook runs. */
function addHooks(root: MochaSuite, runner: Runner): void {
  function visit(suite: MochaSuite): void {
    const hooks = HOOK_NAMES.flatMap((name) => suite[`_${name}`]);
    for (const timed of [...suite.tests, ...hooks]) timed.timeout(raiseTimeout(runner, timed.timeout()));
    prepend(suite, 'afterEach', async function () {
      const test = this.currentTest;
      if (test.parent === suite) await runner.endTest(listTitles(test).join(' > '), test.state === 'failed');
    });
    for (const inner of suite.suites) visit(inner);
  }
  root.suites = root.suites.filter(({ file }) => isWanted(runner, file));
  root.tests = root.tests.filter(({ file }) => isWanted(runner, file));
  // A wait would let what the files have begun overtake their own `before`. The calls keep their order anyway.
  for (const suite of root.suites) prepend(suite, 'beforeAll', () => void runner.enterFile(suite.file));
  prepend(root, 'beforeEach', function () {
    void runner.enterFile(this.currentTest.file);
  });
  visit(root);
}
