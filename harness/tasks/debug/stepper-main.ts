/**
 * The thread that steps the main thread into a turn; see first-line.ts. The main thread could do that to itself, but
 * Node.js would then take it for paused, and `inspector.waitForDebugger` would never return.
 */
import { Session, type Debugger } from 'node:inspector';
import { insideThread } from '../../base/threads/thread.ts';
import type { PausedFrame } from '../../runtimes/sim/guard/run-away.ts';

export interface StepPlan {
  /** While a chosen turn runs, its position among them, from 1. The main thread writes it. */
  readonly inTurn: Int32Array;
  /** 1 once such a turn has run a library, and 2 once it has run the program's own code. This thread writes it. */
  readonly found: Int32Array;
  /** The URL of the built-in targets' folder. */
  readonly targets: string;
  readonly isBuiltIn: boolean;
  /** How many steps in the program's own code to list. */
  readonly steps: number;
}

/** The thread answers twice: with nothing when it is ready, and with its result when it is asked. */
export type Steps = (PausedFrame & { readonly location: Debugger.Location; readonly turn: number })[];

const HARNESS = new URL('../../', import.meta.url).href;
const WHOLE_SCRIPT = [{ lineNumber: 0, columnNumber: 0 }];

const { data, post, listen } = insideThread<StepPlan, undefined, Steps>();
const session = new Session();
const urls = new Map<string, string>();
const own: Steps = [];
const inLibrary: Steps = [];

/** A library may only pass a message on, so its line counts only if the turn comes to no other. */
function isLibrary(url: string): boolean {
  const { targets, isBuiltIn } = data;
  return url.startsWith(targets)
    ? !isBuiltIn || url.startsWith(`${targets}lib/`)
    : url.includes('/node_modules/');
}

/** Looks at the top frame of a pause, and returns whether to step on. */
function needsStep({ location, functionName }: Debugger.CallFrame): boolean {
  const turn = Atomics.load(data.inTurn, 0);
  if (turn === 0 || own.length === data.steps) return false;
  const file = urls.get(location.scriptId) ?? '';
  if (file.startsWith('file:') && !file.startsWith(HARNESS)) {
    const step = { function: functionName, file, location, turn };
    if (!isLibrary(file)) {
      Atomics.store(data.found, 0, 2);
      return own.push(step) < data.steps;
    }
    Atomics.compareExchange(data.found, 0, 0, 1);
    inLibrary[0] ??= step;
  }
  // Later steps skip this script. The one that begins the stepping has no name, and is needed again.
  if (file !== '')
    session.post('Debugger.setBlackboxedRanges', { scriptId: location.scriptId, positions: WHOLE_SCRIPT });
  return true;
}

listen(() => {
  session.post('Debugger.disable', () => post([...own, ...inLibrary]));
});
session.connectToMainThread();
session.on('Debugger.scriptParsed', ({ params }) => urls.set(params.scriptId, params.url));
session.on('Debugger.paused', ({ params }) => {
  session.post(needsStep(params.callFrames[0]) ? 'Debugger.stepInto' : 'Debugger.resume');
});
session.post('Debugger.enable', () => post([]));
