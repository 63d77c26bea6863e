/**
 * Runs a command behind the barrier, and ends as the command does. Where Linux restricts tracing, a process may read
 * only the memory of its descendants. So the supervisor is the command's parent, and adopts its daemons.
 */
import { appendFileSync, writeSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import { constants } from 'node:os';
import { Worker } from 'node:worker_threads';
import { attempt } from '../../../base/attempt.ts';
import { messageOf } from '../../../base/errors.ts';
import { moduleBeside } from '../../../base/module-url.ts';
import { sleep } from '../../../base/time.ts';
import { explainForMigration } from '../foreign.ts';
import type { LauncherMessage } from './launcher-main.ts';
import { libc } from './libc.ts';
import {
  type BarrierSettings,
  type EnclosedCommand,
  NOT_STARTED,
  locateReports,
  type Report,
} from './protocol.ts';
import { receiveCalls } from './seccomp.ts';
import { Supervisor } from './supervisor.ts';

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
/** The last bytes that the command has sent may still be in a relay. */
const DRAIN_MS_MAX = 200;
const DRAIN_POLL_MS = 2;
const SIGNAL_EXIT_BASE = 128;
/** These go to the whole process group. The command may need connections while it cleans up. */
const IGNORED_SIGNALS = ['SIGTERM', 'SIGINT', 'SIGHUP'] as const;

/** `process.exit` would wait for the thread that waits for the next call. */
function fail(message: string, code: number): void {
  writeSync(2, `${message}\n`);
  libc.exit(code);
}

const report: Report = (name, entry) => {
  if ('cause' in entry && settings.endsAtForeign === true) fail(explainForMigration(entry), 1);
  appendFileSync(locateReports(settings.directory, name), `${JSON.stringify(entry)}\n`);
};

/** A script that stops a daemon waits until its process is gone. Node waits only for the command itself. */
function reapDaemons(commandPid: number | undefined): void {
  for (;;) {
    const info = Buffer.alloc(WAIT.infoBytes);
    attempt(() => libc.waitid(WAIT.anyChild, 0, info, WAIT.exited | WAIT.noHang | WAIT.keep));
    const pid = info.readInt32LE(WAIT.pidOffset);
    if (pid === 0 || pid === commandPid) return;
    libc.waitid(WAIT.onePid, pid, info, WAIT.exited);
  }
}

async function exitAs(exit: number | NodeJS.Signals): Promise<void> {
  const deadlineMs = performance.now() + DRAIN_MS_MAX;
  while (supervisor.isRelaying && performance.now() < deadlineMs) await sleep(DRAIN_POLL_MS);
  if (typeof exit === 'string') process.removeAllListeners(exit).kill(process.pid, exit);
  libc.exit(typeof exit === 'string' ? SIGNAL_EXIT_BASE + constants.signals[exit] : exit);
}

process.on('uncaughtException', (error) =>
  fail(`splitbrain's barrier has failed: ${messageOf(error)}`, NOT_STARTED),
);
for (const signal of IGNORED_SIGNALS) process.on(signal, () => undefined);
libc.prctl(SET_CHILD_SUBREAPER, 1, 0, 0, 0);

const [settings, command] = JSON.parse(process.argv[2]) as [BarrierSettings, EnclosedCommand];
const supervisor = new Supervisor(settings, report);
const launcher = new Worker(new URL(moduleBeside(import.meta.url, './launcher-main')), {
  workerData: command,
});
launcher.on('message', (message: LauncherMessage) => {
  if ('exit' in message) return void exitAs(message.exit);
  process.on('SIGCHLD', () => reapDaemons(message.pid));
  reapDaemons(message.pid);
  void receiveCalls(message.listener, (call) => void supervisor.handle(call));
});
// Node would do this only in an ordinary exit.
flushCompileCache();
