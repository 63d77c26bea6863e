/**
 * The hook into AVA. AVA starts a worker for each test file, and has no reporter or hook that applies to all files, so
 * each worker patches AVA's internal class `Runner` (lib/runner.js).
 */
import { createRequire } from 'node:module';
import { relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { wrapMethod } from '../../../../../base/wrap-method.ts';
import { patchOnRequire } from '../packages.ts';
import { replaceOptions } from './options.ts';
import type { Harness } from './runner.ts';

/** In this environment variable, the main process passes the path of AVA's package.json to its workers. */
const MANIFEST_VARIABLE = 'SPLITBRAIN_AVA';
const SERIAL_OPTION = /^(?:-s|--(?:no-)?serial)$/;

/** What `Runner.runSingle` resolves to. That method runs hooks as well as tests, and `type` tells them apart. */
interface AvaResult {
  readonly title: string;
  readonly passed: boolean;
  readonly metadata: { readonly type: string };
}

/** Call it in AVA's main process, before AVA reads its command line. */
export function prepareAva({ files = [] }: Harness, avaDirectory: string): void {
  process.env[MANIFEST_VARIABLE] = `${avaDirectory}/package.json`;
  // In a monorepo, the files outside the working directory belong to other packages.
  const ownFiles = files.map((file) => relative('', file)).filter((file) => !file.startsWith('..'));
  // AVA's timeout ends a run in which no test has ended for some time, as happens during a long race.
  replaceOptions(SERIAL_OPTION, [...ownFiles, '--serial', '--timeout=24h']);
}

/** Does nothing unless AVA's main process has started this process or thread. */
export function patchAvaWorker(harness: Harness): void {
  const manifest = process.env[MANIFEST_VARIABLE];
  if (manifest === undefined) return;
  // The programs that a test starts are not workers.
  Reflect.deleteProperty(process.env, MANIFEST_VARIABLE);
  const patch = (runnerClass: object): void =>
    patchRunner(Reflect.get(runnerClass, 'prototype') as object, harness);
  const { type } = createRequire(manifest)(manifest) as { type?: string };
  // Up to version 3, AVA is CommonJS, and the class cannot be loaded before the worker has received its options.
  if (type !== 'module') {
    patchOnRequire('../runner', patch);
    return;
  }
  import(new URL('lib/runner.js', pathToFileURL(manifest)).href)
    .then((loaded: { default: object }) => patch(loaded.default))
    // If AVA's internals have changed, the requests are raced as under any unknown runner.
    .catch(() => undefined);
}

function patchRunner(prototype: object, harness: Harness): void {
  const enterFile = (runner: object): void => void harness.enterFile(Reflect.get(runner, 'file') as string);
  // The worker adds its listener for `finish` before it loads the test file, so that is the earliest sign of the file.
  wrapMethod(prototype, 'on', (runner, [event], listen) => {
    if (event === 'finish') enterFile(runner);
    return listen();
  });
  wrapMethod(prototype, 'runSingle', async (runner, _, run) => {
    // The patch may have come too late for `on`. The harness ignores a file that it has entered already.
    enterFile(runner);
    const result = (await run()) as AvaResult;
    if (result.metadata.type === 'test') await harness.endTest(result.title, !result.passed);
    return result;
  });
}
