/**
 * Starts the thread in which a run's checkers work, and defines the messages to and from it. check-run.ts is the
 * caller, and check-worker.ts is the thread's code. Each thread has a process of its own.
 *
 * Starting that process costs more than checking a short run. So a process that has finished cleanly is kept as the
 * *spare*, and checks the next run of the same target. It loads the user's files again for each run, so their variables
 * do not carry over.
 */
import { sum } from '../../base/collections.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { MIB, memoryLeft } from '../../base/threads/memory.ts';
import type { CheckResult } from '../../store/results.ts';
import { type Crash, type WorkerProcess, startWorkerProcess } from './worker-process.ts';

/** The message that tells a thread to check a run. The packed history follows as the thread's input. */
export interface CheckWork {
  /** The serialized PackedRequest. The process around the thread passes it on without decoding it. */
  readonly request: Uint8Array;
  /** The thread skips the checkers before this index, because another thread has begun them. */
  readonly firstCheckerIndex: number;
  readonly timeoutMs: number;
}

/**
 * A thread first sends `plan` with the names of its checkers, and then a `result` for each of them. Each result is sent
 * at once, so that it is not lost if the thread is ended at the deadline.
 */
export type CheckMessage =
  | { readonly kind: 'plan'; readonly checkers: readonly string[] }
  | {
      readonly kind: 'result';
      /** Undefined if the checker does not apply. */
      readonly result: CheckResult | undefined;
      /** Whether this was the last checker, and the thread can take another run. */
      readonly isReusable: boolean;
    }
  | Crash;

type CheckProcess = WorkerProcess<CheckWork, CheckMessage>;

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
let spare: { readonly worker: CheckProcess; readonly reuseKey: string } | undefined;

/** Begins to check a run, in the spare process if that fits, and otherwise in a new process. */
export class CheckThread {
  /** A spare is used only if a new process would have the same target, working directory and environment variables. */
  readonly #reuseKey: string;
  readonly #work: CheckWork;
  readonly #historyBlocks: readonly Uint8Array[];
  #worker: CheckProcess;
  /** Whether the worker was the spare, and has not responded yet. */
  #isOnTrial: boolean;
  #isReusable = false;

  constructor(targetModule: string, work: CheckWork, historyBlocks: readonly Uint8Array[]) {
    this.#reuseKey = JSON.stringify([targetModule, process.cwd(), process.env]);
    this.#work = work;
    this.#historyBlocks = historyBlocks;
    const isShort = sum(historyBlocks.map(({ length }) => length)) <= LONG_HISTORY_BYTES;
    if (spare?.reuseKey !== this.#reuseKey || !isShort || memoryLeft() <= FREE_BYTES_MIN) endSpare();
    this.#isOnTrial = spare !== undefined;
    this.#worker = this.#sendWork(takeSpare() ?? startProcess());
  }

  async receive(): Promise<CheckMessage> {
    let message = await this.#worker.receive();
    // Some files cannot be loaded twice, such as one that registers a model with a package.
    if (message.kind === 'crashed' && this.#isOnTrial) {
      void this.#worker.end();
      this.#worker = this.#sendWork(startProcess());
      message = await this.#worker.receive();
    }
    this.#isOnTrial = false;
    this.#isReusable = message.kind === 'result' && message.isReusable;
    return message;
  }

  /** Ends the check, whatever it is doing. */
  release(): void {
    if (this.#isReusable && memoryLeft() > FREE_BYTES_MIN) {
      endSpare();
      spare = { worker: this.#worker, reuseKey: this.#reuseKey };
      this.#worker.idle();
      process.on('beforeExit', endSpare);
    } else void this.#worker.end();
  }

  #sendWork(worker: CheckProcess): CheckProcess {
    worker.post(this.#work);
    for (const bytes of this.#historyBlocks) worker.write(bytes);
    return worker;
  }
}

function startProcess(): CheckProcess {
  const options = { data: undefined, hasInput: true, heapMib: HEAP_MIB, youngMib: YOUNG_GENERATION_MIB };
  return startWorkerProcess(moduleBeside(import.meta.url, './check-worker'), options);
}

function takeSpare(): CheckProcess | undefined {
  const taken = spare?.worker;
  spare = undefined;
  process.off('beforeExit', endSpare);
  return taken;
}

function endSpare(): void {
  void takeSpare()?.end();
}
