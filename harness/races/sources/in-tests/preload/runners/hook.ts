/**
 * Hooks into the test runners, between the end of a test and its `afterEach`. The test has made its assertions by then
 * and its timeout has stopped, but its application, its mocks and its data are still there. Files run one at a time,
 * because an undo takes back the writes of every process.
 *
 * Jest, Vitest and Mocha get documented options, added to their command lines.
 */
import { realpathSync, renameSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { isMainThread } from 'node:worker_threads';
import { attempt } from '../../../../../base/attempt.ts';
import { type HarnessCalls, type Settings, addEvent, listEvents } from '../../protocol.ts';
import { createJestRunner } from './jest.ts';
import { createMochaHooks } from './mocha.ts';
import { patchNodeTest } from './node-test.ts';
import { HOOKS, KEY, type Runner, isWanted, writeModule } from './runner.ts';
import { createVitestReporter, createVitestRunner } from './vitest.ts';

/** Set for the children of the runner whose turn it is. */
const HAS_TURN = 'SPLITBRAIN_HAS_TURN';
const POLL_MS = 20;
/** Of an option that is replaced. */
const VALUE = /^(?:\d+%?|true|false)$/;

const hooks: Record<string, unknown> = {};

export function hookRunners(settings: Settings, calls: Pick<HarnessCalls, 'enterFile' | 'endTest'>): void {
  const runner = { ...settings, ...calls };
  Reflect.set(process, Symbol.for(KEY), hooks);
  Object.assign(hooks, {
    mocha: createMochaHooks.bind(undefined, runner),
    vitestReporter: createVitestReporter.bind(undefined, runner),
    vitestRunner: createVitestRunner.bind(undefined, runner),
  });
  if (!isMainThread) return;
  const main = attempt(() => realpathSync(process.argv[1])) ?? '';
  // The wait for a test slows promises down, so npm and the other runners are spared.
  if (!main.includes('/node_modules/')) patchNodeTest(runner, main);
  if (HAS_TURN in process.env) return;
  if ('NODE_TEST_CONTEXT' in process.env) {
    if (!isWanted(runner, main)) process.exit(0);
    awaitTurn(runner);
    void runner.enterFile(main);
  } else if (addOptions(runner, main)) awaitTurn(runner);
}

/** Blocks, so that not even the first line of a test file runs beside a race. */
function awaitTurn({ directory }: Runner): void {
  addEvent(directory, 'runner', process.pid);
  const runners = listEvents(directory, 'runner');
  for (const pid of runners.slice(0, runners.indexOf(process.pid)))
    while (attempt(() => process.kill(pid, 0)))
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS);
  process.env[HAS_TURN] = '1';
}

/** Returns whether this process is a runner that has such options. */
function addOptions(runner: Runner, main: string): boolean {
  if (/\/jest(?:-cli)?\/bin\/jest\.js$/.test(main)) {
    // pnpm lets each package see only its own dependencies.
    const chain = ['jest-cli', 'jest-config', 'jest-circus/runner'];
    const circus = attempt(() => chain.reduce((from, name) => createRequire(from).resolve(name), main));
    if (circus === undefined) return false;
    hooks['jest'] = () => createJestRunner(runner, circus);
    // The path is a part of the keys in Jest's cache, so all runs share it.
    const file = join(dirname(runner.directory), 'jest-runner.cjs');
    renameSync(writeModule(runner, 'jest.cjs', `module.exports = ${HOOKS}.jest();`), file);
    // Without workers, nothing else would end a pool that the tests leave open.
    const added = [`--testRunner=${file}`, '--runInBand', '--maxConcurrency=1', '--forceExit'];
    replaceOptions(/^(?:-w|--max-?workers|--max-?concurrency)/i, added);
  } else if (main.endsWith('/vitest/vitest.mjs')) {
    const { version } = createRequire(main)('./package.json') as { version: string };
    if (/^(?:0|1\.0)\./.test(version)) return false;
    const file = writeModule(runner, 'reporter.mjs', `export default ${HOOKS}.vitestReporter('${version}');`);
    const added = ['--reporter=default', `--reporter=${file}`, '--no-file-parallelism', '--run'];
    replaceOptions(/^--(?:no-)?file-?parallelism/i, added);
  } else if (/\/mocha\/bin\/_?mocha(?:\.js)?$/.test(main)) {
    const file = writeModule(runner, 'mocha.cjs', `exports.mochaHooks = ${HOOKS}.mocha();`);
    replaceOptions(/^(?:-p|--parallel)$/, [`--require=${file}`, '--no-parallel']);
  } else return false;
  return true;
}

function replaceOptions(old: RegExp, added: readonly string[]): void {
  const words = process.argv.splice(2);
  const isValue = (at: number): boolean => VALUE.test(words[at]) && old.test(words[at - 1]);
  const isOld = (at: number): boolean => old.test(words[at]) || isValue(at);
  const kept = words.filter((word, at) => !isOld(at) && !added.includes(word));
  const end = kept.includes('--') ? kept.indexOf('--') : kept.length;
  process.argv.push(...kept.slice(0, end), ...added, ...kept.slice(end));
}
