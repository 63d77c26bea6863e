/** Vitest's `runner` and `sequencer`. */
import { HOOKS, type Runner, isWanted, writeModule } from './runner.ts';

/** An array before version 3. */
type VitestFile = { readonly moduleId?: string; readonly 1: string };
type Sequencer = new () => { sort(files: VitestFile[]): Promise<VitestFile[]> };

interface Vitest {
  readonly config: { readonly sequence: { sequencer: Sequencer } };
  readonly projects: readonly {
    readonly config: { runner?: string | undefined; testTimeout: number; hookTimeout: number };
  }[];
}

interface VitestTask {
  readonly name: string;
  readonly suite?: VitestTask;
  readonly filepath?: string;
}

type VitestRunner = new () => { onBeforeCollect?(files: string[]): unknown };

/** The command line takes no `runner`, but it takes a reporter, which gets the configuration. */
export function createVitestReporter(runner: Runner, version: string): new () => object {
  const imports = /^(?:[123]|4\.0)\./.test(version)
    ? "import { VitestTestRunner as TestRunner } from 'vitest/runners'; import { getFn } from 'vitest/suite';"
    : "import { TestRunner } from 'vitest'; const getFn = TestRunner.getTestFn;";
  const file = writeModule(
    runner,
    'runner.mjs',
    `${imports} export default ${HOOKS}.vitestRunner(TestRunner, getFn);`,
  );
  const raise = (ms: number): number => ms && Math.max(ms, runner.timeoutMsMin);
  return class {
    onInit({ config: { sequence }, projects }: Vitest): void {
      for (const { config } of projects)
        Object.assign(config, {
          runner: config.runner ?? file,
          maxConcurrency: 1,
          testTimeout: raise(config.testTimeout),
          hookTimeout: raise(config.hookTimeout),
        });
      sequence.sequencer = class extends sequence.sequencer {
        override sort(files: VitestFile[]): Promise<VitestFile[]> {
          return super.sort(files.filter((one) => isWanted(runner, one.moduleId ?? one[1])));
        }
      };
    }
  };
}

export function createVitestRunner(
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
      let hasFailed = true;
      try {
        await getFn(test)();
        hasFailed = false;
      } finally {
        await runner.endTest(listNames(test).filter(Boolean).join(' > '), hasFailed);
      }
    }
  };
}
