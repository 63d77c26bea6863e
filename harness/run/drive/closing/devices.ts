/**
 * The final reads of an application whose instances are devices, such as phones that sync their data.
 *
 * Most devices reconnect within a second, but some take minutes. So the run reads all devices again and again until the
 * workload says that they have *settled*: no device lacks an edit. It then waits some more, because a device that
 * reconnects late may send an edit a second time. Only the last read of each device is marked as final.
 */
import { NANOS_PER_MS, formatDuration } from '../../../base/time.ts';
import { delay, onThreads, op, repeat, untilOk } from '../../../generator/index.ts';
import type { Devices } from '../../target/workload.ts';
import type { LiveRun } from '../live-run.ts';
import { findFinalTimeoutMs } from './final.ts';

/**
 * The default wait for late edits. Idle time is nearly free in the simulator, so the wait there outlasts the 90 s after
 * which MQTT gives up a connection.
 */
const WATCH_MS = { simulated: 100_000, real: 30_000 };
/** The pause between two rounds of reads. It doubles, because each read adds a device's whole state to the history. */
const PAUSE_MS = { first: 250, max: 20_000 };
const RETRY = { times: 3, gapMs: 1000 };

export async function readDevices(run: LiveRun): Promise<void> {
  const { time, clientsStopped: signal, request } = run;
  const { devices } = request.workload.background ?? {};
  if (devices === undefined) return;
  const progress = (line: string): void => request.observer.phase(line, 'routine');
  const { settleMs, watchMs = WATCH_MS[run.isSimulated ? 'simulated' : 'real'] } = devices;
  progress(`waiting up to ${formatDuration(settleMs)} for the devices to catch up`);
  if (await awaitSettled(devices, run)) {
    progress(`waiting ${formatDuration(watchMs)} for what arrives late`);
    await time.sleep(watchMs, signal);
    // An edit that has arrived late at one device may still be on its way to another device.
    await awaitSettled(devices, run);
  }
  await readEachDevice(devices, run, { isFinal: true });
}

/** Reads the devices until they have settled, for at most `settleMs`. Returns whether they have settled. */
async function awaitSettled(devices: Devices, run: LiveRun): Promise<boolean> {
  const { recorder, time, clientsStopped: signal } = run;
  const endNs = time.now() + devices.settleMs * NANOS_PER_MS;
  for (let pauseMs = PAUSE_MS.first; !signal.aborted; pauseMs = Math.min(2 * pauseMs, PAUSE_MS.max)) {
    await readEachDevice(devices, run, { isFinal: false });
    if (devices.isSettled(recorder.operations)) return true;
    const leftMs = Math.ceil((endNs - time.now()) / NANOS_PER_MS);
    if (leftMs <= 0) return false;
    if (run.request.plan.pollsOnce) {
      await time.sleep(leftMs, signal);
      return false;
    }
    await time.sleep(Math.min(pauseMs, leftMs), signal);
  }
  return false;
}

async function readEachDevice(
  devices: Devices,
  run: LiveRun,
  { isFinal }: { isFinal: boolean },
): Promise<void> {
  for (const node of run.listClientNodes()) {
    // The checker recognises a final read by the device's name in its invocation.
    const read = op(devices.read, isFinal ? node : null);
    const tries = untilOk(delay(RETRY.gapMs, repeat(read, RETRY.times)));
    const reads = onThreads((thread) => thread === 0, tries);
    run.clients.workers[0].pin(node);
    await run.interpret(reads, { timeoutMs: findFinalTimeoutMs(run) });
  }
}
