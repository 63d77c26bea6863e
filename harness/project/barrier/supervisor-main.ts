/** The thread of the barrier's process that has no filter. It responds to the held calls, and runs the relays. */
import assert from 'node:assert/strict';
import { appendFileSync, writeSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { sleep } from '../../base/time.ts';
import { explainForMigration } from '../foreign.ts';
import type { ForwardedCall } from './file-thread.ts';
import { libc } from './libc.ts';
import { type BarrierSettings, type Report, locateReports } from './protocol.ts';
import { HeldCall, receiveCalls } from './seccomp.ts';
import { Supervisor } from './supervisor.ts';

/** The last bytes that the command has sent may still be in a relay. */
const DRAIN_MS_MAX = 200;
const DRAIN_POLL_MS = 2;

const settings = workerData as BarrierSettings;
const report: Report = (name, entry) => {
  if ('cause' in entry && settings.endsAtForeign === true) {
    writeSync(2, `${explainForMigration(entry)}\n`);
    libc.exit(1);
  }
  appendFileSync(locateReports(settings.directory, name), `${JSON.stringify(entry)}\n`);
};
const supervisor = new Supervisor(settings, report);
// Node writes the cache only in an ordinary exit, which this process never has.
flushCompileCache();

assert(parentPort !== null);
const parent = parentPort;
parent.on('message', (message: number | MessagePort | 'drain') => {
  if (message === 'drain') void drain();
  else if (typeof message === 'number') void receiveCalls(message, (call) => void supervisor.handle(call));
  else
    message.on('message', ([listener, notification]: ForwardedCall) => {
      void supervisor.handle(new HeldCall(listener, Buffer.from(notification)));
    });
});

async function drain(): Promise<void> {
  const deadlineMs = performance.now() + DRAIN_MS_MAX;
  while (supervisor.isRelaying && performance.now() < deadlineMs) await sleep(DRAIN_POLL_MS);
  parent.postMessage('drained', []);
}
