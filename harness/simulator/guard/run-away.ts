/**
 * Catches a node whose code never returns, because of an endless loop or an endless chain of microtasks. A second
 * thread watches the heartbeat `pulse` (blame.ts). When one event uses too much CPU time, that thread pauses the main
 * thread like a debugger, and calls `reportAndExit` there. A sleeping machine or a breakpoint uses no CPU time.
 *
 * JavaScript cannot be taken out of a loop safely: `Runtime.terminateExecution` corrupts the state of Node.js. So the
 * process must end, which is why searches run in child processes.
 */
import { closeSync, openSync, writeSync } from 'node:fs';
import { devNull } from 'node:os';
import { isMainThread } from 'node:worker_threads';
import { EXIT, messageOf } from '../../base/errors.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { formatDuration, NANOS_PER_MS } from '../../base/time.ts';
import { beginEvent, currentOwner, pulse } from './blame.ts';
import { runOnHost } from './host.ts';
import { isOfHarness, isOfNode, isOfPackage, placeName, sourceOf } from '../../base/stack.ts';
import type { ScriptLocation } from '../../base/stack.ts';
import { exitNow } from '../../base/threads/exit-guard.ts';
import { startThread } from '../../base/threads/thread.ts';

export interface RunAway {
  /** One sentence, with the innermost line of the program. */
  readonly summary: string;
  readonly stack: readonly string[];
}

/** A stack frame of the main thread. Only that thread has the source maps. */
export interface PausedFrame {
  readonly function: string;
  readonly file: string;
  readonly location: ScriptLocation;
}

export interface WatchPlan {
  readonly pulse: Int32Array;
  /** Processor time that one event may take, in the first element. */
  readonly limitMs: Int32Array;
  /** The limit applies only while the first element is 0. */
  readonly suspensions: Int32Array;
  /** Property of `globalThis` that the watcher calls in the main thread, with the stack. */
  readonly ended: string;
}

const LIMIT_MS = 5000;
const STACK_FRAMES_MAX = 8;
const REPORT_FUNCTION = 'splitbrain: a node did not give way';
const STDERR = 2;

const limitMs = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)).fill(LIMIT_MS);
const suspensions = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));

let isWatched = false;
let report = ({ summary, stack }: RunAway): void => {
  const lines = [`splitbrain: ${summary}`, ...stack.map((line) => `    at ${line}`)];
  writeSync(STDERR, `\n${lines.join('\n')}\n`);
};

/**
 * Sets a handler that reports an endless loop in place of the message on stderr. The process ends when the handler
 * returns, so the handler must be synchronous. A short message to a parent process still arrives.
 */
export function onRunAway(handler: (runAway: RunAway) => void): void {
  report = handler;
}

/** Processor time that one event may take; default: 5000 ms. */
export function limitEvents(ms: number): void {
  limitMs[0] = ms;
}

/** Does the work without a limit. A debugger uses processor time in the middle of an event. */
export async function withoutEventLimit<T>(work: () => Promise<T>): Promise<T> {
  Atomics.add(suspensions, 0, 1);
  try {
    return await work();
  } finally {
    Atomics.sub(suspensions, 0, 1);
  }
}

export function watchForRunAways(): void {
  // The watcher can stop only the main thread.
  if (isWatched || !isMainThread) return;
  isWatched = true;
  Object.assign(globalThis, {
    [REPORT_FUNCTION]: (stack: PausedFrame[]) => runOnHost(undefined, () => reportAndExit(stack)),
  });
  const plan: WatchPlan = { pulse, limitMs, suspensions, ended: REPORT_FUNCTION };
  startThread(moduleBeside(import.meta.url, './run-away-watcher'), {
    data: plan,
    isUnwatched: true,
    onMessage: () => undefined,
    // Simulations also work without the watcher.
    onEnded: () => undefined,
  }).unref();
}

/** Called by the watcher in the middle of the loop. Returns only if the node has yielded at the last moment. */
function reportAndExit(stack: readonly PausedFrame[]): void {
  const owner = currentOwner();
  if (owner === undefined) return;
  // The code from here on belongs to the harness.
  beginEvent();
  const userFrames = stack
    .map((frame) => ({ function: frame.function, ...sourceOf(frame.file, frame.location) }))
    .filter((place) => !isOfNode(place) && !isOfHarness(place));
  // A loop that calls a package is usually paused inside the package. Name the user's own frame first.
  const firstOwnIndex = userFrames.findIndex((place) => !isOfPackage(place));
  const packageFrame = userFrames.splice(0, firstOwnIndex).at(0);
  const inside = packageFrame === undefined ? '' : `, which has called ${placeName(packageFrame)}`;
  const node = owner.id;
  const atMs = owner.now / NANOS_PER_MS;
  const where = `${userFrames[0]?.function ?? ''} (${placeName(userFrames[0])})`.trimStart();
  try {
    report({
      // Stored runs keep only this sentence, and history/failure-name.ts reads the frame from it.
      summary:
        `${node} is blocking the event loop: since ${formatDuration(atMs)} of simulated time it has been ` +
        `running without returning, in ${where}${inside}. Look for an infinite loop there.`,
      stack: userFrames
        .slice(0, STACK_FRAMES_MAX)
        .map((place) => `${place.function} (${placeName(place)})`.trimStart()),
    });
  } catch (error) {
    writeSync(STDERR, `splitbrain: ${node} is blocking the event loop; ${messageOf(error)}\n`);
  }
  process.once('exit', muteStderr);
  exitNow(EXIT.invalid);
}

/** Silences stderr. On exit, Node.js would print a misleading "Waiting for the debugger to disconnect". */
function muteStderr(): void {
  closeSync(STDERR);
  // The new descriptor gets the number that has just become free.
  openSync(devNull, 'w');
}
