/**
 * Starts the thread in which a run's checkers work, and defines the messages to and from it. check-run.ts is the
 * caller, and check-worker.ts is the thread's code. Each thread has a process of its own.
 *
 * Starting that process costs more than checking a short run. So a process that has finished cleanly is kept as the
 * *spare*, and checks the next run of the same target. It loads the user's files again for each run, so their variables
 * do not carry over.
 */
import { moduleBeside } from '../../base/module-url.ts';
import { MIB, memoryLeft } from '../../base/threads/memory.ts';
import { type ThreadApart, startThreadApart } from '../../base/threads/thread.ts';
import type { CheckResult } from '../../store/results.ts';

/** The message that tells a thread to check a run. */
export interface CheckWork {
  /** The serialized PackedRequest. The process around the thread passes it on without decoding it. */
  readonly request: Uint8Array;
  /** The thread skips the checkers before this index, because another thread has begun them. */
  readonly firstCheckerIndex: number;
  readonly timeoutMs: number;
}

/**
 * A thread first sends `plan` with the names of all checkers, and then `begun` and `result` for each checker. Each
 * result is sent at once, so that it is not lost if the thread is ended at the deadline.
 */
type ProgressMessage =
  | { readonly kind: 'plan'; readonly checkers: readonly string[] }
  | { readonly kind: 'begun'; readonly checker: string }
  | {
      readonly kind: 'result';
      readonly checker: string;
      /** Undefined if the checker does not apply. */
      readonly result: CheckResult | undefined;
      /** Whether this was the last checker, and the thread can take another run. */
      readonly isReusable: boolean;
    };

export type CheckMessage = ProgressMessage | { readonly kind: 'crashed'; readonly why: string };

interface StartCheckOptions {
  /** The URL of the target's module. A process is reused only for the same target. */
  readonly targetModule: string;
  readonly work: CheckWork;
  /** The packed history, which is written to the thread's input. */
  readonly historyBlocks: readonly Uint8Array[];
  readonly onMessage: (message: ProgressMessage) => void;
  /** Called if the thread dies. */
  readonly onEnded: (why: string) => void;
}

export interface CheckThread {
  /** Ends the check, whatever it is doing. No callback is called afterwards. */
  release(): void;
}

/** The limit of the thread's heap. A checker that needs more kills the thread, and its verdict is `unknown`. */
const HEAP_MIB = 4096;
/** The size of V8's young generation. A larger size trades memory for fewer garbage collections. */
const YOUNG_GENERATION_MIB = 24;
/** No spare is kept with less free memory than this, because the next run or its report may need the memory. */
const FREE_BYTES_MIN = 1024 * MIB;
/**
 * A history beyond this size never goes to the spare. Its check may need much memory, and a process learns only at its
 * start how much memory the harness has left.
 */
const LONG_HISTORY_BYTES = MIB;

/** The idle process that waits for the next run, if any. */
let spare: CheckProcess | undefined;

/** A process with a checker thread. It outlives a single check, so its listener can be replaced. */
class CheckProcess {
  /** The result of `currentReuseKey` when the process was started. */
  readonly reuseKey: string;
  readonly thread: ThreadApart<CheckWork>;
  onMessage: (message: CheckMessage) => void = () => undefined;

  constructor(reuseKey: string) {
    this.reuseKey = reuseKey;
    this.thread = startThreadApart<CheckWork, CheckMessage>(moduleBeside(import.meta.url, './check-worker'), {
      data: undefined,
      hasInput: true,
      heapMib: HEAP_MIB,
      youngMib: YOUNG_GENERATION_MIB,
      onMessage: (message) => this.onMessage(message),
      onEnded: (why) => this.onMessage({ kind: 'crashed', why }),
    });
  }
}

/** A spare is used only if a new process would have the same target, working directory and environment variables. */
function currentReuseKey(targetModule: string): string {
  return JSON.stringify([targetModule, process.cwd(), process.env]);
}

/** Begins to check a run, in the spare process if that fits, and otherwise in a new process. */
export function startCheck(options: StartCheckOptions): CheckThread {
  const { targetModule, work, historyBlocks, onMessage, onEnded } = options;
  const reuseKey = currentReuseKey(targetModule);
  const historyBytes = historyBlocks.reduce((sum, { length }) => sum + length, 0);
  const doesSpareFit = spare?.reuseKey === reuseKey && historyBytes <= LONG_HISTORY_BYTES;
  if (!doesSpareFit || !hasFreeMemory()) endSpare();
  const reusedProcess = takeSpare();
  let checkProcess = reusedProcess ?? new CheckProcess(reuseKey);
  let lastMessage: CheckMessage | undefined;

  function sendWork(): void {
    checkProcess.onMessage = handleMessage;
    checkProcess.thread.post(work);
    for (const bytes of historyBlocks) checkProcess.thread.write(bytes);
  }

  function handleMessage(message: CheckMessage): void {
    // Some files cannot be loaded twice, such as one that registers a model with a package. So if a reused process
    // crashes before its first message, a new process gets the work.
    const isFirstFromReused = checkProcess === reusedProcess && lastMessage === undefined;
    if (message.kind === 'crashed' && isFirstFromReused) {
      void checkProcess.thread.end();
      checkProcess = new CheckProcess(reuseKey);
      sendWork();
      return;
    }
    lastMessage = message;
    if (message.kind === 'crashed') onEnded(message.why);
    else onMessage(message);
  }

  sendWork();
  return {
    release() {
      const isReusable = lastMessage?.kind === 'result' && lastMessage.isReusable;
      if (isReusable && hasFreeMemory()) keepAsSpare(checkProcess);
      else void checkProcess.thread.end();
    },
  };
}

function hasFreeMemory(): boolean {
  return memoryLeft() > FREE_BYTES_MIN;
}

function keepAsSpare(finished: CheckProcess): void {
  endSpare();
  spare = finished;
  // The only message that an idle thread can send is its crash.
  finished.onMessage = endSpare;
  finished.thread.idle();
  process.on('beforeExit', endSpare);
}

function takeSpare(): CheckProcess | undefined {
  const taken = spare;
  spare = undefined;
  process.off('beforeExit', endSpare);
  return taken;
}

function endSpare(): void {
  void takeSpare()?.thread.end();
}
