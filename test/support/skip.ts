/**
 * Skips tests with a reason. Mocha has no field for one, so it goes into the title, which every reporter shows and
 * which reaches the main process of a parallel run.
 */

/** Skips the running test or, in a `before` hook, the whole suite. */
export function skip(context: Mocha.Context, reason: string): never {
  const runnable = context.runnable();
  const addReason = (test: Mocha.Runnable): void => void (test.title += ` (skipped: ${reason})`);
  if (runnable.type === 'test') addReason(runnable);
  else runnable.parent.eachTest(addReason);
  context.skip();
}

export function parseSkipReason(title: string): string | undefined {
  return / \(skipped: (.*)\)$/s.exec(title)?.[1];
}
