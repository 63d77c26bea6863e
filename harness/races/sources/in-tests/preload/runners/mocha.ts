/** Mocha's root hooks. A root's `afterEach` would come after the user's, so each suite gets a first hook. */
import { type Runner, isWanted, raiseTimeout } from './runner.ts';

const HOOK_NAMES = ['beforeAll', 'beforeEach', 'afterEach', 'afterAll'];

interface MochaTest {
  readonly file: string;
  readonly parent: MochaSuite;
  readonly state?: string;
  titlePath(): string[];
  timeout(ms?: number): number;
}

type MochaHook = (this: { readonly test: MochaTest; readonly currentTest: MochaTest }) => unknown;

interface MochaSuite extends Record<'beforeAll' | 'afterEach', (hook: MochaHook) => unknown> {
  readonly file: string;
  suites: MochaSuite[];
  tests: MochaTest[];
  getHooks(name: string): MochaTest[];
}

export function createMochaHooks(runner: Runner): Record<string, MochaHook> {
  function prepend(suite: MochaSuite, name: 'beforeAll' | 'afterEach', hook: MochaHook): void {
    suite[name](hook);
    const hooks = suite.getHooks(name);
    hooks.unshift(...hooks.splice(-1));
    hooks.at(0)?.timeout(0);
  }
  function visit(suite: MochaSuite): void {
    prepend(suite, 'afterEach', async function () {
      if (this.currentTest.parent === suite)
        await runner.endTest(this.currentTest.titlePath().join(' > '), this.currentTest.state === 'failed');
    });
    const hooks = HOOK_NAMES.flatMap((name) => suite.getHooks(name));
    for (const timed of [...suite.tests, ...hooks]) timed.timeout(raiseTimeout(runner, timed.timeout()));
    for (const inner of suite.suites) visit(inner);
  }
  return {
    beforeAll() {
      const root = this.test.parent;
      root.suites = root.suites.filter(({ file }) => isWanted(runner, file));
      root.tests = root.tests.filter(({ file }) => isWanted(runner, file));
      // A wait would let what the files have begun overtake their own `before`. The calls keep their order anyway.
      for (const suite of root.suites) prepend(suite, 'beforeAll', () => void runner.enterFile(suite.file));
      visit(root);
    },
    beforeEach() {
      void runner.enterFile(this.currentTest.file);
    },
  };
}
