/**
 * Starts and ends the worker processes of pool.ts, and decides how much memory each gets. The processes together must
 * fit into the machine or container, and a simulation that leaks must overflow only its own heap.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { moduleBeside } from '../../base/module-url.ts';
import { MIB, memoryLimit } from '../../base/threads/memory.ts';

/** The time that a process gets to exit after its channel was closed. */
const EXIT_MS = 500;

/** The share of the machine's or container's memory for all worker processes together. */
const MEMORY_SHARE = 0.75;
const HEAP_MIB_MIN = 128;
const HEAP_MIB_MAX = 2048;
/** The memory that a process needs besides its heap: Node.js itself, compiled code and new objects. */
const OVERHEAD_MIB = 160;
/** The share of its heap that a process may fill before V8 first collects old objects. */
const INITIAL_HEAP_SHARE = 1 / 8;
/** A later Node.js gets no tuning flags. It may have dropped one of them, and would then refuse to start. */
const NEWEST_TUNED_NODE = 26;

/** How many of the wanted processes fit into the memory, and how large the heap of each can be. */
export function fitIntoMemory(jobs: number): { readonly width: number; readonly heapMib: number } {
  const totalMib = (MEMORY_SHARE * memoryLimit()) / MIB;
  const width = Math.min(jobs, Math.max(1, Math.floor(totalMib / (HEAP_MIB_MIN + OVERHEAD_MIB))));
  const heapMib = Math.max(HEAP_MIB_MIN, Math.floor(totalMib / width) - OVERHEAD_MIB);
  return { width, heapMib: Math.min(HEAP_MIB_MAX, heapMib) };
}

export interface ForkOptions {
  readonly heapMib: number;
  /** Whether V8 will count the code that runs. */
  readonly coverage: boolean;
}

export function forkWorker({ heapMib, coverage }: ForkOptions): ChildProcess {
  return fork(fileURLToPath(moduleBeside(import.meta.url, './pool-worker')), {
    execArgv: [...process.execArgv, ...listV8Flags(heapMib)],
    // Code from the compile cache has no coverage counters.
    env: coverage ? { ...process.env, NODE_DISABLE_COMPILE_CACHE: '1' } : process.env,
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  });
}

/**
 * The heap limit, and flags for speed. Each run creates all of its objects anew. The flags let V8 learn the shapes of
 * these objects early, and keep what it has learnt from one run to the next.
 */
function listV8Flags(heapMib: number): string[] {
  const heapLimit = `--max-old-space-size=${heapMib}`;
  if (Number.parseInt(process.versions.node) > NEWEST_TUNED_NODE) return [heapLimit];
  return [
    heapLimit,
    `--initial-old-space-size=${Math.ceil(Math.min(heapMib, HEAP_MIB_MAX) * INITIAL_HEAP_SHARE)}`,
    // V8 would forget an unused shape (a "map") after very few garbage collections, and so between two runs.
    '--retain-maps-for-n-gc=50',
    '--no-flush-bytecode',
    '--no-lazy-feedback-allocation',
    // Without this flag, V8 optimises and deoptimises a `for…in` loop over numeric keys again and again.
    '--no-enable-enumerated-keyed-access-bytecode',
  ];
}

/** Closes the channel, which makes the process exit. Kills the process if it is still there after `EXIT_MS`. */
export async function endProcess(child: ChildProcess): Promise<void> {
  // A late event must not settle the task of the next process.
  child.removeAllListeners('message').removeAllListeners('close');
  const hasExited = child.exitCode !== null || child.signalCode !== null;
  if (child.pid === undefined || hasExited) return;
  const timer = setTimeout(() => child.kill('SIGKILL'), EXIT_MS);
  const exited = once(child, 'exit');
  if (child.connected) child.disconnect();
  await exited;
  clearTimeout(timer);
}
