/** Defines the entries of a suite as tests, through the global functions of the test runner. */
import { attempt } from '../base/attempt.ts';
import { UsageError } from '../base/errors.ts';
import { CHECK_LIMIT_MS } from '../run/checks/check-run.ts';
import { defaultRecoveryMs } from '../run/drive/closing/plan.ts';
import { findSearchBudget } from '../suite/config.ts';
import { type Entry, expandEntries } from '../suite/entries.ts';
import { timerMs } from '../base/time.ts';
import { parseOptions } from '../plan/options.ts';
import { duration } from '../plan/values.ts';
import { Simulators } from '../tasks/suite/run.ts';
import { type VerifyOptions, assertPasses, prepareVerification } from './verify.ts';
import { loadInMainContext } from './sandbox.ts';

/** Jest and Vitest take a timeout as the last argument. In mocha, the function sets it through `this`. */
type Body = (this: { timeout?: (ms: number) => unknown } | undefined) => Promise<void>;

/** The globals that are needed here, so that users need not install a runner's types. */
interface Runner {
  readonly describe: (title: string, define: () => void) => unknown;
  readonly it: (title: string, test: Body, timeoutMs: number) => unknown;
  readonly after: (release: Body, timeoutMs: number) => unknown;
  readonly afterAll: Runner['after'];
}

/** Extra time to build an image, start a cluster, and report and shrink a failure. */
const OVERHEAD_MS = 600_000;

export function defineTests(globals: object, target: string | URL, options: VerifyOptions = {}): void {
  const main = loadInMainContext<{ defineTests: typeof defineTests }>(import.meta.url);
  if (main !== undefined) {
    main.defineTests(globals, target, options);
    return;
  }
  const { describe, it, afterAll, after = afterAll } = globals as Partial<Runner>;
  if (describe === undefined || it === undefined || after === undefined)
    throw new UsageError(
      'verify() needs the global functions describe() and it() of mocha, Jest, or Vitest with `globals: true`. ' +
        "In any other test runner, await verifyTarget() from 'splitbrain/suite' inside a test.",
    );
  const verification = prepareVerification(target, options);
  const [test] = verification.source.config.tests;
  describe(String(test.target), () => {
    const simulators = new Simulators(verification.jobs);
    const suiteEnded = new AbortController();
    const signal = AbortSignal.any([
      suiteEnded.signal,
      ...(options.signal === undefined ? [] : [options.signal]),
    ]);
    const startedTests: Promise<unknown>[] = [];
    after(async function () {
      this?.timeout?.(OVERHEAD_MS);
      // A test that has timed out still has a cluster to remove.
      suiteEnded.abort();
      await Promise.allSettled(startedTests);
      await simulators.close();
    }, OVERHEAD_MS);
    for (const entry of expandEntries(test)) {
      // An invalid option fails its own test, when the run is planned, and not the whole file.
      const timeoutMs = attempt(() => estimateTimeout(entry)) ?? OVERHEAD_MS;
      it(
        `${entry.name} should ${entry.expect === 'caught' ? 'be caught' : 'satisfy its claims'}`,
        async function () {
          this?.timeout?.(timeoutMs);
          const verdict = assertPasses({ ...verification, signal }, simulators, new Map([[entry.name, []]]));
          startedTests.push(verdict);
          await verdict;
        },
        timeoutMs,
      );
    }
  });
}

/**
 * Each step of a run has its own time limit, whose error says what hung. The test's timeout must not fire before those,
 * so it is their sum: the main phase with its stalls, the recoveries, and the checks.
 */
function estimateTimeout(entry: Entry): number {
  const {
    timeLimit,
    operationTimeout,
    recoveryLimit,
    checkLimit = CHECK_LIMIT_MS,
  } = parseOptions(entry, 'test');
  const runMs = 3 * timeLimit + 2 * (recoveryLimit ?? defaultRecoveryMs(operationTimeout)) + checkLimit;
  return timerMs(OVERHEAD_MS + Math.max(entry.runs * runMs, duration('budget', findSearchBudget(entry))));
}
