/** lab, the runner of hapi, has no hook before the user's `afterEach`. So the function of each test is wrapped. */
import { wrapMethod } from '../../../../../external/origins/wrap-method.ts';
import { patchPackage } from '../packages.ts';
import type { Runner } from './runner.ts';

interface LabTest {
  readonly title: string;
  fn?: (...args: unknown[]) => unknown;
  options: object;
}

interface Experiment {
  readonly experiments: readonly Experiment[];
  readonly tests: readonly LabTest[];
}

export function patchLab(runner: Runner): void {
  patchPackage('./runner', (exports) => {
    if (!('report' in exports && 'execute' in exports)) return;
    wrapMethod(exports, 'execute', (_, [scripts], execute) => {
      // Its tests do not know their files.
      void runner.enterFile('');
      for (const script of [scripts].flat())
        wrapTests(Reflect.get(Object(script), '_root') as Experiment, runner);
      return execute();
    });
  });
}

export function wrapTests(experiment: Experiment | undefined, runner: Runner): void {
  for (const test of experiment?.tests ?? []) {
    const { fn } = test;
    if (fn === undefined) continue;
    // The races are now a part of the test.
    test.options = { ...test.options, timeout: 0 };
    test.fn = async (...args) => {
      let hasFailed = true;
      try {
        await fn(...args);
        hasFailed = false;
      } finally {
        await runner.endTest(test.title, hasFailed);
      }
    };
  }
  for (const inner of experiment?.experiments ?? []) wrapTests(inner, runner);
}
