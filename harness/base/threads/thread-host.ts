/**
 * The process around a thread of `startThreadApart` (thread.ts). It only passes messages on, so it stays free to watch
 * the memory, and to end with its parent.
 */
import { startThread, type HostMessage, type HostStart, type Thread } from './thread.ts';

const send = (message: HostMessage<unknown>): void => void process.send?.(message);
let thread: Thread<unknown> | undefined;

function start({ module, ...options }: HostStart): Thread<unknown> {
  return startThread(module, {
    ...options,
    onMessage: (response) => send({ response }),
    onEnded: (why) => send({ why }),
  });
}

process.on('message', (message) => {
  if (thread === undefined) thread = start(message as HostStart);
  else if (message === 'idle') thread.idle();
  else thread.post(message);
});
// Ctrl-C reaches all processes of a terminal. The parent decides when this one ends.
process.on('SIGINT', () => undefined);
// The parent may have died while this module was loading.
if (!process.connected) process.exit();
// `process.exit` would wait for a thread that is blocked on its input.
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
