/**
 * Exit code 0 comes only from a verdict. A user's code shares its process with the harness, and could end it with 0 in
 * three ways: by `process.exit()`, by setting `process.exitCode`, or by awaiting a promise that never settles.
 *
 * Where there are clusters to remove or other tests to run, `process.exit()` throws. The caller may swallow that error,
 * so the guarded work is aborted and rejects as well. Threads and the processes of a pool just end, and say why.
 */
import { EXIT, UsageError } from '../errors.ts';
import { type StackFrame, isOfHarness, isOfNode, isOfPackage, placeName, stackHere } from '../stack.ts';

const STDERR = 2;
/** The exit code of Node.js for a top-level `await` that never ends. */
const UNSETTLED_AWAIT = 13;
export const NEVER_SETTLES =
  'a promise never settles, and nothing else is left to run. Look for an `await` whose promise is never resolved';

interface Guard {
  /** Called when the work calls `process.exit()`. */
  readonly refuse: (error: UsageError) => void;
  /** Called when the event loop runs empty before the work has ended. */
  readonly abandon: (error: UsageError) => void;
}

/** The work in progress, innermost last. */
const guards: Guard[] = [];
const command = new AbortController();
let isCommand = false;
let isIntercepted = false;
let finalCode: number | undefined;

/** Aborts when a user's code tries to end the command. Its reason is a UsageError. */
export const exitRefused = command.signal;

/** Replaces `process.exit` for good, because modules keep references to it. Outside guarded work it acts as usual. */
export function interceptExit(): void {
  if (isIntercepted) return;
  isIntercepted = true;
  const realExit = process.exit.bind(process);
  process.exit = (...given) => {
    if (finalCode !== undefined) return realExit(finalCode);
    // A test runner may end its own process, for example after a timeout.
    if (guards.length === 0 || (!isCommand && findCallers().every(isOfPackage))) return realExit(...given);
    const error = new UsageError(describeExit());
    for (const { refuse } of guards) refuse(error);
    throw error;
  };
  process.on('beforeExit', () => {
    const innermost = guards.at(-1);
    // In a new turn of the event loop, so that this event comes again if the outer work is stuck too.
    if (innermost !== undefined) setImmediate(innermost.abandon, new UsageError(NEVER_SETTLES));
  });
  process.on('exit', (code) => {
    if (guards.length === 0 || finalCode !== undefined || code !== 0) return;
    process.getBuiltinModule('node:fs').writeSync(STDERR, `splitbrain: ${describeExit()}\n`);
    setFinalExitCode(EXIT.usage);
  });
}

/**
 * Does work that runs a user's code. If that calls `process.exit()`, the signal aborts, and the result is a UsageError
 * once the work has cleaned up. Also rejects if the event loop runs empty.
 */
export async function guardExit<T>(work: (refused: AbortSignal) => Promise<T>): Promise<T> {
  const { promise: stuck, reject } = Promise.withResolvers<never>();
  const { signal, release } = addGuard(reject);
  try {
    return await Promise.race([work(signal), stuck]);
  } finally {
    release();
  }
}

export function guardExitSync<T>(work: () => T): T {
  const { release } = addGuard(() => undefined);
  try {
    return work();
  } finally {
    release();
  }
}

/** Like `guardExit`, for a command of splitbrain. The process is its own, so not even a package may end it. */
export function guardCommand<T>(work: () => Promise<T>): Promise<T> {
  isCommand = true;
  finalCode = undefined;
  return guardExit((refused) => {
    refused.addEventListener('abort', () => {
      // An error that follows from the refusal must not cut the clean-up short, nor reach a listener that exits again.
      process.removeAllListeners('uncaughtException').on('uncaughtException', () => undefined);
      command.abort(refused.reason);
    });
    return work();
  });
}

/** `release` throws if an exit was refused. */
function addGuard(abandon: Guard['abandon']): { signal: AbortSignal; release: () => void } {
  interceptExit();
  const refused = new AbortController();
  const guard: Guard = { refuse: (error) => refused.abort(error), abandon };
  guards.push(guard);
  const release = (): void => {
    guards.splice(guards.indexOf(guard), 1);
    refused.signal.throwIfAborted();
  };
  return { signal: refused.signal, release };
}

/** The process will end with this code, whatever a user's timers and listeners do until then. */
export function setFinalExitCode(code: number): void {
  finalCode = code;
  process.exitCode = code;
  process.on('exit', () => (process.exitCode = code));
}

/** The harness's own way to end its process. */
export function exitNow(code: number): never {
  setFinalExitCode(code);
  process.exit(code);
}

/** Calls `report` with the reason if a user's code ends this thread or process. It must be synchronous. */
export function onUserExit(report: (why: string) => void): void {
  process.on('exit', (code) => {
    const isCalled = stackHere().some((frame) => isOfNode(frame) && frame.function === 'exit');
    if (finalCode !== undefined) return;
    if (isCalled) report(describeExit());
    else if (code === UNSETTLED_AWAIT) report(NEVER_SETTLES);
  });
}

function findCallers(): StackFrame[] {
  return stackHere().filter((frame) => frame.file !== '' && !isOfNode(frame) && !isOfHarness(frame));
}

/** Names the call that is on the stack. If a package makes it, also names the user's line that led there. */
function describeExit(): string {
  const callers = findCallers();
  const userFrame = callers.find((frame) => !isOfPackage(frame));
  const place = callers.length === 0 ? 'a callback' : placeName(callers[0]);
  const origin =
    userFrame === undefined || userFrame === callers[0] ? '' : ` (called from ${placeName(userFrame)})`;
  return (
    `${place}${origin} calls process.exit(), which would end the test without a verdict. ` +
    "Throw an error instead, or put a script's code under `if (import.meta.main)`"
  );
}
