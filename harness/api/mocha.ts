/** The package's entry `splitbrain/mocha`: entries of a suite as ordinary tests. */
import { UsageError } from '../base/errors.ts';
import { CHECK_LIMIT_MS } from '../run/checks/check-run.ts';
import { defaultRecoveryMs } from '../run/phases/recovery.ts';
import { type Entry, entriesOf } from '../suite/entries.ts';
import { timerMs } from '../base/time.ts';
import { parseOptions, rewriteForFields } from '../plan/options.ts';
import { Simulators } from '../tasks/suite/run.ts';
import { type VerifyOptions, assertGreen, prepareVerification } from './verify.ts';

export type { VerifyOptions };

/** The part of mocha's interface that is needed here, so that users need not install its types. */
interface Mocha {
  readonly describe: (title: string, define: () => void) => unknown;
  readonly it: (title: string, test: (this: { timeout(ms: number): unknown }) => Promise<void>) => unknown;
  readonly after: (release: (this: { timeout(ms: number): unknown }) => Promise<void>) => unknown;
}

/** Extra time to build an image, start a cluster, and report and shrink a failure. */
const AROUND_MS = 600_000;

/**
 * Defines a mocha test for each combination of the options. A test fails with the summary and the path of the report.
 *
 * @param target a registered name, a path relative to the working directory, or the URL of a module
 * @throws UsageError if an option is wrong
 * @example
 * verify('./likes.ts', { runtime: 'sim', nemesis: ['partition', 'kill'], runs: 50 });
 */
export function verify<const Nemesis>(target: string | URL, options: VerifyOptions<Nemesis> = {}): void {
  const { describe, it, after } = globalThis as Partial<Mocha>;
  if (describe === undefined || it === undefined || after === undefined)
    throw new UsageError("verify needs mocha; in another runner, await verifyTarget from 'splitbrain/suite'");
  const verification = prepareVerification(target, options);
  const [test] = verification.source.config.tests;
  describe(String(test.target), () => {
    const simulators = new Simulators(verification.jobs);
    const over = new AbortController();
    const signal = AbortSignal.any([over.signal, ...(options.signal === undefined ? [] : [options.signal])]);
    const begun: Promise<unknown>[] = [];
    after(async function () {
      this.timeout(AROUND_MS);
      // A test that has timed out in mocha still has a cluster to remove.
      over.abort();
      await Promise.allSettled(begun);
      await simulators.close();
    });
    for (const entry of entriesOf(test)) {
      it(`${entry.name} should ${entry.expect === 'caught' ? 'be caught' : 'keep its promises'}`, async function () {
        this.timeout(estimateTimeout(entry));
        const verdict = assertGreen({ ...verification, signal }, simulators, new Map([[entry.name, []]]));
        begun.push(verdict);
        await verdict;
      });
    }
  });
}

/**
 * Each step of a run has a limit of its own, and says what hung. So mocha's time-out is the sum of all: a run with its
 * stalls, the last recovery, and the checks.
 */
function estimateTimeout(entry: Entry): number {
  try {
    const {
      timeLimit,
      operationTimeout,
      recoveryLimit,
      checkLimit = CHECK_LIMIT_MS,
    } = parseOptions(entry, 'test');
    const runMs = 3 * timeLimit + 2 * (recoveryLimit ?? defaultRecoveryMs(operationTimeout)) + checkLimit;
    return timerMs(AROUND_MS + entry.runs * runMs);
  } catch (error) {
    throw rewriteForFields(error, (field) => `verify ${entry.target}: ${field}`);
  }
}
