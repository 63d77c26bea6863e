/**
 * Schedules the stages of a job. It follows the lineage back from the stage that the driver asked for, and runs the
 * missing tasks of the stages whose parents are complete. Recovery needs nothing more: lost output makes its task
 * missing again, and the task runs only if a later stage still needs it.
 *
 * A stage attempt ends when a part of its input is lost. Its tasks keep running, and those that had fetched their
 * input can still commit. The next stage attempt does not wait for them, and runs the same tasks.
 */
import type { JsonObject } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { AttemptId, Commit, Commits } from './commits.ts';
import type { ActionResult, Assignment, Backups, Failure, Location, Report, StagePlan } from './protocol.ts';
import { StageAttempt } from './stage-attempt.ts';

/** A job fails when its functions have failed this often in one task. Lost attempts do not count. */
const FAILURES_MAX = 3;

/** A free slot on one incarnation (`life`) of a worker, with a new name for the attempt that takes it. */
export interface Slot {
  readonly worker: NodeId;
  readonly life: string;
  readonly name: string;
}

export interface StagesPlan {
  readonly commits: Commits;
  readonly backups: Backups;
  readonly now: () => number;
  readonly announce: (event: 'stage' | 'attempt', fields: JsonObject) => void;
}

export class Stages {
  readonly #commits: Commits;
  readonly #backups: Backups;
  readonly #now: StagesPlan['now'];
  readonly #announce: StagesPlan['announce'];
  #plan: readonly StagePlan[] = [];
  /** Resolves the promise of `run`. Undefined between actions. */
  #settle: ((end: ActionResult | Failure) => void) | undefined;
  readonly #current = new Map<number, StageAttempt>();
  readonly #running = new Map<AttemptId, Slot>();
  /** The number of failures, by `stage/task`. */
  readonly #failures = new Map<string, number>();
  /** The worker with each cached partition, by `dataset/partition`. Only a hint: a task recomputes what it lacks. */
  readonly #cachedAt = new Map<string, NodeId>();

  constructor({ commits, backups, now, announce }: StagesPlan) {
    this.#commits = commits;
    this.#backups = backups;
    this.#now = now;
    this.#announce = announce;
  }

