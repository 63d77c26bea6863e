/**
 * The durable decisions about a job's tasks: which attempt of each task counts, and the sums of the accumulators.
 * Backup tasks and repeated stages let several attempts succeed, but each task must count only once.
 */
import type { Json } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Count, Counters } from './protocol.ts';

export type AttemptId = {
  readonly stage: number;
  readonly stageAttempt: number;
  readonly task: number;
  /** Counts from 1 in each stage attempt. */
  readonly attempt: number;
  readonly worker: NodeId;
};

export type Commit = {
  readonly by: AttemptId;
  /** The name under which the attempt stored its output. */
  readonly name: string;
  readonly value: Json;
  /** The worker's incarnation. Only for output on the worker's own disk, which a restart loses. */
  readonly life?: string;
};

export type CommitChange =
  | { readonly began: number }
  | { readonly committed: Commit }
  | { readonly revoked: Commit }
  | { readonly counted: Count };

interface StageCommits {
  attempts: number;
  readonly byTask: Map<number, Commit>;
  readonly byName: Map<string, Commit>;
}

export class Commits {
  readonly #record: (change: CommitChange) => void;
  readonly #stages = new Map<number, StageCommits>();
  readonly #counts = new Map<string, Counters>();

  constructor(record: (change: CommitChange) => void) {
    this.#record = record;
  }

  apply(change: CommitChange): void {
    if ('began' in change) this.#stage(change.began).attempts++;
    else if ('counted' in change) this.#counts.set(change.counted.source, change.counted.counters);
    else if ('committed' in change) {
      const { by, name } = change.committed;
      const { attempts, byTask, byName } = this.#stage(by.stage);
      always(!byTask.has(by.task) && !byName.has(name), 'a task has one committed attempt', by);
      always(by.stageAttempt <= attempts, 'a stage attempt begins before its commits', by);
      sometimes(by.stageAttempt < attempts, 'a task of an earlier stage attempt commits');
      byTask.set(by.task, change.committed);
      byName.set(name, change.committed);
    } else {
      const { by, name, life } = change.revoked;
      always(life !== undefined, "only output on a worker's disk is revoked", by);
      always(this.#stage(by.stage).byName.has(name), 'only a committed attempt is revoked', by);
      this.#stage(by.stage).byTask.delete(by.task);
      this.#stage(by.stage).byName.delete(name);
    }
  }

  /** Returns the number of a new stage attempt. */
  begin(stage: number): number {
    this.#change({ began: stage });
    return this.#stage(stage).attempts;
  }

  /** Takes the result of an attempt that succeeded. Returns whether the attempt is committed. */
  offer(commit: Commit, counts: readonly Count[]): boolean {
    // The counts come first in the journal, so that a crash leaves no commit without them.
    for (const count of counts) this.count(count, commit);
    if (!this.mayCommit(commit.by)) return false;
    this.#change({ committed: commit });
    return true;
  }

  /** The first attempt that succeeds wins, even if it belongs to an earlier stage attempt. */
  protected mayCommit({ stage, task }: AttemptId): boolean {
    return !this.tasksOf(stage).has(task);
  }

  /** Counts once per function and partition, not per task: a task of another stage may recompute a lost cache. */
  protected count(count: Count, _from: Commit): void {
    if (!this.#counts.has(count.source)) this.#change({ counted: count });
  }

  /** Takes back the commits whose output was on a worker's disk and is lost, so that their tasks run again. */
  revoke(isLost: (commit: Commit) => boolean): Commit[] {
    const commits = this.#stages.values().flatMap(({ byName }) => byName.values());
    const lost = commits.filter((commit) => commit.life !== undefined && isLost(commit)).toArray();
    for (const revoked of lost) this.#change({ revoked });
    return lost;
  }

  tasksOf(stage: number): ReadonlyMap<number, Commit> {
    return this.#stage(stage).byTask;
  }

  outputsOf(stage: number): Commit[] {
    return [...this.#stage(stage).byName.values()].sort((a, b) => a.by.task - b.by.task);
  }

  /** Adds in a fixed order, so that sums of fractions do not depend on which task ended first. */
  counters(): Counters {
    const sums = new Map<string, number>();
    for (const [, counters] of [...this.#counts].sort(([a], [b]) => (a < b ? -1 : 1)))
      for (const [name, amount] of Object.entries(counters)) sums.set(name, (sums.get(name) ?? 0) + amount);
    return Object.fromEntries(sums);
  }

  #change(change: CommitChange): void {
    this.apply(change);
    this.#record(change);
  }

  #stage(number: number): StageCommits {
    const create = (): StageCommits => ({ attempts: 0, byTask: new Map(), byName: new Map() });
    return this.#stages.getOrInsertComputed(number, create);
  }
}
