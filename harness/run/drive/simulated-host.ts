/**
 * Prepares a request for a simulated external system. For such a system, drive.ts runs the test inside `Cluster.enter`,
 * where the harness is one more *host* of the simulated network, with simulated sockets and timers.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Cluster } from '../../cluster/cluster.ts';
import { findWorkload, assertTarget } from '../target/load-target.ts';
import type { DriveRequest, RunObserver } from './request.ts';

/**
 * Returns the request to use on the host. Call it outside `Cluster.enter`. If the cluster has loaded a fresh copy of
 * the target, the request gets that copy, so that no state is left from an earlier run.
 */
export function adaptToSimulatedHost(request: DriveRequest, { target: freshTarget }: Cluster): DriveRequest {
  if (freshTarget !== undefined) assertTarget(freshTarget, request.plan.target);
  const target = freshTarget ?? request.target;
  const observer = bindToCurrentContext(request.observer);
  return { ...request, target, workload: findWorkload(target, request.workload.name), observer };
}

/** Progress lines need real timers, so the observer must keep running in the async context outside the simulator. */
function bindToCurrentContext(observer: RunObserver): RunObserver {
  return {
    phase: AsyncLocalStorage.bind(observer.phase.bind(observer)),
    live: AsyncLocalStorage.bind(observer.live.bind(observer)),
  };
}
