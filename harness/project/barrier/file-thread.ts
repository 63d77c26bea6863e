/**
 * Installs a filter that also holds the calls which change files, with a thread that receives all held calls
 * (file-thread-main.ts). The supervisor's thread cannot receive them: Node wakes it with a `write`, which the filter
 * holds, while keeping a lock that the supervisor needs.
 */
import assert from 'node:assert/strict';
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';
import { moduleBeside } from '../../base/module-url.ts';
import { HELD_FILE_CALLS } from './file-calls.ts';
import { installFilter } from './seccomp.ts';

/** Generous, because it only guards against a hang. */
const START_MS_MAX = 60_000;

export interface FileThreadData {
  readonly directory: string;
  /** The thread sets `isReady` to 1, and then waits for the filter's descriptor in `listener`. */
  readonly isReady: Int32Array<SharedArrayBuffer>;
  readonly listener: Int32Array<SharedArrayBuffer>;
  /** Gets the calls about sockets, each as a `ForwardedCall`. */
  readonly supervisor: MessagePort;
}

export type ForwardedCall = readonly [listener: number, notification: Uint8Array];

const createCell = (): Int32Array<SharedArrayBuffer> =>
  new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));

/** Returns the port at which the calls about sockets arrive. */
export function installFileFilter(directory: string): MessagePort {
  const { port1, port2 } = new MessageChannel();
  const data: FileThreadData = {
    directory,
    isReady: createCell(),
    listener: createCell(),
    supervisor: port1,
  };
  const main = new URL(moduleBeside(import.meta.url, './file-thread-main'));
  new Worker(main, { workerData: data, transferList: [port1] }).unref();
  assert(Atomics.wait(data.isReady, 0, 0, START_MS_MAX) !== 'timed-out', 'the thread for files starts');
  Atomics.store(data.listener, 0, installFilter(HELD_FILE_CALLS));
  Atomics.notify(data.listener, 0);
  return port2;
}
