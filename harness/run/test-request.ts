/**
 * The request to `runTest` (run.ts). All kinds of run share the steps of that file, and differ only in their `Driver`,
 * which works on the started cluster. A search for races has its own driver (races/kind/drive.ts).
 */
import assert from 'node:assert/strict';
import type { ClusterPlan, Cluster } from '../cluster/cluster.ts';
import type { History } from '../history/operation.ts';
import type { Checker } from '../history/checker.ts';
import type { Recorder } from '../history/recorder.ts';
import type { ExchangeSink } from '../external/exchanges/watch.ts';
import { drive } from './drive/drive.ts';
import type { DriveOutcome, RunSetup } from './drive/request.ts';
import type { Follower } from './checks/follow.ts';
import type { Reporter, RunRecord } from '../store/reporter.ts';
import { RunLog } from './run-log.ts';
import type { TraceWriter } from './trace-writer.ts';
import type { PreparedRun } from './setup.ts';

export interface TestRequest extends PreparedRun, Pick<RunSetup, 'signal' | 'observer'> {
  /** Default: `CLIENTS_AND_NEMESIS`. */
  readonly driver?: Driver | undefined;
  readonly directory: string;
  readonly reporters: readonly Reporter[];
  /** Present if the simulator's events are written to `trace.jsonl`. */
  readonly trace?: Pick<TraceWriter, 'observe' | 'begin' | 'close'> | undefined;
  /**
   * The run's checkers, if they are known not to hang on this run. If the run is recorded completely, they work in this
   * thread, which saves the start of a process.
   */
  readonly inThreadCheckers?: readonly Checker[] | undefined;
}

export interface StartedRun extends TestRequest {
  readonly clusterPlan: ClusterPlan;
  readonly log: RunLog;
  readonly follower: Follower | undefined;
  readonly exchangeSink?: ExchangeSink | undefined;
}

/** What a kind of run does with its started cluster. The steps before and after are the same for all kinds. */
export interface Driver {
  planCluster?(plan: TestRequest['plan']): Pick<ClusterPlan, 'tracesOrigins' | 'prepareFileGuard'>;
  drive(run: StartedRun, cluster: Cluster, recorder: Recorder): Promise<DriveOutcome>;
  /** If present, these replace all other checkers. They must be quick, because they also judge an interrupted run. */
  readonly checkers?: readonly Checker[];
  /** Writes `repro.json`. Present if this kind of run can repeat a failure without shrinking it first. */
  writeRepro?(directory: string, plan: RunRecord['plan'], history: History): void;
}

/** The driver of an ordinary test: clients send operations while the nemesis injects faults. */
export const CLIENTS_AND_NEMESIS: Driver = {
  drive({ workload, log, ...run }, cluster, recorder) {
    assert(workload !== undefined, 'a run without clients needs the driver of its kind');
    run.trace?.begin(cluster.time.now());
    return drive({ ...run, workload, observer: log, onFacts: log.saveFacts.bind(log) }, cluster, recorder);
  },
};
