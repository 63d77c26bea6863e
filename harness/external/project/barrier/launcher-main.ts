/**
 * A thread of the barrier's process. A seccomp filter holds for one thread and its children, so this thread starts the
 * command, while the main thread can still connect.
 */
import { spawn } from 'node:child_process';
import { flushCompileCache } from 'node:module';
import { parentPort, workerData } from 'node:worker_threads';
import type { EnclosedCommand } from './protocol.ts';
import { installFilter } from './seccomp.ts';

export type LauncherMessage =
  | { readonly listener: number; readonly pid: number | undefined }
  | { readonly exit: number | NodeJS.Signals };

const { command, args, user, nodeOptions } = workerData as EnclosedCommand;
const tell = (message: LauncherMessage): void => parentPort?.postMessage(message, []);

const listener = installFilter();
const child = spawn(command, args, {
  ...user,
  env: { ...process.env, NODE_OPTIONS: nodeOptions },
  // The last descriptor is the tag of the process group.
  stdio: [0, 1, 2, 3],
});
tell({ listener, pid: child.pid });
// Node would do this only in an ordinary exit.
flushCompileCache();
child.on('exit', (code, signal) => tell({ exit: signal ?? Number(code) }));
