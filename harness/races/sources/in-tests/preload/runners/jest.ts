/**
 * The hook into Jest. It sets `testRunner` to a wrapper around jest-circus, which adds a `handleTestEvent` to the
 * project's test environment. The setting is changed in the result of jest-config's `readConfigs`, and not on the
 * command line, so that it also applies to `runCLI`, to wrappers such as react-scripts, and in Jest's workers.
 */
import { renameSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { wrapMethod } from '../../../../../base/wrap-method.ts';
import { tests } from '../../../../../project/foreign.ts';
import { patchJestRequire, patchOnRequire } from '../packages.ts';
import {
  FACTORIES_EXPRESSION,
  type Harness,
  type TestNode,
  formatTitle,
  shouldRunFile,
  writeModule,
} from './runner.ts';

/** An event of jest-circus. Only events about a test have `test`, and only events about a hook have `hook`. */
interface CircusEvent {
  readonly name: string;
  readonly test: TestNode & { timeout?: number };
  readonly hook: { timeout?: number };
}

interface JestEnvironment {
  readonly global: typeof globalThis;
  handleTestEvent?: (event: CircusEvent, state: { readonly testTimeout: number }) => unknown;
}

/** The result of `readConfigs`, with one entry in `configs` for each of Jest's projects. */
interface JestConfigs {
  readonly globalConfig: object;
  readonly configs: readonly { readonly testRunner: string }[];
}

/** The function that a `testRunner` module exports. `circus` is this hook's own field, with the path of jest-circus. */
type JestRunner = (
  ...args: [
    globalConfig: unknown,
    projectConfig: { circus: string },
    environment: JestEnvironment,
    runtime: object,
    file: string,
  ]
) => Promise<unknown>;

/**
 * Runs one test at a time, and only once. Jest then has no worker to kill at the end, so without `forceExit` an open
 * connection pool would keep it alive.
 */
const SERIAL_CONFIG = { maxWorkers: 1, maxConcurrency: 1, forceExit: true, watch: false, watchAll: false };

/** @param takeTurn is called once this process turns out to be Jest. It blocks while another runner is at work. */
export function patchJestConfig(harness: Harness, takeTurn: () => void): void {
  function adjustConfigs(original: JestConfigs): JestConfigs {
    takeTurn();
    const testRunner = writeRunnerModule(harness);
    // A project with another runner, such as jest-jasmine2, gets no hook.
    const configs = original.configs.map((config) =>
      config.testRunner.includes('jest-circus')
        ? { ...config, testRunner, circus: config.testRunner }
        : config,
    );
    return { ...original, globalConfig: { ...original.globalConfig, ...SERIAL_CONFIG }, configs };
  }
  patchOnRequire('jest-config', (exports) =>
    wrapMethod(exports, 'readConfigs', (_, _args, readConfigs) => {
      const configs = readConfigs();
      // Each supported version of Jest (27 or later) returns a promise. Any other result is left alone.
      return configs instanceof Promise ? configs.then(adjustConfigs) : configs;
    }),
  );
}

/**
 * Writes the `testRunner` module, and returns its path. That path is part of the keys in Jest's cache, so it lies
 * outside this run's directory, and is the same in all runs. Another run may be reading the file, so it is replaced
 * atomically, by a rename.
 */
function writeRunnerModule(harness: Harness): string {
  const sharedPath = join(dirname(harness.directory), 'jest-runner.cjs');
  const ownPath = writeModule(harness, 'jest.cjs', `module.exports = ${FACTORIES_EXPRESSION}.jest();`);
  renameSync(ownPath, sharedPath);
  return sharedPath;
}

/** Returns the wrapper around jest-circus, which the generated `testRunner` module exports. */
export function createJestRunner(harness: Harness): JestRunner {
  return async (...args) => {
    const [_globalConfig, { circus: circusPath }, environment, runtime, file] = args;
    const requireFromCircus = createRequire(circusPath);
    const circus = requireFromCircus(circusPath) as JestRunner & { default?: JestRunner };
    if (!shouldRunFile(harness, file)) return createSkippedResult(requireFromCircus);
    // From here on, the script's other hooks read the test file's own globals, such as `fetch` and `process.env`.
    tests.global = environment.global;
    patchJestRequire(runtime);
    addEventHandler(environment, harness);
    await harness.enterFile(file);
    return (circus.default ?? circus)(...args);
  };
}

/** The result has one skipped test, because Jest fails a file that has no tests at all. */
function createSkippedResult(requireFromCircus: NodeJS.Require): object {
  const results = requireFromCircus('@jest/test-result') as { createEmptyTestResult(): object };
  const skippedTest = { title: '', ancestorTitles: [], failureMessages: [], status: 'pending' };
  return { ...results.createEmptyTestResult(), numPendingTests: 1, testResults: [skippedTest] };
}

/** Raises the timeouts, and reports the end of each test's function. The environment's own handler still runs. */
function addEventHandler(environment: JestEnvironment, harness: Harness): void {
  const originalHandler = environment.handleTestEvent?.bind(environment);
  environment.handleTestEvent = async (event, state) => {
    const { name, test, hook } = event;
    const raiseTimeout = (testOrHook: { timeout?: number }): void => {
      testOrHook.timeout = Math.max(testOrHook.timeout ?? state.testTimeout, harness.timeoutMsMin);
    };
    if (name === 'hook_start') raiseTimeout(hook);
    if (name === 'test_start') raiseTimeout(test);
    const hasFailed = name === 'test_fn_failure';
    if (hasFailed || name === 'test_fn_success') await harness.endTest(formatTitle(test), hasFailed);
    await originalHandler?.(event, state);
  };
}
