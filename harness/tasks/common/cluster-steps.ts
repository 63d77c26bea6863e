/**
 * Steps of every command that runs clusters: require the runtime, remove the leftovers of dead runs, and shut down
 * cleanly after Ctrl-C.
 */
import type { Runtime } from '../../cluster/cluster.ts';
import { EXIT, HarnessError } from '../../base/errors.ts';
import { exitNow, exitRefused } from '../../base/threads/exit-guard.ts';
import { formatDuration } from '../../base/time.ts';
import { runtimes } from '../../stock/registry.ts';
import { type TerminalObserver, terminalObserver } from './terminal.ts';
import { findSimRuntime, type Testbed } from '../../run/testbed.ts';

/** The progress display of a run, and the signal that ends it early. */
export interface Watch {
  readonly observer: TerminalObserver;
  readonly signal: AbortSignal;
}

/**
 * Removes containers, networks and processes of runs whose harness is dead. Throws a HarnessError with the remedy if
 * the runtime is not available here.
 */
export async function prepareRuntime(runtime: Runtime, observer: TerminalObserver): Promise<void> {
  const availability = await runtime.probe();
  if (!availability.available) {
    const others = runtimes.filter((other) => other !== runtime).map((other) => `--runtime ${other.name}`);
    // An external system has runtimes of its own, and may not run on the others.
    const instead = runtimes.includes(runtime) ? `, or use ${others.join(' or ')}` : '';
    throw new HarnessError(
      `the ${runtime.name} runtime cannot be used: ${availability.detail}; ${availability.remedy}${instead}`,
    );
  }
  for (const line of await runtime.reap())
    observer.phase(`removed leftovers of an earlier run that was killed: ${line}`);
}

/** Prepares the simulator in this process, because a pool's processes show no progress and have deadlines. */
export async function prepareSimulator(
  testbed: Testbed,
  variant: string | undefined,
  watch: Watch,
): Promise<Runtime> {
  const runtime = await findSimRuntime(testbed, variant);
  await runtime.identify?.({ progress: (line) => watch.observer.phase(line), signal: watch.signal });
  return runtime;
}

interface WatchOptions {
  /** With `--json`, no progress is shown. */
  readonly json?: boolean | undefined;
  /** Routine steps do not get a line each. */
  readonly brief?: boolean;
  /** A runtime to prepare before the work begins. */
  readonly runtime?: Runtime;
  /** What the first Ctrl-C does. Default: it stops the cluster. */
  readonly interruption?: string;
}

/** Does the work of a command, with progress on the terminal and a clean end after Ctrl-C. */
export async function withWatch<T>(options: WatchOptions, work: (watch: Watch) => Promise<T>): Promise<T> {
  const observer = terminalObserver(options.json === true, process.stderr, options.brief);
  if (options.runtime !== undefined) await prepareRuntime(options.runtime, observer);
  const consequence =
    options.interruption && `${options.interruption} (press Ctrl-C again to exit immediately)`;
  const say = (line: string): void => observer.phase(line);
  const prepareAndWork = async (signal: AbortSignal): Promise<T> => {
    // Preparing may build an image. Doing it now shows its progress, and keeps it out of the budget of a search.
    await options.runtime?.prepare?.({ progress: say, signal });
    return work({ observer, signal });
  };
  return interruptibly(say, prepareAndWork, consequence).finally(() => observer.end());
}

/** A single Ctrl-C may arrive twice: from the terminal, and from the launcher or npm, which pass it on. */
const DUPLICATE_SIGNAL_MS = 500;

/**
 * Does the work with a signal that aborts at the first SIGINT or SIGTERM, so that a run shuts down cleanly. A second
 * one ends the process at once. `consequence` tells the user what the first one does. The signal also aborts if a
 * user's code calls `process.exit()`.
 */
export async function interruptibly<T>(
  say: (line: string) => void,
  work: (signal: AbortSignal) => Promise<T>,
  consequence = 'stopping the cluster (press Ctrl-C again to exit immediately; the next start cleans up)',
): Promise<T> {
  exitRefused.throwIfAborted();
  const controller = new AbortController();
  let exitsOnNextSignal = false;
  const interrupt = (): void => {
    if (controller.signal.aborted) {
      if (exitsOnNextSignal) exitNow(EXIT.harness);
      return;
    }
    // A busy process may receive the copy of a signal long after it was sent. `setImmediate` lets Node deliver the
    // signals that are already waiting, so that such a copy does not count as a second Ctrl-C.
    setTimeout(() => setImmediate(() => (exitsOnNextSignal = true)), DUPLICATE_SIGNAL_MS).unref();
    say(`interrupted: ${consequence}`);
    controller.abort();
  };
  process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
  try {
    return await work(AbortSignal.any([controller.signal, exitRefused]));
  } finally {
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
  }
}

export async function withProgress<T>(
  phase: string,
  { observer }: Watch,
  work: () => Promise<T>,
  line = (elapsedMs: number): string => `${phase}: ${formatDuration(elapsedMs)}`,
): Promise<T> {
  const begun = performance.now();
  observer.phase(phase, 'routine');
  observer.watch((columns) => line(performance.now() - begun).slice(0, columns));
  try {
    return await work();
  } finally {
    observer.end();
  }
}
