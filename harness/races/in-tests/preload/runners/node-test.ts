/** node:test has no hook that comes before the user's `afterEach`, so its class of tests is patched. */
import { AsyncResource } from 'node:async_hooks';
import { wrapMethod } from '../../../../external/origins/wrap-method.ts';
import { type Named, type Runner, listTitles } from './runner.ts';

interface NodeTest extends Named {
  readonly error?: unknown;
  createHook?(name: string, hook: () => void, options: object): unknown;
}

/** Each test is an AsyncResource, which calls the test's function with its context. Its hooks get the same context. */
export function patchNodeTest(runner: Runner, main: string): void {
  const running = new Map<unknown, NodeTest>();
  let isPatched = false;
  wrapMethod(AsyncResource.prototype, 'runInAsyncScope', (resource, [, ctx], run) => {
    const test = resource as unknown as NodeTest;
    if (test.createHook === undefined || test.constructor.name !== 'Test' || !test.parent) return run();
    running.set(ctx, test);
    // Without any hook, `runHook` would not be called.
    test.createHook('after', () => undefined, { hookType: 'after', parent: test });
    if (isPatched) return run();
    isPatched = true;
    void runner.enterFile(main);
    wrapMethod(Object.getPrototypeOf(test) as object, 'runHook', (_, [name, args], runHook) => {
      const { ctx: own } = Object(args) as { ctx?: unknown };
      const ended = name === 'after' || name === 'afterEach' ? running.get(own) : undefined;
      if (ended === undefined) return runHook();
      running.delete(own);
      // Of concurrent tests, the last one races the requests of all.
      const isAbove = (other: Named, { parent }: Named): boolean =>
        parent ? parent === other || isAbove(other, parent) : false;
      if (![...running.values()].every((other) => isAbove(other, ended))) return runHook();
      return runner.endTest(listTitles(ended).join(' > '), Boolean(ended.error)).then(runHook);
    });
    return run();
  });
}
