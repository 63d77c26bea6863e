/**
 * The hook into Vitest. Its option `runner` names a class that can wait after a test's function. The command line
 * cannot set that option, but it can add a reporter, which can change the configuration. So there are three steps:
 *
 * 1. `prepareVitest` adds a reporter to the command line of Vitest's main process.
 * 2. That reporter (`createVitestReporter`) sets `runner`, raises the timeouts, and filters the test files.
 * 3. In each worker, the runner (`createVitestRunner`) reports to the harness.
 */
import { replaceOptions } from './options.ts';
import { FACTORIES_EXPRESSION, type Harness, raiseTimeout, shouldRunFile, writeModule } from './runner.ts';

const VERSION_BEFORE_1_1 = /^(?:0|1\.0)\./;
const VERSION_BEFORE_4_1 = /^(?:[123]|4\.0)\./;
/** Matches `--file-parallelism` and `--fileParallelism`, also with `no-`. */
const FILE_PARALLELISM_OPTION = /^--(?:no-)?file-?parallelism/i;

/** A test file to run. Since version 3 its path is `moduleId`. Before that, it is the array `[project, path]`. */
type TestSpecification = { readonly moduleId?: string; readonly 1: string };
/** The class that decides which files run, and in which order. */
type SequencerClass = new () => { sort(files: TestSpecification[]): Promise<TestSpecification[]> };

/** The part of Vitest's main object that the reporter changes. */
interface Vitest {
  readonly config: { readonly sequence: { sequencer: SequencerClass } };
  readonly projects: readonly {
    readonly config: { runner?: string | undefined; testTimeout: number; hookTimeout: number };
  }[];
}

/** A test, a suite or a file. Only a file has `filepath`. */
interface VitestTask {
  readonly name: string;
  readonly suite?: VitestTask;
  readonly filepath?: string;
  /** Set by `test.fails`, which expects the test's function to throw. */
  readonly fails?: boolean;
}

type RunnerClass = new () => { onBeforeCollect?(files: string[]): unknown };

/** An older Vitest gets no hook, and counts as an unknown runner. */
export const isSupportedVitest = (version: string): boolean => !VERSION_BEFORE_1_1.test(version);

/** Call it in Vitest's main process, before Vitest reads its command line. */
export function prepareVitest(harness: Harness, version: string): void {
  const source = `export default ${FACTORIES_EXPRESSION}.vitestReporter('${version}');`;
  const reporterFile = writeModule(harness, 'reporter.mjs', source);
  // Naming a reporter switches off the default reporter, so that is named too. `--run` switches off watch mode.
  const options = ['--reporter=default', `--reporter=${reporterFile}`, '--no-file-parallelism', '--run'];
  replaceOptions(FILE_PARALLELISM_OPTION, options);
}

/** Returns the class that the generated reporter module exports. */
export function createVitestReporter(harness: Harness, version: string): new () => object {
  // The generated module imports Vitest's base class, so that the worker resolves it in the user's project.
  const imports = VERSION_BEFORE_4_1.test(version)
    ? "import { VitestTestRunner as TestRunner } from 'vitest/runners'; import { getFn } from 'vitest/suite';"
    : "import { TestRunner } from 'vitest'; const getFn = TestRunner.getTestFn;";
  const source = `${imports} export default ${FACTORIES_EXPRESSION}.vitestRunner(TestRunner, getFn);`;
  const runnerFile = writeModule(harness, 'runner.mjs', source);
  return class {
    onInit({ config: { sequence }, projects }: Vitest): void {
      for (const { config } of projects)
        Object.assign(config, {
          runner: config.runner ?? runnerFile,
          maxConcurrency: 1,
          testTimeout: raiseTimeout(harness, config.testTimeout),
          hookTimeout: raiseTimeout(harness, config.hookTimeout),
        });
      sequence.sequencer = class extends sequence.sequencer {
        override sort(files: TestSpecification[]): Promise<TestSpecification[]> {
          return super.sort(files.filter((file) => shouldRunFile(harness, readPath(file))));
        }
      };
    }
  };
}

const readPath = (file: TestSpecification): string => file.moduleId ?? file[1];

/**
 * Returns the class that the generated runner module exports.
 *
 * @param getTestFunction returns a test's function, which Vitest has already wrapped in the test's timeout
 */
export function createVitestRunner(
  harness: Harness,
  BaseRunner: RunnerClass,
  getTestFunction: (test: VitestTask) => () => unknown,
): RunnerClass {
  return class extends BaseRunner {
    /** Vitest calls it before it loads a test file. */
    override async onBeforeCollect(files: string[]): Promise<void> {
      await harness.enterFile(files[0]);
      await super.onBeforeCollect?.(files);
    }

    /** If a runner has this method, Vitest calls it in place of the test's function, before any `afterEach`. */
    async runTask(test: VitestTask): Promise<void> {
      let hasFailed = false;
      try {
        await getTestFunction(test)();
      } catch (error) {
        // A test that skips itself does so by throwing.
        const isSkipped = Reflect.get(Object(error), 'code') === 'VITEST_PENDING';
        hasFailed = test.fails !== true && !isSkipped;
        throw error;
      } finally {
        await harness.endTest(listNames(test).filter(Boolean).join(' > '), hasFailed);
      }
    }
  };
}

/** Returns the names from the outermost suite down to the task, without the file. */
function listNames(task: VitestTask | undefined): string[] {
  if (task === undefined || task.filepath !== undefined) return [];
  return [...listNames(task.suite), task.name];
}
