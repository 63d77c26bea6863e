/**
 * Runs a command behind the barrier, and ends as the command does. A seccomp filter holds for one thread and for what
 * that thread starts later. So the supervisor's thread is started first, and can still connect.
 *
 * Where Linux restricts tracing, a process may read only the memory of its descendants. So this process is the
 * command's parent, and adopts its daemons.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import { constants } from 'node:os';
import { Worker } from 'node:worker_threads';
import { attempt } from '../../base/attempt.ts';
import { messageOf } from '../../base/errors.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { installFileFilter } from './file-thread.ts';
import { libc } from './libc.ts';
import type { BarrierSettings, EnclosedCommand } from './protocol.ts';
import { installFilter } from './seccomp.ts';

const SET_CHILD_SUBREAPER = 36;
/** The arguments and the result of `waitid`. */
const WAIT = {
  anyChild: 0,
  onePid: 1,
  exited: 4,
  noHang: 1,
  keep: 0x1_00_00_00,
  infoBytes: 128,
  pidOffset: 16,
};
/** As with `env` and `timeout`, 125 means that the wrapper itself has failed. */
const EXIT = { barrierFailed: 125, signalBase: 128 };
/** These ask a program to stop. They must not end this process: the command may need connections to clean up. */
const STOP_SIGNALS = ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2', 'SIGWINCH'] as const;

/** Reaps adopted daemons, which Node does not do. A script that stops a daemon waits until its process is gone. */
function reapDaemons(): void {
  for (;;) {
    const info = Buffer.alloc(WAIT.infoBytes);
    attempt(() => libc.waitid(WAIT.anyChild, 0, info, WAIT.exited | WAIT.noHang | WAIT.keep));
    const pid = info.readInt32LE(WAIT.pidOffset);
    if (pid === 0 || pid === child.pid) return;
    libc.waitid(WAIT.onePid, pid, info, WAIT.exited);
  }
}

// `process.exit` would wait for the thread that waits for the next call, so this process always ends by `libc.exit`.
process.on('uncaughtException', (error) => {
  writeSync(2, `splitbrain's barrier has failed: ${messageOf(error)}\n`);
  libc.exit(EXIT.barrierFailed);
});
const [settings, enclosed] = JSON.parse(process.argv[2]) as [BarrierSettings, EnclosedCommand];
for (const signal of STOP_SIGNALS)
  process.on(signal, () => {
    if (settings.forwardsSignals === true) child.kill(signal);
  });
process.on('SIGCHLD', reapDaemons);
libc.prctl(SET_CHILD_SUBREAPER, 1, 0, 0, 0);

const supervisor = new Worker(new URL(moduleBeside(import.meta.url, './supervisor-main')), {
  workerData: settings,
});
// The supervisor gets the filter's descriptor, or a port on which the thread for files forwards the socket calls.
const calls = settings.guardsFiles === true ? installFileFilter(settings.directory) : installFilter();
supervisor.postMessage(calls, typeof calls === 'number' ? [] : [calls]);
const variables = Object.entries(enclosed.variables).map(
  ([name, value]) => [name, value ?? undefined] as const,
);
const child = spawn(enclosed.command, enclosed.args, {
  ...enclosed.user,
  env: { ...process.env, ...Object.fromEntries(variables) },
  stdio: [...enclosed.descriptors],
});
// Node writes the cache only in an ordinary exit, which this process never has.
flushCompileCache();

const [code, signal] = (await once(child, 'exit')) as [number, null] | [null, NodeJS.Signals];
supervisor.postMessage('drain', []);
await once(supervisor, 'message');
if (signal !== null) process.removeAllListeners(signal).kill(process.pid, signal);
libc.exit(signal === null ? code : EXIT.signalBase + constants.signals[signal]);
