/**
 * Repeats a run in a guest up to a point, and then takes the guest over from the run. Up to that point it adds no event
 * and makes no call in the guest, so the run stays the same.
 */
import assert from 'node:assert';
import { wrapMethod } from '../../base/wrap-method.ts';
import { type SimulateOptions, simulate } from '../../explore/evaluate/simulate.ts';
import { SimulatedSystem } from '../../external/simulated/system.ts';
import { GuestDeployment } from '../../external/vm/deployment.ts';
import { Guest } from '../../external/vm/guest/guest.ts';
import type { GuestParts } from '../../external/vm/inspect/stopped-guest.ts';
import type { History } from '../../history/operation.ts';
import { EVENT } from '../../simulator/world.ts';
import type { Replay } from '../../repro/tasks/replay.ts';
import type { Point } from './points.ts';

export interface GuestStop {
  /** The caller must close its guest. */
  readonly parts: GuestParts;
  readonly history: History;
  /** The start of the test, on the world's clock. */
  readonly startedNs: number;
  /** False if the run has ended first. The stop is then at its end. */
  readonly isReached: boolean;
}

/**
 * Stops right after the given entry is recorded, or at the guest's first pause after the given time. Pausing the guest
 * at the exact time would change its timers. Resolves with undefined after an interruption.
 */
export async function runToStop(
  { stored, testbed, watch }: Replay,
  point: Point | undefined,
): Promise<GuestStop | undefined> {
  const stopped = new AbortController();
  const signal = AbortSignal.any([watch.signal, stopped.signal]);
  let stop: GuestStop | undefined;
  const lookOn: SimulateOptions['lookOn'] = (cluster, recorder) => {
    assert(cluster instanceof SimulatedSystem && cluster.deployment instanceof GuestDeployment);
    const { world, deployment } = cluster;
    let startedNs: number | undefined;
    const takeGuest = (isReached: boolean): void => {
      if (stop !== undefined || signal.aborted) return;
      const history = [...recorder.operations];
      stop = { parts: deployment.handOver(), history, startedNs: startedNs ?? 0, isReached };
      // The abort cancels all waits. It runs as an event, so that the run can react to it before the simulator finds
      // its queue empty and reports a deadlock.
      world.after(0, EVENT.wait, () => stopped.abort());
    };
    if (point !== undefined && 'index' in point)
      wrapMethod(recorder, 'record', (_self, _entry, proceed) => {
        const recorded = proceed();
        if (recorder.packed.length > point.index) takeGuest(true);
        return recorded;
      });
    const checkTime = (timeNs: number): void => {
      if (world.peer instanceof Guest && world.peer.nowNs >= (startedNs ?? Infinity) + timeNs)
        takeGuest(true);
    };
    if (point !== undefined && 'time' in point)
      world.journal = { event: () => undefined, settled: () => checkTime(point.time) };
    return { started: () => void (startedNs = world.now), ended: () => takeGuest(false) };
  };
  await simulate(stored.scenario, testbed, { signal, lookOn }).catch((error: unknown) => {
    // Once the guest has been taken over, the run is expected to fail.
    if (stop === undefined && !signal.aborted) throw error;
  });
  return stop;
}
