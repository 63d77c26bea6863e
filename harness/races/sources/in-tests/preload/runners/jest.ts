/** Jest's `testRunner`: jest-circus, with a `handleTestEvent` on whichever environment the tests have. */
import { createRequire } from 'node:module';
import { tests } from '../../../../../external/project/foreign.ts';
import { watchJestModules } from '../packages.ts';
import { type Named, type Runner, isWanted, listTitles } from './runner.ts';

interface JestEvent {
  readonly name: string;
  readonly test: Named & { timeout?: number };
  readonly hook: { timeout?: number };
}

interface JestEnvironment {
  readonly global: typeof globalThis;
  handleTestEvent?: (event: JestEvent, state: { readonly testTimeout: number }) => unknown;
}

type JestRunner = (...args: [unknown, unknown, JestEnvironment, object, string]) => Promise<unknown>;

export function createJestRunner(runner: Runner, circus: string): JestRunner {
  const load = createRequire(circus);
  const loaded = load(circus) as JestRunner & { default?: JestRunner };
  return async (...args) => {
    const [, , environment, runtime, file] = args;
    if (!isWanted(runner, file)) {
      const results = load('@jest/test-result') as { createEmptyTestResult(): object };
      const skipped = { title: '', ancestorTitles: [], failureMessages: [], status: 'pending' };
      return { ...results.createEmptyTestResult(), numPendingTests: 1, testResults: [skipped] };
    }
    tests.global = environment.global;
    watchJestModules(runtime);
    const handleEvent = environment.handleTestEvent?.bind(environment);
    environment.handleTestEvent = async (event, state) => {
      const { name, test, hook } = event;
      const raiseTimeout = (timed: JestEvent['hook']): void => {
        timed.timeout = Math.max(timed.timeout ?? state.testTimeout, runner.timeoutMsMin);
      };
      if (name === 'hook_start') raiseTimeout(hook);
      if (name === 'test_start') raiseTimeout(test);
      const hasFailed = name === 'test_fn_failure';
      if (hasFailed || name === 'test_fn_success')
        await runner.endTest(listTitles(test).join(' > '), hasFailed);
      await handleEvent?.(event, state);
    };
    await runner.enterFile(file);
    return (loaded.default ?? loaded)(...args);
  };
}
