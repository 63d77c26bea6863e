/**
 * The thread that steps the main thread into a turn; see first-line.ts. The main thread could do that to itself, but
 * Node.js would then take it for paused, and `inspector.waitForDebugger` would never return.
 */
import { Session, type Debugger } from 'node:inspector';
import { insideThread } from '../../base/threads/thread.ts';
import type { PausedFrame } from '../../simulator/guard/run-away.ts';

export interface StepPlan {
  /** 1 while a chosen turn runs. The main thread writes it. */
  readonly inTurn: Int32Array;
  /** 1 once such a turn has run code of the program. This thread writes it. */
  readonly found: Int32Array;
  /** The URL of the built-in targets' folder. */
  readonly targets: string;
  readonly isBuiltIn: boolean;
}

/** The thread sends undefined when it is ready, and the result when the main thread asks for it. */
export type FirstFrame = (PausedFrame & { readonly location: Debugger.Location }) | undefined;

const HARNESS = new URL('../../', import.meta.url).href;
const WHOLE_SCRIPT = [{ lineNumber: 0, columnNumber: 0 }];

const { data, post, listen } = insideThread<StepPlan, undefined, FirstFrame>();
const session = new Session();
const urls = new Map<string, string>();
let bestFrame: FirstFrame;

/** A library may only forward a message, so a line in it is chosen only if the turn reaches no other line. */
function isLibrary(url: string): boolean {
  const { targets, isBuiltIn } = data;
  return url.startsWith(targets)
    ? !isBuiltIn || url.startsWith(`${targets}lib/`)
    : url.includes('/node_modules/');
}

/** Looks at the top frame of a pause, and returns whether to step on. */
function needsStep({ location, functionName }: Debugger.CallFrame): boolean {
  if (Atomics.load(data.inTurn, 0) === 0 || (bestFrame !== undefined && !isLibrary(bestFrame.file)))
    return false;
  const file = urls.get(location.scriptId) ?? '';
  if (file.startsWith('file:') && !file.startsWith(HARNESS)) {
    Atomics.store(data.found, 0, 1);
    if (bestFrame === undefined || !isLibrary(file)) bestFrame = { function: functionName, file, location };
    if (!isLibrary(file)) return false;
  }
  // Blackboxing makes later steps skip this script. The unnamed script with the `debugger` statement must still pause.
  if (file !== '')
    session.post('Debugger.setBlackboxedRanges', { scriptId: location.scriptId, positions: WHOLE_SCRIPT });
  return true;
}

listen(() => {
  session.post('Debugger.disable', () => post(bestFrame));
});
session.connectToMainThread();
session.on('Debugger.scriptParsed', ({ params }) => urls.set(params.scriptId, params.url));
session.on('Debugger.paused', ({ params }) => {
  session.post(needsStep(params.callFrames[0]) ? 'Debugger.stepInto' : 'Debugger.resume');
});
session.post('Debugger.enable', () => post(undefined));
