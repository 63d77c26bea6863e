/** Chooses the *watcher* of a run, which tests the target's invariants and stops the clients at a violation. */
import { ASSERTIONS } from '../../history/assertions.ts';
import { BackgroundWork } from '../application/background.ts';
import type { ProgramTarget } from '../target/target.ts';
import { watchInvariants } from '../../invariants/run/node-watch.ts';
import type { LiveRun } from './live-run.ts';

/** A run calls these methods in this order. A watcher omits the methods that it does not need. */
export interface Watcher {
  start?(): Promise<void>;
  /** Waits for the system's background work. Called after the faults are healed, before the final operations. */
  drain?(signal: AbortSignal): Promise<void>;
  /** Makes the last check. Called after the final operations. */
  finish?(signal: AbortSignal): Promise<void> | undefined;
  stop?(): Promise<void>;
}

export function createWatcher(run: LiveRun): Watcher {
  const { target } = run.request;
  return target.system === undefined ? watchNodePrograms(run, target) : watchExternalSystem(run);
}

/** Tests the assertions inside the nodes, and the invariants on the nodes' statuses. */
function watchNodePrograms(run: LiveRun, target: ProgramTarget): Watcher {
  const { plan, onFacts } = run.request;
  return watchInvariants({
    cluster: run.cluster,
    target,
    onFirstCheck: (names) => {
      run.watchedInvariants = names;
      onFacts?.({ watched: names });
    },
    // A known failure must not hide a new one.
    continuesAfterViolation: plan.known !== undefined,
    onBroken: (violation) => {
      const { index } = run.recordMarker(ASSERTIONS, violation);
      run.earlyStopper.onAssertionFailed(violation, index);
    },
    onTargetBug: (error) => run.fail(error),
    signal: run.stopped,
  });
}

/** Tests the invariants on the system's data, and records the system's background work in the history. */
function watchExternalSystem(run: LiveRun): Watcher {
  const { target, workload, plan } = run.request;
  const { system } = run.cluster;
  // The nodes of a Maelstrom program expose neither statuses nor data, so there is nothing to watch.
  if (system === undefined) return {};
  return new BackgroundWork({
    system,
    target,
    workload,
    plan,
    recorder: run.recorder,
    time: run.time,
    record: (event) => run.record({ ...event, process: 'nemesis', type: 'info', time: run.time.now() }),
    findCutOff: (node) => run.instances?.findCutOff(node, run.nemesis.records),
    stopEarly: (violation) => run.earlyStopper.stop(violation),
    onTargetBug: (error) => run.fail(error),
    note: (facts) => run.request.onFacts?.(facts),
    progress: (line) => run.request.observer.phase(line, 'routine'),
  });
}
