/**
 * Provides the thread in which checkers work. Starting its process costs more than checking a short run, so a thread
 * that has ended its work cleanly waits for the next run of the same target. It loads the user's files again for each
 * run, so their variables do not carry over.
 */
import { moduleBeside } from '../../base/module-url.ts';
import { MIB, memoryLeft } from '../../base/threads/memory.ts';
import { type ThreadApart, startThreadApart } from '../../base/threads/thread.ts';
import type { CheckResult } from '../../store/results.ts';

export interface CheckWork {
  /** The serialized PackedRequest. The process around the thread passes it on without decoding it. */
  readonly request: Uint8Array;
  /** The index of the first checker to run. */
  readonly first: number;
  readonly timeoutMs: number;
}

/** Each result is sent as it comes, so that it is not lost at the deadline. */
type Progress =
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

export type CheckMessage = Progress | { readonly kind: 'crashed'; readonly why: string };

interface Check {
  readonly targetModule: string;
  readonly work: CheckWork;
  /** The packed history. */
  readonly blocks: readonly Uint8Array[];
  readonly onMessage: (message: Progress) => void;
  readonly onEnded: (why: string) => void;
}

export interface CheckThread {
  /** Ends the check, whatever it is doing. No callback is called afterwards. */
  release(): void;
}

/** Beyond this heap the checks are `unknown`. */
const HEAP_MIB = 4096;
const YOUNG_MIB = 24;
/** A waiting thread must not take memory that a run or its report needs. */
const FREE_BYTES_MIN = 1024 * MIB;
/** Only a new process learns how much memory this one has taken, which matters for a long history. */
const LONG_HISTORY_BYTES = MIB;

let spare: CheckProcess | undefined;

class CheckProcess {
  readonly key: string;
  readonly thread: ThreadApart<CheckWork>;
  onMessage: (message: CheckMessage) => void = () => undefined;

  constructor(key: string) {
    this.key = key;
    this.thread = startThreadApart<CheckWork, CheckMessage>(moduleBeside(import.meta.url, './check-worker'), {
      data: undefined,
      hasInput: true,
      heapMib: HEAP_MIB,
      youngMib: YOUNG_MIB,
      onMessage: (message) => this.onMessage(message),
      onEnded: (why) => this.onMessage({ kind: 'crashed', why }),
    });
  }
}

export function startCheck({ targetModule, work, blocks, onMessage, onEnded }: Check): CheckThread {
  // A new process would inherit the directory and the variables as they are now.
  const key = JSON.stringify([targetModule, process.cwd(), process.env]);
  const isLong = blocks.reduce((sum, { length }) => sum + length, 0) > LONG_HISTORY_BYTES;
  if (spare?.key !== key || isLong || !hasRoom()) endSpare();
  const reused = takeSpare();
  let current = reused ?? new CheckProcess(key);
  let last: CheckMessage | undefined;

  function begin(): void {
    current.onMessage = take;
    current.thread.post(work);
    for (const bytes of blocks) current.thread.write(bytes);
  }

  function take(message: CheckMessage): void {
    // Some files cannot be loaded twice, such as one that registers a model with a package.
    if (message.kind === 'crashed' && current === reused && last === undefined) {
      void current.thread.end();
      current = new CheckProcess(key);
      begin();
      return;
    }
    last = message;
    if (message.kind === 'crashed') onEnded(message.why);
    else onMessage(message);
  }

  begin();
  return {
    release() {
      if (last?.kind === 'result' && last.isReusable && hasRoom()) keepSpare(current);
      else void current.thread.end();
    },
  };
}

function hasRoom(): boolean {
  return memoryLeft() > FREE_BYTES_MIN;
}

function keepSpare(done: CheckProcess): void {
  endSpare();
  spare = done;
  // Without work, a thread can only report its crash.
  done.onMessage = endSpare;
  done.thread.idle();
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
