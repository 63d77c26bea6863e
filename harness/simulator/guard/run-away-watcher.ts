/**
 * The watchdog thread for nodes that never yield; see run-away.ts. It writes to stderr directly, since the output of a
 * worker goes through the main thread, which hangs.
 */
import { writeSync } from 'node:fs';
import { Session, type Debugger } from 'node:inspector';
import { isOfHarness, isOfNode, pathOf } from '../../base/stack.ts';
import { insideThread } from '../../base/threads/thread.ts';
import { usedCpuMs } from '../../node/clock.ts';
import type { PausedFrame, WatchPlan } from './run-away.ts';

const STDERR = 2;
const TICK_MS = 100;
const STOP_TIMEOUT_MS = 10_000;
/** Maximum debugger steps to get the main thread into the program's code. */
const STEPS_MAX = 100;

const { pulse, limitMs, suspensions, ended } = insideThread<WatchPlan>().data;

let lastBeat = 0;
let cpuMsAtLastBeat = 0;
/** Set while the main thread is being stopped. This timer ends the process unless it exits first. */
let killTimer: NodeJS.Timeout | undefined;

setInterval(() => {
  const beat = Atomics.load(pulse, 0);
  const isNodeRunning = beat % 2 !== 0;
  const isSuspended = Atomics.load(suspensions, 0) > 0;
  const cpuMs = usedCpuMs(process.cpuUsage());
  if (beat !== lastBeat || !isNodeRunning || isSuspended) {
    lastBeat = beat;
    cpuMsAtLastBeat = cpuMs;
  } else if (killTimer === undefined && cpuMs - cpuMsAtLastBeat >= Atomics.load(limitMs, 0)) {
    killTimer = setTimeout(kill, STOP_TIMEOUT_MS);
    stopMainThread();
  }
}, TICK_MS);

/** Ends a process that cannot be stopped by the debugger, such as one in a loop of native code. */
function kill(): void {
  writeSync(
    STDERR,
    '\nsplitbrain: a simulated node is blocking the event loop, and its stack could not be captured. Look for ' +
      'an infinite loop.\n',
  );
  process.kill(process.pid, 'SIGKILL');
}

function stopMainThread(): void {
  const session = new Session();
  session.connectToMainThread();
  const files = new Map<string, string>();
  let steps = 0;
  session.on('Debugger.scriptParsed', ({ params }) => files.set(params.scriptId, params.url));
  session.on('Debugger.paused', ({ params }) => {
    if (params.callFrames.length === 0) return;
    const stack = params.callFrames.map((frame) => toPausedFrame(frame, files));
    // Between two microtasks, no code of the program is running.
    if (!stack.some(isProgramFrame) && steps++ < STEPS_MAX) {
      session.post('Debugger.stepInto');
      return;
    }
    const expression = `globalThis[${JSON.stringify(ended)}](${JSON.stringify(stack)})`;
    // The call is not evaluated in the paused frame, because `globalThis` there is the node's own.
    session.post('Runtime.evaluate', { expression }, () => {
      // The call ends the process, and returns only if the node has yielded after all.
      session.disconnect();
      clearTimeout(killTimer);
      killTimer = undefined;
    });
  });
  session.post('Debugger.enable');
  session.post('Debugger.pause');
}

function isProgramFrame({ file }: PausedFrame): boolean {
  return !isOfNode({ file }) && !isOfHarness({ file: pathOf(file) });
}

function toPausedFrame(
  { functionName, location }: Debugger.CallFrame,
  files: Map<string, string>,
): PausedFrame {
  return { function: functionName, file: files.get(location.scriptId) ?? '', location };
}
