/**
 * Fails a test file that leaves a simulated cluster running, and names the line that started it. Test files may
 * share a process, so a cluster left running would slow down every later file.
 */
import { flushCompileCache } from 'node:module';
import { relative } from 'node:path';
import { SimCluster } from '../../harness/simulator/cluster.ts';
import { shortenOwnImports } from '../../harness/base/loading/own-imports.ts';
import { V8_FLAGS } from '../tools/groups/v8-flags.ts';
import { restoreClock } from './clock.ts';
import { stopDebugging } from './e2e/debugger.ts';

shortenOwnImports();
process.execArgv = process.execArgv.filter((flag) => !V8_FLAGS.includes(flag));
// The failures that tests provoke must not become annotations of this project's own pipeline.
delete process.env['GITHUB_ACTIONS'];
// Shrinking takes seconds of both cores for each failure. The tests of shrinking turn it on again.
process.env['SPLITBRAIN_NO_SHRINK'] = '1';
// Tests wait for progress lines and assert details. The tests of the default output turn this off again.
process.env['SPLITBRAIN_VERBOSE'] = '1';

/** Running clusters, each with the line of a test file that started it. */
const running = new Map<SimCluster, string>();

const { start, stop } = SimCluster.prototype;

SimCluster.prototype.start = function (this: SimCluster): Promise<void> {
  running.set(this, startedAt());
  return start.call(this);
};

SimCluster.prototype.stop = function (this: SimCluster): Promise<void> {
  running.delete(this);
  return stop.call(this);
};

/** `test/unit/x.test.ts:12`: the outermost line of a test file. The whole stack if it has no such line. */
function startedAt(): string {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 50;
  const { stack = '' } = new Error('started here');
  Error.stackTraceLimit = stackTraceLimit;
  const lines = [...stack.matchAll(/(?:file:\/\/)?(\/[^\s()]+\.test\.ts:\d+)/g)];
  const [, outermost] = lines.at(-1) ?? [];
  return outermost === undefined ? stack : relative(process.cwd(), outermost);
}

/** Stops every running simulated cluster: `afterEach(stopSimulations)` in a suite that starts some. */
export async function stopSimulations(): Promise<void> {
  // Stopping a cluster whose program was refused rejects with that error again.
  await Promise.allSettled([...running.keys()].map((cluster) => cluster.stop()));
}

/** Mocha's workers send only an error's enumerable fields. Without its cause, `fetch failed` explains nothing. */
function keepCause(this: Mocha.Context): void {
  const error = this.currentTest?.err;
  if (error?.cause !== undefined)
    Object.defineProperty(error, 'cause', { value: error.cause, enumerable: true });
}

export const mochaHooks = {
  afterEach: [keepCause, restoreClock, stopDebugging],
  /** Mocha runs this after each file if files run in parallel, otherwise after the last file. */
  async afterAll(): Promise<void> {
    // Other processes of the tests then need not strip and compile the same sources.
    flushCompileCache();
    const places = [...new Set(running.values())];
    await stopSimulations();
    if (places.length > 0)
      throw new Error(`simulated clusters were started and not stopped:\n  ${places.join('\n  ')}`);
  },
};
