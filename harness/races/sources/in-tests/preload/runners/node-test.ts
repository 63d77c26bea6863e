/**
 * The hook into node:test, which has no hook before the user's `afterEach`. So this file patches Node's class `Test`
 * (lib/internal/test_runner/test.js), and relies on three of its methods:
 * - `runInAsyncScope` calls a test's function, with the test's context `t` as its second argument.
 * - `runHook` runs the hooks of one kind, such as `afterEach`, and gets the same context as `ctx`.
 * - `createHook` adds a hook to a test.
 */
import { createHook } from 'node:async_hooks';
import { wrapMethod } from '../../../../../base/wrap-method.ts';
import { type Harness, type TestNode, formatTitle } from './runner.ts';

interface NodeTest extends TestNode {
  /** Set if the test has failed. */
  readonly error?: unknown;
  /** A test with either mark may fail without failing its run. */
  readonly isTodo?: boolean;
  readonly expectFailure?: unknown;
  createHook(name: string, hook: () => void, options: object): unknown;
}

/** Node does not export the class. But each test is an asynchronous resource, so an async hook sees the first one. */
export function patchNodeTest(harness: Harness, testFile: string): void {
  const asyncHook = createHook({
    init(_id, type, _trigger, resource) {
      if (type !== 'Test') return;
      asyncHook.disable();
      const hasKnownInternals = 'createHook' in resource && 'runHook' in resource;
      if (hasKnownInternals) patchTestClass(Object.getPrototypeOf(resource) as NodeTest, harness, testFile);
    },
  }).enable();
}

function patchTestClass(prototype: NodeTest, harness: Harness, testFile: string): void {
  // The tests that have begun and not ended. The key is the context `t`, which links a test's function to its hooks.
  const runningTests = new Map<unknown, NodeTest>();
  wrapMethod(prototype, 'runInAsyncScope', (test, [_testFunction, testContext], run) => {
    // Suites and hooks are instances of subclasses, and the root of all tests has no parent.
    const isUserTest = Object.getPrototypeOf(test) === prototype && Boolean(test.parent);
    if (!isUserTest) return run();
    runningTests.set(testContext, test);
    // Node calls `runHook` only for a test that has hooks, so each test gets an empty hook.
    test.createHook('after', () => undefined, { hookType: 'after', parent: test });
    void harness.enterFile(testFile);
    return run();
  });
  wrapMethod(prototype, 'runHook', (_, [hookName, hookArguments], runHook) => {
    const { ctx: testContext } = Object(hookArguments) as { ctx?: unknown };
    const isAfterTest = hookName === 'after' || hookName === 'afterEach';
    const endedTest = isAfterTest ? runningTests.get(testContext) : undefined;
    if (endedTest === undefined) return runHook();
    runningTests.delete(testContext);
    // No race may run beside a concurrent test. The last of such tests to end has the requests of all of them raced.
    const hasConcurrentTest = [...runningTests.values()].some((test) => !isAncestor(test, endedTest));
    if (hasConcurrentTest) return runHook();
    const mayFail = endedTest.isTodo === true || Boolean(endedTest.expectFailure);
    return harness.endTest(formatTitle(endedTest), Boolean(endedTest.error) && !mayFail).then(runHook);
  });
}

/** Whether the second test is a subtest of the first test, at any depth. */
function isAncestor(ancestor: TestNode, { parent }: TestNode): boolean {
  if (!parent) return false;
  return parent === ancestor || isAncestor(ancestor, parent);
}
