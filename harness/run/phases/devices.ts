/**
 * The end of a run whose instances are devices. A device may take minutes to reconnect, and most take a second. So the
 * run reads them all until nothing is missing. It then goes on for a while, because a device that reconnects late may
 * send an edit again. Only the last read of each device is final.
 */
import { NANOS_PER_MS, type Time, formatDuration } from '../../base/time.ts';
import { type Generator, delay, onThreads, op, repeat, untilOk } from '../../generator/index.ts';
import type { Recorder } from '../../history/recorder.ts';
import type { NodeId } from '../../node/program.ts';
import type { Devices } from '../target/workload.ts';

/** Idle time is nearly free in the simulator, so it outlasts the 90 s after which MQTT gives up a connection. */
const WATCH_MS = { simulated: 100_000, real: 30_000 };
/** Each read holds a whole state, so the pauses between them double. */
const PAUSE_MS = { first: 250, most: 20_000 };
const RETRY = { times: 3, gapMs: 1000 };

interface DeviceRun {
  readonly nodes: readonly NodeId[];
  readonly recorder: Pick<Recorder, 'operations'>;
  readonly time: Time;
  readonly isSimulated: boolean;
  readonly pollsOnce?: boolean | undefined;
  readonly signal: AbortSignal;
  readonly readAt: (node: NodeId, reads: Generator) => Promise<void>;
  readonly progress: (line: string) => void;
}

export async function readDevices(devices: Devices, run: DeviceRun): Promise<void> {
  const { nodes, recorder, time, signal, progress } = run;
  const { read, settleMs, watchMs = WATCH_MS[run.isSimulated ? 'simulated' : 'real'] } = devices;
  const readEach = async (isFinal: boolean): Promise<void> => {
    for (const node of nodes) {
      const tries = untilOk(delay(RETRY.gapMs, repeat(op(read, isFinal ? node : null), RETRY.times)));
      if (!signal.aborted)
        await run.readAt(
          node,
          onThreads((thread) => thread === 0, tries),
        );
    }
  };
  const settle = async (): Promise<boolean> => {
    const endNs = time.now() + settleMs * NANOS_PER_MS;
    for (let pauseMs = PAUSE_MS.first; !signal.aborted; pauseMs = Math.min(2 * pauseMs, PAUSE_MS.most)) {
      await readEach(false);
      if (devices.isSettled(recorder.operations)) return true;
      const leftMs = Math.ceil((endNs - time.now()) / NANOS_PER_MS);
      if (leftMs <= 0) break;
      await time.sleep(run.pollsOnce ? leftMs : Math.min(pauseMs, leftMs), signal);
      if (run.pollsOnce) break;
    }
    return false;
  };
  progress(`waiting up to ${formatDuration(settleMs)} for the devices to catch up`);
  if (await settle()) {
    progress(`waiting ${formatDuration(watchMs)} for what arrives late`);
    await time.sleep(watchMs, signal);
    // What has arrived late at one device may still be on its way to another.
    await settle();
  }
  await readEach(true);
}
