/** Planted mistakes in the load balancer, the file system, the batch engines and the scheduler. */
import type { Mistake } from '../mistake.ts';

export const mistakes: readonly Mistake[] = [
  {
    name: 'list-of-backends-sent-before-sync',
    target: 'load-balancer',
    mistake:
      'The registrar sends a new list of backends to the other balancer before the list is on its own disk.',
    breaks:
      'Balancers place keys alike. n2 adopts a list, and n1 loses that list in a crash. ' +
      'n1 gives the same epoch to its next change, and n2 ignores that one.',
    patch: [
      { file: 'targets/load-balancer/registrar.ts', find: 'await this.#list.keep(members);', replace: '' },
    ],
    witness: '--nemesis membership,kill,power',
  },
  {
    name: 'load-of-gone-backend-subtracted-twice',
    target: 'load-balancer',
    mistake:
      'A request that ends lowers the total load, even if its backend has left the ring and the total.',
    breaks:
      "A request goes to its key's owner, unless that is full or gone. A busy backend is drained or marked down, " +
      'and then its requests end. The total is too low, so an owner with room counts as full.',
    patch: [
      {
        file: 'targets/lib/rings/bounded-loads.ts',
        find: 'if (this.#ring.virtualNodes.has(node)) this.#total += load;',
        replace: 'this.#total += load;',
      },
    ],
    witness: '--workload hot-keys --nemesis kill,pause,membership',
  },
  {
    name: 'ticket-releases-open-changes',
    target: 'dfs',
    mistake:
      'With each change, a node lets the master forget the outcomes of all earlier ones, even of open ones.',
    breaks:
      'Writes are linearizable. The answer to a write is lost, and a later change of the same node erases its ' +
      'outcome. The node tries the write afresh, and tells the client that the path exists.',
    patch: [
      {
        file: 'targets/dfs/files.ts',
        find: 'const [oldest] = this.#open.add(serial);',
        replace: 'const oldest = Math.max(...this.#open.add(serial));',
      },
    ],
    witness: '--workload files --nemesis packets,partition,connections',
  },
  {
    name: 'primary-goes-on-after-failed-mutation',
    target: 'dfs',
    mistake: 'A primary sends the next mutation even if the one before it has failed.',
    breaks:
      'An acknowledged record is at its offset. A mutation times out at a slow replica, and a longer one follows ' +
      'at the same offset. The replicas confirm it as a duplicate, so its record is acknowledged but on no disk.',
    patch: [
      {
        file: 'targets/dfs/primary.ts',
        find: '(ok) => ok && this.#mutate()',
        replace: '() => this.#mutate()',
      },
    ],
    witness: '--workload records --nemesis pause,partition,packets',
  },
  {
    name: 'recovered-changes-not-rewritten',
    target: 'mapreduce',
    mistake:
      "A master applies a job's recovered commits and results, but leaves them out of its rewritten journal.",
    breaks:
      'A result equals that of a sequential run. The master restarts twice during a job with several actions. ' +
      'The driver then gets the result of a later action for its first one.',
    patch: [
      {
        file: 'targets/batch/job.ts',
        find: 'recover(change: JobChange): void {\n    this.changes.push(change);',
        replace: 'recover(change: JobChange): void {',
      },
    ],
    witness: '--workload batch --nemesis kill,restart-storm,crash-point',
  },
  {
    name: 'failed-fetch-of-job-cached',
    target: 'mapreduce',
    mistake: "A worker caches its request for a job's data even if that request has timed out.",
    breaks:
      'A healthy cluster makes progress. All workers get a first task of an action, and the master is then out of ' +
      'reach for 3 s. Each later attempt of that action is lost at once, so the job never ends.',
    patch: [
      { file: 'targets/batch/worker.ts', find: 'if (replay === undefined) delete here.replay;', replace: '' },
    ],
    witness: '--workload batch --nemesis kill,partition,pause',
  },
  {
    name: 'attempts-share-spills',
    target: 'dataflow',
    mistake: 'A worker keeps spills under the name of the task, not of the attempt.',
    breaks:
      'A result equals that of a sequential run. A task of an earlier stage attempt still spills when the same ' +
      'task starts again on its worker. Their spills interleave, so a merge repeats some records and misses others.',
    after: 'SPARK-8029, in which concurrent attempts of a task on one executor shared their shuffle files',
    patch: [
      {
        file: 'targets/batch/task/inputs.ts',
        find: '({ attempt }: Assignment): string => `${attempt}/spills`',
        replace: '({ job, stage, task }: Assignment): string => `${job}/${stage}/${task}/spills`',
      },
    ],
    witness: '--workload lineages --nemesis partition,kill,pause,slow-node',
  },
  {
    name: 'repeated-rename-fails-job',
    target: 'dataflow',
    mistake:
      'The master fails a job whose rename is refused, and does not look whether an earlier try succeeded.',
    breaks:
      'A failed job has no output. The master crashes after the rename, before it logs the end of the job. ' +
      'After the restart the rename is refused, and the job fails with its whole output in place.',
    patch: [{ file: 'targets/batch/job.ts', find: 'if (!(await this.#exists(moves[0][1])))', replace: '' }],
    witness: '--workload lineages --nemesis crash-point,kill',
  },
  {
    name: 'queue-time-follows-command',
    target: 'scheduler',
    mistake:
      "The queue takes each command's time as it is, and relies on the leader's clock to never go back.",
    breaks:
      'No delay ends early. A new leader with a slower clock stamps a take before it has applied the last entries ' +
      'of the old leader. These make a job ready, and the take starts it at a time before it is due.',
    patch: [
      {
        file: 'targets/scheduler/machine.ts',
        find: 'time: Math.max(this.#now.time, command.time)',
        replace: 'time: command.time',
      },
    ],
    witness: '--workload jobs --nemesis clock,kill,partition',
  },
  {
    name: 'low-water-mark-goes-back',
    target: 'scheduler',
    mistake:
      'The low-water mark is the end of the job that was forgotten last, although dead letters go out of turn.',
    breaks:
      'A forgotten job is not run again. The queue forgets a job, and then one of the other kind (done or dead) ' +
      'that ended much earlier. A late copy of the first submission passes the lowered mark, and runs again.',
    patch: [
      {
        file: 'targets/scheduler/ledger.ts',
        find: 'Math.max(this.marks.forgottenUpTo, end.ended.index)',
        replace: 'end.ended.index',
      },
    ],
    witness: '--workload job-control --nemesis packets',
  },
];
