/** Planted mistakes in the load balancer, the file system, the batch engines and the scheduler. */
import type { Mistake } from '../mistake.ts';

export const mistakes: readonly Mistake[] = [
  {
    name: 'request-ids-used-again',
    target: 'load-balancer',
    mistake: 'A balancer that restarts gives its requests the same ids as before.',
    breaks:
      'Each client gets the answer to its own body. A backend still works on a request from before the restart, ' +
      'for example after a pause. It takes a new request with that id for a copy, and answers with the old body.',
    patch: [
      {
        file: 'targets/load-balancer/balancer.ts',
        find: '`${context.id}/${context.clock.wall()}/${context.random.next()}`',
        replace: 'context.id',
      },
    ],
    witness: '--workload bodies --nemesis kill,restart-storm,pause,packets',
  },
  {
    name: 'late-list-of-backends-used',
    target: 'load-balancer',
    mistake: 'A balancer uses every list of backends whose epoch differs from its own, even an older one.',
    breaks:
      'A backend that leaves gets no new requests. The second balancer reports that a backend is drained, and then ' +
      'gets a delayed copy of the list before. It sends requests to the backend while the registrar removes it.',
    patch: [
      {
        file: 'targets/load-balancer/balancer.ts',
        find: 'if (members.epoch <= this.#members.epoch) return;',
        replace: 'if (members.epoch === this.#members.epoch) return;',
      },
    ],
    witness: '--nemesis membership,packets',
  },
  {
    name: 'silent-balancer-is-drained',
    target: 'load-balancer',
    mistake: 'The registrar assumes that a balancer that does not answer has no requests.',
    breaks:
      'A backend finishes its requests before it leaves: the second balancer is cut off from the registrar and ' +
      'still uses the backend. It then gets a list without the backend while it waits for answers from it.',
    patch: [
      {
        file: 'targets/load-balancer/registrar.ts',
        find: 'report?.epoch === epoch && report.unfinished[node] === 0',
        replace: 'report === undefined || (report.epoch === epoch && report.unfinished[node] === 0)',
      },
    ],
    witness: '--nemesis membership,partition',
  },
  {
    name: 'restarted-primary-keeps-lease',
    target: 'dfs',
    mistake: 'A chunk server that restarts goes on as the primary under its lease from before the crash.',
    breaks:
      'An acknowledged record stays at its offset. The restarted primary begins again at the length that the chunk ' +
      'had at the grant. The replicas take its next record for a duplicate, and confirm it without writing it.',
    patch: [
      {
        file: 'targets/dfs/chunk-server.ts',
        find: 'chunk.lease?.life !== this.#incarnation ||',
        replace: 'chunk.lease?.primary !== this.#context.id ||',
      },
    ],
    witness: '--workload records --nemesis kill,crash-point,restart-storm',
  },
  {
    name: 'master-answers-before-commit',
    target: 'dfs',
    mistake:
      'The master waits only for the committed entries before it answers, as an ordinary Raft read does.',
    breaks:
      'Operations on files are linearizable. A majority confirms the leader before it has stored a change, so the ' +
      'master acknowledges the change. The leader then fails, and its successor lacks the change.',
    patch: [
      {
        file: 'targets/dfs/master/group.ts',
        find: 'return this.log.lastIndex;',
        replace: 'return super.readIndex();',
      },
    ],
    witness: '--workload files --nemesis partition,kill,power,packets,crash-point',
  },
  {
    name: 'append-across-blocks',
    target: 'dfs',
    mistake: 'The checksums of an append are computed as if it began at the start of a block.',
    breaks:
      'An acknowledged record is readable: with `fullBytes` above `blockBytes`, a record crosses the end of the ' +
      'first block. That block gets a wrong checksum on all replicas, so no server returns its records.',
    patch: [
      {
        file: 'targets/dfs/replicas.ts',
        find: '(block + 1) * blockBytes - replica.length',
        replace: 'at + blockBytes',
      },
    ],
  },
  {
    name: 'length-logged-after-answer',
    target: 'dfs',
    mistake: 'A chunk server confirms an append when the bytes are on disk, but before the new length is.',
    breaks:
      'An acknowledged record is readable: one replica loses power just after its answer, and returns with the ' +
      'old length. The master ends the lease at the shortest length, which cuts off the record.',
    patch: [
      {
        file: 'targets/dfs/replicas.ts',
        find: 'await this.#log(extended(replica, bytes, this.#limits));',
        replace: 'void this.#log(extended(replica, bytes, this.#limits));',
      },
    ],
    witness: '--workload records --nemesis power,crash-point',
  },
  {
    name: 'cancel-after-rename',
    target: 'mapreduce',
    mistake:
      'The master honours a cancellation until it begins the rename, and ignores a rename before a crash.',
    breaks:
      'A cancelled job has no output. The master crashes after the rename, before the end of the job is on disk. ' +
      'A cancellation arrives while the restarted master replays the driver, and the job ends as cancelled.',
    patch: [
      {
        file: 'targets/batch/job.ts',
        find: 'return this.#commit(step.output);',
        replace: "return this.#isCancelled ? { state: 'cancelled' } : this.#commit(step.output);",
      },
    ],
    witness: '--workload spills --nemesis crash-point,kill,clients',
  },
  {
    name: 'revoked-task-not-queued',
    target: 'mapreduce',
    mistake:
      'The master takes back lost map output, but does not put its task back into the running stage attempt.',
    breaks:
      'Every accepted job ends. A worker commits a map task and restarts while other map tasks still run. The task ' +
      'is then neither committed nor waiting, so its stage never completes.',
    patch: [
      {
        file: 'targets/batch/stages.ts',
        find: "this.#retry(by, 'lost', why);",
        replace: "this.#announce('attempt', { ...by, state: 'lost', why });",
      },
    ],
    witness: '--workload batch --nemesis kill,partition,crash-point',
  },
  {
    name: 'long-line-is-cut',
    target: 'mapreduce',
    mistake: 'The reader of a split does not read further if its first read ends within the last line.',
    breaks:
      'A result equals that of a sequential run: a line that goes on for more than 4096 bytes after the end of ' +
      'its split loses the rest, because the next split skips that line.',
    patch: [
      {
        file: 'targets/batch/splits.ts',
        find: 'if (last < Infinity || offset + length === fileLength) return',
        replace: 'return',
      },
    ],
  },
  {
    name: 'commit-logged-before-counts',
    target: 'dataflow',
    mistake: 'The master logs the commit of a task first, and its accumulator counts after it.',
    breaks:
      'Accumulators equal those of a sequential run. A power failure tears the write of the journal between the ' +
      'commit and its counts. The restarted master does not run the task again, so the counts are lost.',
    patch: [
      {
        file: 'targets/batch/commits.ts',
        find: 'for (const count of counts) this.count(count, commit);',
        replace: '',
      },
      {
        file: 'targets/batch/commits.ts',
        find: 'this.#change({ committed: commit });',
        replace:
          'this.#change({ committed: commit });\n    for (const count of counts) this.count(count, commit);',
      },
    ],
    witness: '--workload batch --nemesis power,crash-point',
  },
  {
    name: 'rename-before-result-is-durable',
    target: 'dataflow',
    mistake: 'The master goes on with the result of an action before that result is on its disk.',
    breaks:
      'Each partition is committed once. The rename of the output reaches the disk before the last commits do, and ' +
      'the master loses power. It then runs those tasks again under new names, which do not match the output.',
    patch: [
      {
        file: 'targets/batch/job.ts',
        find: 'await this.#host.durable();',
        replace: 'if (this.#results.length === 0) await this.#host.durable();',
      },
    ],
    witness: '--workload batch --nemesis crash-point:then-every-moment@n1',
  },
  {
    name: 'attempt-names-used-again',
    target: 'dataflow',
    mistake: 'A master that restarts names its attempts from 1 again.',
    breaks:
      "A result equals that of a sequential run: a worker knows the name from the master's earlier life, and " +
      'answers with the report of another task. The master commits that output for the wrong task.',
    after: 'SPARK-24552, in which a repeated stage used the numbers of task attempts again',
    patch: [
      {
        file: 'targets/batch/workers.ts',
        find: '`${this.#plan.epoch}-${this.#attempts + 1}`',
        replace: '`1-${this.#attempts + 1}`',
      },
    ],
    witness: '--nemesis kill,crash-point,restart-storm',
  },
  {
    name: 'restored-dead-letter-not-awaiting',
    target: 'scheduler',
    mistake: 'A node that restores a snapshot enters only open jobs into the index of dependents.',
    breaks:
      'A dead letter that is sent back runs again. A job dies with its dependency, and a node restores both from a ' +
      'snapshot. Both are sent back and the dependency is done, but on that node the job stays blocked.',
    patch: [
      {
        file: 'targets/scheduler/jobs.ts',
        find: 'job.unmet.filter((each) => this.#dependency(job, each) !== undefined)',
        replace:
          'job.unmet.filter((each) => job.ended === null && this.#dependency(job, each) !== undefined)',
      },
    ],
    witness: '--workload job-control --nemesis kill,partition',
  },
  {
    name: 'missed-occurrences-skipped',
    target: 'scheduler',
    mistake:
      'A schedule computes its next occurrence from the present time, not from the occurrence that was due.',
    breaks:
      'Each occurrence of a schedule becomes one job. The queue has no leader while two occurrences pass. The next ' +
      'command submits the first of them, and skips the second.',
    patch: [
      {
        file: 'targets/scheduler/schedules.ts',
        find: 'nextOccurrence(cron, at)',
        replace: 'nextOccurrence(cron, now.time)',
      },
    ],
    witness: '--workload jobs --nemesis kill,partition,pause',
  },
  {
    name: 'snapshot-drops-used-tokens',
    target: 'scheduler',
    mistake: 'A node that restores a snapshot remembers only the tokens of running attempts.',
    breaks:
      'A late copy of a request changes nothing: a node restores a snapshot and becomes the leader. A copy of a ' +
      '`take` whose attempt ended before the snapshot then starts another attempt with the same token.',
    patch: [
      {
        file: 'targets/scheduler/jobs.ts',
        find: 'for (const attempt of job.attempts) this.#remember',
        replace: "for (const attempt of job.attempts) if (attempt.state === 'running') this.#remember",
      },
    ],
    witness: '--workload job-control --nemesis kill,restart-storm',
  },
];
