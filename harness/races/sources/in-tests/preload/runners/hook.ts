/**
 * Finds out whether this process is a test runner, and installs that runner's hook.
 *
 * Each hook reports the end of a test between the test's function and its `afterEach`, and waits there for the races.
 * The test has made its assertions by then, but its application, mocks and data are still there. The hooks also make
 * the files run one at a time (turns.ts).
 */
import { createRequire } from 'node:module';
import { isMainThread } from 'node:worker_threads';
import type { HarnessCalls, PreloadSettings } from '../../protocol.ts';
import { patchAvaWorker, prepareAva } from './ava.ts';
import { createJestRunner, patchJestConfig } from './jest.ts';
import { patchLab } from './lab.ts';
import { patchMocha, prepareMocha } from './mocha.ts';
import { hookMonorepo } from './monorepo.ts';
import { patchNodeTest } from './node-test.ts';
import { FACTORIES_SYMBOL_NAME, type Harness, shouldRunFile } from './runner.ts';
import { findMainScript } from './this-process.ts';
import type { Turns } from './turns.ts';
import { createVitestReporter, createVitestRunner, isSupportedVitest, prepareVitest } from './vitest.ts';

/** AVA's command, such as `…/ava/entrypoints/cli.mjs` or `…/ava/cli.js`. It captures the directory of the package. */
const AVA_SCRIPT = /^(.*\/ava)\/(?:entrypoints\/)?cli\.m?js$/;
/** Mocha's command, such as `…/mocha/bin/mocha.js` or `…/mocha/bin/_mocha`. */
const MOCHA_SCRIPT = /\/mocha\/bin\/_?mocha(?:\.js)?$/;

export function hookRunners(
  settings: PreloadSettings,
  turns: Turns,
  calls: Pick<HarnessCalls, 'enterFile' | 'endTest'>,
): void {
  const enterFile = (file: string): Promise<void> => {
    // A plain script that uses node:test turns out to be a runner only at this point.
    turns.takeTurnAsRunner();
    return calls.enterFile(file);
  };
  const harness = { ...settings, ...calls, enterFile };
  publishFactories(harness);
  // AVA's workers may be threads. All other patches concern processes.
  patchAvaWorker(harness);
  if (!isMainThread) return;
  const mainScript = findMainScript();
  patchAnyProcess(harness, mainScript);
  // A process that a runner has started shares that runner's turn, and its command line must stay as it is.
  if (!turns.isChildOfRunner) prepareOutermostRunner(harness, turns, mainScript);
}

/** The modules that jest.ts and vitest.ts generate call these functions by name. */
function publishFactories(harness: Harness): void {
  Reflect.set(process, Symbol.for(FACTORIES_SYMBOL_NAME), {
    jest: createJestRunner.bind(undefined, harness),
    vitestReporter: createVitestReporter.bind(undefined, harness),
    vitestRunner: createVitestRunner.bind(undefined, harness),
  });
}

/** These patches take effect only if the process turns out to use their tool. */
function patchAnyProcess(harness: Harness, mainScript: string): void {
  patchMocha(harness);
  patchLab(harness);
  hookMonorepo(harness.directory, mainScript);
  // This patch slows down every promise until it has seen a test, so programs such as npm and other runners are spared.
  if (!mainScript.includes('/node_modules/')) patchNodeTest(harness, mainScript);
}

/** If this process is a runner, this makes it run its files one at a time, and wait for its turn. */
function prepareOutermostRunner(harness: Harness, turns: Turns, mainScript: string): void {
  patchJestConfig(harness, () => turns.takeTurnAsRunner());
  // `node --test` starts one process for each test file, and sets this variable for it.
  if ('NODE_TEST_CONTEXT' in process.env) {
    if (!shouldRunFile(harness, mainScript)) process.exit(0);
    void harness.enterFile(mainScript);
    return;
  }
  const isRunner = adjustCommandLine(harness, mainScript);
  if (isRunner) turns.takeTurnAsRunner();
}

/** If this process is the command of AVA, Vitest or Mocha, adds the options for the hook, and returns true. */
function adjustCommandLine(harness: Harness, mainScript: string): boolean {
  const readVersion = (manifestPath: string): string =>
    (createRequire(mainScript)(manifestPath) as { version: string }).version;
  const avaDirectory = AVA_SCRIPT.exec(mainScript)?.[1];
  if (avaDirectory !== undefined) {
    prepareAva(harness, avaDirectory);
    return true;
  }
  if (mainScript.endsWith('/vitest/vitest.mjs')) {
    const version = readVersion('./package.json');
    if (!isSupportedVitest(version)) return false;
    prepareVitest(harness, version);
    return true;
  }
  if (MOCHA_SCRIPT.test(mainScript)) {
    prepareMocha(readVersion('../package.json'));
    return true;
  }
  return false;
}
