/**
 * The second thread of a real node, in which the program's functions run. It loads the node's own bundle again. Its
 * heap is limited, so that a function that uses up memory ends the thread and not the node. The next call starts a new
 * thread.
 */
import { oneAtATime } from '../../base/settle.ts';
import { insideThread, startThread, type Thread } from '../../base/threads/thread.ts';
import type { Logged } from '../assertions.ts';
import { copyFunctionData, FunctionRunner, type FunctionCall } from './function-runner.ts';
import type { FunctionData, FunctionOutcome, NodeFunctions, NodeProgram } from '../program.ts';

/** The thread's share of the node's memory. The rest is for Node.js, the main thread, and buffers. */
const HEAP_SHARE = 5 / 16;
const HEAP_MIB_MAX = 1024;
/** Size of V8's young generation. The default would take most of a small container's memory. */
const YOUNG_MIB = 24;

/** Indexes of the latest call's progress: the number of its steps, and 1 once the thread has begun it. */
const STEPS = 0;
const HAS_BEGUN = 1;

export class FunctionThread implements NodeFunctions {
  /** Shared with the thread, and so readable after its death. It has the elements `STEPS` and `HAS_BEGUN`. */
  readonly #progress = new Uint32Array(new SharedArrayBuffer(2 * Uint32Array.BYTES_PER_ELEMENT));
  #thread: Thread<FunctionCall> | undefined;
  #settle: (outcome: FunctionOutcome) => void = () => undefined;
  readonly #enqueue = oneAtATime();
  readonly #logged: (entry: Logged) => void;

  /** @param logged receives what the assertions in functions log */
  constructor(logged: (entry: Logged) => void) {
    this.#logged = logged;
  }

  run(name: string, given: FunctionData, deadlineMs: number): Promise<FunctionOutcome> {
    const input = copyFunctionData(given);
    const call = (settle: (outcome: FunctionOutcome) => void): void => {
      this.#settle = settle;
      this.#progress.fill(0);
      this.#thread ??= this.#start();
      this.#thread.post({ name, input, deadlineMs }, listTransferables(input));
    };
    return this.#enqueue(() => new Promise(call));
  }

  #start(): Thread<FunctionCall> {
    const limitMib = (process.constrainedMemory() || Infinity) / 2 ** 20;
    const heapMib = Math.min(HEAP_MIB_MAX, Math.floor(HEAP_SHARE * limitMib));
    return startThread<FunctionCall, FunctionOutcome | Logged>(import.meta.url, {
      data: this.#progress,
      heapMib,
      isUnwatched: true,
      youngMib: YOUNG_MIB,
      onMessage: (message) => ('kind' in message ? this.#settle(message) : this.#logged(message)),
      onEnded: (why) => {
        this.#thread = undefined;
        const steps = this.#progress[STEPS];
        // The thread ended before the call began, perhaps for lack of descriptors. The function is not to blame.
        if (this.#progress[HAS_BEGUN] === 0)
          throw new Error(`the thread for functions does not work: ${why}`);
        this.#settle(
          why.includes('out of memory')
            ? { kind: 'out-of-memory', error: `needed more than ${heapMib} MiB of memory`, steps }
            : { kind: 'threw', error: `ended early: ${why}`, steps },
        );
      },
    });
  }
}

/**
 * The thread's main function. It returns a log that posts to the main thread, since buffered output dies with a thread.
 */
export function serveFunctions({ functions = {} }: NodeProgram): (...entry: Logged) => void {
  const { data, listen, post } = insideThread<Uint32Array, FunctionCall, FunctionOutcome | Logged>();
  const runner = new FunctionRunner(functions, data.subarray(STEPS, STEPS + 1));
  listen((call) => {
    data[HAS_BEGUN] = 1;
    const outcome = runner.run(call);
    post(outcome, outcome.kind === 'returned' ? listTransferables(outcome) : []);
  });
  return (...entry) => post(entry);
}

/** The buffers to transfer to the other thread. The data must be a copy. */
function listTransferables({ blocks = [] }: FunctionData): ArrayBuffer[] {
  return blocks.map(({ buffer }) => buffer as ArrayBuffer);
}