  get attempts(): Record<string, NodeId> {
    return Object.fromEntries(Array.from(this.#running.values(), ({ name, worker }) => [name, worker]));
  }

  run(plan: readonly StagePlan[]): Promise<ActionResult | Failure> {
    this.#plan = plan;
    return new Promise((settle) => {
      this.#settle = settle;
      this.#endIfComplete();
    });
  }

  /** Gives up the running attempts, and lets `run` resolve. */
  abort(): void {
    this.#end({ failed: 'it was cancelled' });
  }

  start(slot: Slot): { readonly id: AttemptId; readonly sources: Assignment['sources'] } | undefined {
    for (const stage of this.#runnable()) {
      const started = (this.#current.get(stage) ?? this.#begin(stage)).start(slot.worker, this.#now());
      if (started === undefined) continue;
      const { id, isBackup } = started;
      always(!this.#commits.tasksOf(stage).has(id.task), 'a committed task does not start again', id);
      this.#running.set(id, slot);
      this.#announce('attempt', { ...id, state: 'running', ...(isBackup && { backup: true }) });
      const sources = this.#plan[stage].parents.map((parent) => [parent, this.#locations(parent)] as const);
      const isWhole = sources.every(([parent, { length }]) => length === this.#plan[parent].tasks);
      always(isWhole, 'a task gets one output of each task before it', id);
      return { id, sources: Object.fromEntries(sources) };
    }
    // No client can tell a stuck job from a slow one, but the master can.
    const isIdle = this.#settle !== undefined && this.#running.size === 0;
    const isStuck = isIdle && !this.#current.values().some(({ isWaiting }) => isWaiting);
    always(!isStuck, 'an unfinished action has a task that runs or waits');
    return undefined;
  }

  report(id: AttemptId, report: Report): void {
    const slot = this.#running.get(id);
    if (slot === undefined) return;
    this.#running.delete(id);
    if ('failed' in report) this.#handleFailure(id, report.failed);
    else if ('lost' in report) {
      this.#retry(id, 'lost', report.lost);
      if (report.unfetched !== undefined) this.#handleFailedFetch(id, report.unfetched);
    } else {
      const { value, isLocal } = report;
      const commit = { by: id, name: slot.name, value, ...(isLocal && { life: slot.life }) };
      sometimes(this.#commits.tasksOf(id.stage).has(id.task), 'two attempts of a task succeed');
      if (this.#commits.offer(commit, report.counts)) this.#handleCommit(id);
      else this.#announce('attempt', { ...id, state: 'discarded' });
    }
  }

  /** Gives up a worker's attempts, and the output of its other incarnations. `life` is undefined if it is silent. */
  workerChanged(worker: NodeId, life: string | undefined): void {
    const why = `${worker} ${life === undefined ? 'does not answer' : 'restarted'}`;
    for (const id of this.#running.keys()) if (id.worker === worker) this.report(id, { lost: why });
    for (const [partition, holder] of this.#cachedAt) if (holder === worker) this.#cachedAt.delete(partition);
    this.#revoke((commit) => commit.by.worker === worker && commit.life !== life, why);
  }

  /** Yields the stages that the action still needs, and whose parents are complete. */
  *#runnable(): Generator<number> {
    if (this.#settle === undefined) return;
    const needed = new Set([this.#plan.length - 1]);
    for (const stage of needed) {
      const missing = this.#missingParents(stage);
      if (missing.length === 0) yield stage;
      for (const parent of missing) needed.add(parent);
    }
  }

  #missingParents(stage: number): number[] {
    return this.#plan[stage].parents.filter((parent) => !this.#isComplete(parent));
  }

  #isComplete(stage: number): boolean {
    return this.#commits.tasksOf(stage).size === this.#plan[stage].tasks;
  }

  /** The value of a task that wrote a shuffle is the number of its files. */
  #locations(stage: number): Location[] {
    return this.#commits.outputsOf(stage).map(({ name, by, value: files }) => ({
      attempt: name,
      worker: by.worker,
      ...(Number(files) > 1 && { files: Number(files) }),
    }));
  }

  #begin(stage: number): StageAttempt {
    const { name, tasks, parents, hosts, caches = [] } = this.#plan[stage];
    const id = { stage, stageAttempt: this.#commits.begin(stage) };
    const committed = this.#commits.tasksOf(stage);
    const missing = Array.from({ length: tasks }, (_, task) => task).filter((task) => !committed.has(task));
    const placement = {
      backups: this.#backups,
      cachedAt: (task: number) =>
        caches.flatMap((dataset) => this.#cachedAt.get(`${dataset}/${task}`) ?? []).at(0),
      storedAt: (task: number) => hosts?.[task] ?? [],
    };
    const attempt = new StageAttempt(id, missing, placement, this.#now());
    this.#current.set(stage, attempt);
    this.#announce('stage', { ...id, name, tasks, parents });
    return attempt;
  }

  #handleCommit(id: AttemptId): void {
    const { stage, task, worker } = id;
    this.#announce('attempt', { ...id, state: 'committed' });
    for (const dataset of this.#plan[stage].caches ?? []) this.#cachedAt.set(`${dataset}/${task}`, worker);
    this.#current.get(stage)?.committed(id, this.#now());
    if (this.#isComplete(stage) || rarely('end a stage attempt early')) this.#current.delete(stage);
    this.#endIfComplete();
  }

  #retry(id: AttemptId, state: 'lost' | 'failed', why: string): void {
    this.#announce('attempt', { ...id, state, why });
    if (!this.#commits.tasksOf(id.stage).has(id.task)) this.#current.get(id.stage)?.retry(id);
  }

  #handleFailure(id: AttemptId, why: string): void {
    const { stage, stageAttempt, task, attempt, worker } = id;
    this.#retry(id, 'failed', why);
    const failures = (this.#failures.get(`${stage}/${task}`) ?? 0) + 1;
    this.#failures.set(`${stage}/${task}`, failures);
    if (failures < FAILURES_MAX) return;
    const again = stageAttempt > 1 ? `, stage attempt ${stageAttempt}` : '';
    this.#end({ failed: `${why} (stage ${stage}${again}, task ${task}, attempt ${attempt} on ${worker})` });
  }

  /** Revokes map output that could not be fetched. Ignores a late report about output that was replaced since. */
  #handleFailedFetch({ stage, worker }: AttemptId, source: Location): void {
    const sources = this.#plan[stage].parents.flatMap((parent) => this.#locations(parent));
    const isReplaced = !sources.some(({ attempt }) => attempt === source.attempt);
    sometimes(isReplaced, 'a failed fetch names output that was replaced');
    if (isReplaced) return;
    // The worker's other output is probably unreachable too. Each later failed fetch would cost a stage attempt.
    this.#revoke(({ by }) => by.worker === source.worker, `${worker} could not fetch from ${source.worker}`);
  }

  #revoke(isLost: (commit: Commit) => boolean, why: string): void {
    for (const { by } of this.#commits.revoke(isLost)) this.#retry(by, 'lost', why);
    for (const stage of this.#current.keys())
      if (this.#missingParents(stage).length > 0) this.#current.delete(stage);
  }

  #endIfComplete(): void {
    const last = this.#plan.length - 1;
    if (!this.#isComplete(last)) return;
    const values = this.#commits.outputsOf(last).map(({ value }) => value);
    always(values.length === this.#plan[last].tasks, 'an action has one value for each task');
    this.#end({ values, counters: this.#commits.counters() });
  }

  #end(end: ActionResult | Failure): void {
    for (const id of this.#running.keys()) this.#announce('attempt', { ...id, state: 'discarded' });
    this.#running.clear();
    this.#current.clear();
    this.#settle?.(end);
    this.#settle = undefined;
  }
}
