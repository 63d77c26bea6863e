/** Vitest's `runner` and `sequencer`. */
import { HOOKS, type Runner, isWanted, raiseTimeout, writeModule } from './runner.ts';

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
  const source = `${imports} export default ${HOOKS}.vitestRunner(TestRunner, getFn);`;
  const runnerFile = writeModule(runner, 'runner.mjs', source);
  return class {
    onInit({ config: { sequence }, projects }: Vitest): void {
      for (const { config } of projects)
        Object.assign(config, {
          runner: config.runner ?? runnerFile,
          maxConcurrency: 1,
          testTimeout: raiseTimeout(runner, config.testTimeout),
          hookTimeout: raiseTimeout(runner, config.hookTimeout),
        });
      sequence.sequencer = class extends sequence.sequencer {
        override sort(files: VitestFile[]): Promise<VitestFile[]> {
          return super.sort(files.filter((file) => isWanted(runner, file.moduleId ?? file[1])));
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
