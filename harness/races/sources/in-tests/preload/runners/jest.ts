/**
 * Jest's `testRunner`: jest-circus, with a `handleTestEvent` on whichever environment the tests have. It is set where
 * Jest reads its configuration, so it also holds for `runCLI`, for wrappers such as react-scripts, and in workers.
 */
import { renameSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { wrapMethod } from '../../../../../external/origins/wrap-method.ts';
import { tests } from '../../../../../project/foreign.ts';
import { patchPackage, watchJestModules } from '../packages.ts';
import { HOOKS, type Named, type Runner, isWanted, listTitles, writeModule } from './runner.ts';

interface JestEvent {
  readonly name: string;
  readonly test: Named & { timeout?: number };
  readonly hook: { timeout?: number };
}

interface JestEnvironment {
  readonly global: typeof globalThis;
  handleTestEvent?: (event: JestEvent, state: { readonly testTimeout: number }) => unknown;
}

interface JestConfigs {
  readonly globalConfig: object;
  readonly configs: readonly { readonly testRunner: string }[];
}

type JestRunner = (
  ...args: [unknown, { circus: string }, JestEnvironment, object, string]
) => Promise<unknown>;

/** With one worker, Jest runs the files itself, unless they have a limit of memory. Nothing then ends an open pool. */
const SERIAL = { maxWorkers: 1, maxConcurrency: 1, forceExit: true, watch: false, watchAll: false };

export function patchJestConfig(runner: Runner, takeTurn: () => void): void {
  function addHook(read: JestConfigs): JestConfigs {
    takeTurn();
    // The path is a part of the keys in Jest's cache, so all runs share it.
    const testRunner = join(dirname(runner.directory), 'jest-runner.cjs');
    renameSync(writeModule(runner, 'jest.cjs', `module.exports = ${HOOKS}.jest();`), testRunner);
    const configs = read.configs.map((config) =>
      config.testRunner.includes('jest-circus')
        ? { ...config, testRunner, circus: config.testRunner }
        : config,
    );
    return { ...read, globalConfig: { ...read.globalConfig, ...SERIAL }, configs };
  }
  patchPackage('jest-config', (exports) =>
    wrapMethod(exports, 'readConfigs', (_, _args, read) => {
      const configs = read();
      return configs instanceof Promise ? configs.then(addHook) : configs;
    }),
  );
}

export function createJestRunner(runner: Runner): JestRunner {
  return async (...args) => {
    const [, { circus }, environment, runtime, file] = args;
    const load = createRequire(circus);
    const loaded = load(circus) as JestRunner & { default?: JestRunner };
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
