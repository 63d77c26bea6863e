/** The thread that responds to the held calls about files (file-thread.ts). It never returns to its event loop. */
import { flushCompileCache } from 'node:module';
import { workerData } from 'node:worker_threads';
import { checkFileCall } from './file-calls.ts';
import type { FileThreadData, ForwardedCall } from './file-thread.ts';
import { HeldCall, receiveNotification } from './seccomp.ts';

const { directory, isReady, listener: cell, supervisor } = workerData as FileThreadData;
// Node writes the cache only in an ordinary exit, which this process never has.
flushCompileCache();
// The main thread waits for this signal, and then installs the filter and stores its descriptor.
Atomics.store(isReady, 0, 1);
Atomics.notify(isReady, 0);
Atomics.wait(cell, 0, 0);
const listener = Atomics.load(cell, 0);
for (;;) {
  const notification = receiveNotification(listener);
  if (notification === undefined) continue;
  const call = new HeldCall(listener, notification);
  if (call.name === undefined) call.respond(checkFileCall(call, directory));
  else supervisor.postMessage([listener, notification] satisfies ForwardedCall, []);
}
