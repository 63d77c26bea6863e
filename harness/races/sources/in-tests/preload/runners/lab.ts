/**
 * The hook into lab, the test runner of hapi. lab has no hook between a test and its `afterEach`, so this file patches
 * `execute` in lab's internal lib/runner.js, and wraps the function of each test.
 */
import { wrapMethod } from '../../../../../base/wrap-method.ts';
import { patchOnRequire } from '../packages.ts';
import type { Harness } from './runner.ts';

interface LabTest {
  readonly title: string;
  /** Absent for a test that is only planned. */
  fn?: (...args: unknown[]) => unknown;
  options: object;
}

/** lab's name for a suite. */
interface Experiment {
  readonly experiments: readonly Experiment[];
  readonly tests: readonly LabTest[];
}

export function patchLab(harness: Harness): void {
  patchOnRequire('./runner', (exports) => {
    // Other packages, such as Mocha, have a module of the same name.
    const isLab = 'report' in exports && 'execute' in exports;
    if (!isLab) return;
    wrapMethod(exports, 'execute', (_, [scriptOrScripts], execute) => {
      // lab's tests do not know their files. An empty name tells the harness that the file is unknown.
      void harness.enterFile('');
      // A script is lab's object for one test file. Its private field `_root` holds the outermost experiment.
      for (const script of [scriptOrScripts].flat())
        wrapTests(Reflect.get(Object(script), '_root') as Experiment, harness);
      return execute();
    });
  });
}

/** Makes each test in the experiment, and in its nested experiments, report its end and wait for the races. */
export function wrapTests(experiment: Experiment | undefined, harness: Harness): void {
  for (const test of experiment?.tests ?? []) {
    const { fn } = test;
    if (fn === undefined) continue;
    // lab counts the races as part of the test's time, so its timeout is switched off.
    test.options = { ...test.options, timeout: 0 };
    test.fn = async (...args) => {
      let hasFailed = true;
      try {
        await fn(...args);
        hasFailed = false;
      } finally {
        await harness.endTest(test.title, hasFailed);
      }
    };
  }
  for (const nested of experiment?.experiments ?? []) wrapTests(nested, harness);
}
