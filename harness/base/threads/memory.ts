/** Measures free memory and recognizes out-of-memory errors, so that work can be ended before the kernel kills it. */
import { freemem, totalmem } from 'node:os';

export const MIB = 2 ** 20;

/** Why work has ended. It completes "the check ended early: …". */
export const OUT_OF_MEMORY =
  'it ran out of memory. Use a machine or container with more memory and no low --max-old-space-size, ' +
  'or a shorter history';

/** Whether the reason for an unknown verdict is `OUT_OF_MEMORY`. Journals store the reason only as text. */
export const isOutOfMemoryReason = (reason: string): boolean => reason.includes(OUT_OF_MEMORY);

/** The words of V8, Node.js and C++ when the heap is full, or an array, a table or a text cannot grow. */
const OUT_OF_MEMORY_MESSAGES = [
  /out of memory|allocation failed|invalid size error|bad_alloc|ENOMEM/,
  /(Map|Set) maximum size|Invalid typed array length: \d|Invalid string length|string longer than/,
];

/** Whether an error, or the standard error of a crashed process, reports a lack of memory. */
export function isOutOfMemory(error: unknown): boolean {
  if (!(error instanceof Error))
    return typeof error === 'string' && OUT_OF_MEMORY_MESSAGES.some((pattern) => pattern.test(error));
  // These messages may quote a user's file.
  return isOutOfMemory(['UsageError', 'SyntaxError'].includes(error.name) ? error.cause : error.message);
}

/** The memory of the machine or of the container, in bytes. */
export function memoryLimit(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Infinity);
}

/**
 * Bytes that this process can still take. `process.availableMemory` would count a container's cached files as used.
 *
 * @param othersBytes what other processes of the container are known to use
 */
export function memoryLeft(othersBytes = 0): number {
  // Other systems than Linux do not count their caches as free.
  const free = process.platform === 'linux' ? freemem() : Infinity;
  return Math.min(free, memoryLimit() - othersBytes - process.memoryUsage.rss());
}

/** A shorter history leaves too little garbage to be worth the time of a collection. */
const LONG_HISTORY_MIN = 1e6;

/**
 * Returns unused memory to the system between two steps of the work on a long history. By itself, V8 lets a heap grow
 * to several times its content, and keeps it while the process waits for another.
 */
export function releaseMemory(history: { readonly length: number }): void {
  if (history.length < LONG_HISTORY_MIN) return;
  // The flag affects only contexts that are made later.
  process.getBuiltinModule('node:v8').setFlagsFromString('--expose-gc');
  const collect = process.getBuiltinModule('node:vm').runInNewContext('globalThis.gc') as typeof gc;
  collect?.({ type: 'major', execution: 'sync', flavor: 'last-resort' });
}
