/** AVA has no reporter or hook for all files, so the class that runs a file in each worker is patched. */
import { createRequire } from 'node:module';
import { relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { wrapMethod } from '../../../../../external/origins/wrap-method.ts';
import { patchPackage } from '../packages.ts';
import type { Runner } from './runner.ts';

/** Tells the workers where AVA is. */
const MANIFEST = 'SPLITBRAIN_AVA';

interface AvaResult {
  readonly title: string;
  readonly passed: boolean;
  readonly metadata: { readonly type: string };
}

/** For AVA's main process. Its timeout ends a run in which no test has ended for some time, as during a long race. */
export function prepareAva({ files = [] }: Runner, root: string): string[] {
  process.env[MANIFEST] = `${root}/package.json`;
  // The other files belong to other packages.
  const wanted = files.map((file) => relative('', file)).filter((file) => !file.startsWith('..'));
  return [...wanted, '--serial', '--timeout=24h'];
}

export function patchAvaWorker(runner: Runner): void {
  const manifest = process.env[MANIFEST];
  if (manifest === undefined) return;
  Reflect.deleteProperty(process.env, MANIFEST);
  const patch = (Class: object): void => patchRunner(Reflect.get(Class, 'prototype') as object, runner);
  const { type } = createRequire(manifest)(manifest) as { type?: string };
  // Up to version 3, the class cannot be loaded before the worker has its options.
  if (type !== 'module') {
    patchPackage('../runner', patch);
    return;
  }
  import(new URL('lib/runner.js', pathToFileURL(manifest)).href)
    .then((loaded: { default: object }) => patch(loaded.default))
    // The requests are then raced as for any runner without a hook.
    .catch(() => undefined);
}

function patchRunner(prototype: object, runner: Runner): void {
  const enterFile = (ava: object): void => void runner.enterFile(Reflect.get(ava, 'file') as string);
  // The worker adds its listeners before it loads the file.
  wrapMethod(prototype, 'on', (ava, [event], listen) => {
    if (event === 'finish') enterFile(ava);
    return listen();
  });
  wrapMethod(prototype, 'runSingle', async (ava, _, run) => {
    enterFile(ava);
    const result = (await run()) as AvaResult;
    if (result.metadata.type === 'test') await runner.endTest(result.title, !result.passed);
    return result;
  });
}
