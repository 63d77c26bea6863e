/** The part of the target that MapReduce and dataflow share: cluster, workloads and claims. */
import { progress } from '../../checkers/replication/progress.ts';
import { canonical, equal, isJsonObject } from '../../harness/base/json.ts';
import type { Need } from '../../harness/run/target/claim.ts';
import type { DefinedTarget } from '../../harness/run/target/target.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { SEARCHED } from '../dfs/settings.ts';
import { logged, noNodeFails, progressOf, narrowTo, safe, succeeded } from '../lib/claims.ts';
import { batch, JOBS_KEPT } from '../workloads/batch.ts';
import { files } from '../workloads/files.ts';
import { records } from '../workloads/records.ts';
import { client } from './client.ts';
import { LIMITS } from './protocol.ts';

const taskRepeated: Need = {
  unmet: 'the run never had a task retried',
  remedy: 'run longer',
  isMet(run) {
    const begun = logged(run, 'attempt').filter(({ state }) => state === 'running');
    const tasks = begun.map(({ job, stage, task }) => canonical([job, stage, task]));
    return new Set(tasks).size < tasks.length;
  },
};

/** Applies only to a workload that asks for spills. */
const taskSpilled: Need = {
  unmet: 'the run never had a task spill to disk',
  remedy: 'run longer',
  isMet: (run) =>
    logged(run, 'spilled').length > 0 ||
    !run.history.some(({ value }) => isJsonObject(value) && 'spillBytes' in value),
};

const jobCancelled: Need = {
  unmet: 'the run never cancelled a running job',
  remedy: 'run longer',
  isMet: (run) => succeeded(run, 'cancel').some(({ value }) => equal(value, { state: 'cancelled' })),
};

const jobFailed: Need = {
  unmet: 'the run never had a job fail',
  remedy: 'run longer',
  isMet: (run) =>
    succeeded(run, 'result').some(({ value }) => isJsonObject(value) && value.state === 'failed'),
};

export function engineTarget(
  ...engineWorkloads: Workload[]
): Omit<DefinedTarget, 'name' | 'summary' | 'nodeModule'> {
  return {
    nodes: 5,
    nodesMin: 2,
    // No other node can take the master's place.
    mayMiss: () => 0,
    options: { jobsKept: JOBS_KEPT, eventsKept: 500 },
    upOptions: LIMITS,
    // The checker must know `jobsKept`, so a search does not vary it.
    searchOptions: {
      ...SEARCHED,
      eventsKept: { least: 1, most: 200 },
      slots: { least: 1, most: 4 },
      pieceBytes: { oneOf: [32, 100, 300] },
      fetchesAtOnce: { least: 1, most: 4 },
      beyondBytes: { least: 1, most: 64 },
    },
    client,
    // The nodes also serve the requests of the file system.
    workloads: [batch, ...engineWorkloads, records, files],
    checkers: [progress],
    claims: [
      safe(
        'a result equals that of a sequential run, and is committed once',
        'batch-result',
        taskRepeated,
        taskSpilled,
      ),
      narrowTo(
        ['job has a wrong result', 'job has wrong counters'],
        safe('a result equals that of a sequential run', 'batch-result'),
      ),
      narrowTo(
        ['job was cancelled, but has output'],
        safe('a cancelled job has no output', 'batch-ends', jobCancelled),
      ),
      narrowTo(['job failed, but has output'], safe('a failed job has no output', 'batch-ends', jobFailed)),
      narrowTo(['job ended in two ways'], safe('all answers agree on how a job ended', 'batch-ends')),
      safe('a read has only whole records that were appended', 'record-integrity'),
      safe('an acknowledged record is readable, whole and at its offset', 'record-append'),
      safe('the operations on whole files are linearizable', 'linearizable'),
      noNodeFails,
      progressOf('cluster'),
    ],
  };
}
