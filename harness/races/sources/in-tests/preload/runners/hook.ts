/**
 * Hooks into the test runners, between the end of a test and its `afterEach`. The test has made its assertions by then
 * and its timeout has stopped, but its application, its mocks and its data are still there. Files run one at a time,
 * because an undo takes back the writes of every process.
 *
 * Jest gets documented settings, and Vitest gets documented options. The other runners are patched.
 */
import { createRequire } from 'node:module';
import { isMainThread } from 'node:worker_threads';
import type { HarnessCalls, Settings } from '../../protocol.ts';
import { patchAvaWorker, prepareAva } from './ava.ts';
import { createJestRunner, patchJestConfig } from './jest.ts';
import { patchLab } from './lab.ts';
import { patchMocha } from './mocha.ts';
import { hookMonorepo } from './monorepo.ts';
import { patchNodeTest } from './node-test.ts';
import { replaceOptions } from './options.ts';
import { HOOKS, KEY, type Runner, isWanted, writeModule } from './runner.ts';
import { type Turns, findMain } from './turns.ts';
import { createVitestReporter, createVitestRunner } from './vitest.ts';

export function hookRunners(
  settings: Settings,
  turns: Turns,
  calls: Pick<HarnessCalls, 'enterFile' | 'endTest'>,
): void {
  const enterFile = (file: string): Promise<void> => {
    // A script that uses node:test turns out to be a runner only now.
    turns.takeForRunner();
    return calls.enterFile(file);
  };
  const runner = { ...settings, ...calls, enterFile };
  Reflect.set(process, Symbol.for(KEY), {
    jest: createJestRunner.bind(undefined, runner),
    vitestReporter: createVitestReporter.bind(undefined, runner),
    vitestRunner: createVitestRunner.bind(undefined, runner),
  });
  patchAvaWorker(runner);
  if (!isMainThread) return;
  const main = findMain();
  patchMocha(runner);
  patchLab(runner);
  hookMonorepo(settings.directory, main);
  // The wait for a test slows promises down, so npm and the other runners are spared.
  if (!main.includes('/node_modules/')) patchNodeTest(runner, main);
  if (turns.isBelowRunner) return;
  patchJestConfig(runner, () => turns.takeForRunner());
  if ('NODE_TEST_CONTEXT' in process.env) {
    if (!isWanted(runner, main)) process.exit(0);
    void runner.enterFile(main);
  } else if (addOptions(runner, main)) turns.takeForRunner();
}

/** Returns whether this process is a runner that has such options. */
function addOptions(runner: Runner, main: string): boolean {
  const avaRoot = /^(.*\/ava)\/(?:entrypoints\/)?cli\.m?js$/.exec(main)?.[1];
  if (avaRoot !== undefined) replaceOptions(/^(?:-s|--(?:no-)?serial)$/, prepareAva(runner, avaRoot));
  else if (main.endsWith('/vitest/vitest.mjs')) {
    const { version } = createRequire(main)('./package.json') as { version: string };
    if (/^(?:0|1\.0)\./.test(version)) return false;
    const file = writeModule(runner, 'reporter.mjs', `export default ${HOOKS}.vitestReporter('${version}');`);
    const added = ['--reporter=default', `--reporter=${file}`, '--no-file-parallelism', '--run'];
    replaceOptions(/^--(?:no-)?file-?parallelism/i, added);
  } else if (/\/mocha\/bin\/_?mocha(?:\.js)?$/.test(main)) {
    const { version } = createRequire(main)('../package.json') as { version: string };
    // Without workers, nothing else would end the timers that the tests leave. Old versions have no workers.
    if (parseInt(version) >= 8) replaceOptions(/^(?:-p|--parallel)$/, ['--no-parallel', '--exit']);
  } else return false;
  return true;
}
