/** node:test has no hook that comes before the user's `afterEach`, so its class of tests is patched. */
import { createHook } from 'node:async_hooks';
import { wrapMethod } from '../../../../../external/origins/wrap-method.ts';
import { type Named, type Runner, listTitles } from './runner.ts';

interface NodeTest extends Named {
  readonly error?: unknown;
  createHook(name: string, hook: () => void, options: object): unknown;
}

/** Node does not export the class, but each test is an asynchronous resource. */
export function patchNodeTest(runner: Runner, main: string): void {
  const hook = createHook({
    init(_id, type, _trigger, resource) {
      if (type !== 'Test') return;
      hook.disable();
      if ('createHook' in resource && 'runHook' in resource)
        patch(Object.getPrototypeOf(resource) as NodeTest, runner, main);
    },
  }).enable();
}

/** A test's function and its hooks get the same context. */
function patch(tests: NodeTest, runner: Runner, main: string): void {
  const running = new Map<unknown, NodeTest>();
  wrapMethod(tests, 'runInAsyncScope', (test, [, ctx], run) => {
    // Suites and hooks have subclasses.
    if (Object.getPrototypeOf(test) !== tests || !test.parent) return run();
    running.set(ctx, test);
    // Without any hook, `runHook` would not be called.
    test.createHook('after', () => undefined, { hookType: 'after', parent: test });
    void runner.enterFile(main);
    return run();
  });
  wrapMethod(tests, 'runHook', (_, [name, args], runHook) => {
    const { ctx } = Object(args) as { ctx?: unknown };
    const ended = name === 'after' || name === 'afterEach' ? running.get(ctx) : undefined;
    if (ended === undefined) return runHook();
    running.delete(ctx);
    // The last of several concurrent tests races the requests of the whole group.
    if (![...running.values()].every((other) => isAbove(other, ended))) return runHook();
    return runner.endTest(listTitles(ended).join(' > '), Boolean(ended.error)).then(runHook);
  });
}

function isAbove(other: Named, { parent }: Named): boolean {
  if (!parent) return false;
  return parent === other || isAbove(other, parent);
}
