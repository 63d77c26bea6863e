/** A stage attempt. It gives a free worker a task near its data, or a backup of a straggler if no task waits. */
import type { NodeId } from '../../harness/node/program.ts';
import type { AttemptId } from './commits.ts';
import type { Backups } from './protocol.ts';

/** How long a task waits for the worker that has its partition in memory (delay scheduling). */
const CACHE_WAIT_MS = 3000;
/** How many waiting tasks are searched for one whose data is on the free worker. */
const LOOK_AHEAD = 64;
/** A straggler has run longer than `ms`, and longer than `factor` times the average of the committed tasks. */
const STRAGGLER = { ms: 300, factor: 2 };

export interface Placement {
  readonly backups: Backups;
  cachedAt(task: number): NodeId | undefined;
  /** The nodes that have this task's split on their disks. */
  storedAt(task: number): readonly NodeId[];
}

export class StageAttempt {
  readonly #id: Pick<AttemptId, 'stage' | 'stageAttempt'>;
  readonly #placement: Placement;
  readonly #waiting: Set<number>;
  /** The attempts of tasks that are not committed, each with the time of its start. */
  readonly #running = new Map<AttemptId, number>();
  readonly #attemptCounts = new Map<number, number>();
  readonly #done = { tasks: 0, ms: 0 };
  #lastStart: number;

  constructor(
    id: Pick<AttemptId, 'stage' | 'stageAttempt'>,
    tasks: readonly number[],
    placement: Placement,
    now: number,
  ) {
    this.#id = id;
    this.#waiting = new Set(tasks);
    this.#placement = placement;
    this.#lastStart = now;
  }

  get isWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  start(worker: NodeId, now: number): { readonly id: AttemptId; readonly isBackup: boolean } | undefined {
    const task = this.#pickWaitingTask(worker, now) ?? this.#pickStraggler(worker, now);
    if (task === undefined) return undefined;
    const id = { ...this.#id, task, attempt: (this.#attemptCounts.get(task) ?? 0) + 1, worker };
    this.#attemptCounts.set(task, id.attempt);
    this.#running.set(id, now);
    this.#lastStart = now;
    return { id, isBackup: !this.#waiting.delete(task) };
  }

  /** Notes that a task is committed. The winning attempt may belong to an earlier stage attempt. */
  committed(id: AttemptId, now: number): void {
    const started = this.#running.get(id);
    if (started !== undefined) {
      this.#done.tasks++;
      this.#done.ms += now - started;
    }
    this.#waiting.delete(id.task);
    for (const rival of this.#attemptsOf(id.task)) this.#running.delete(rival);
  }

  retry(id: AttemptId): void {
    this.#running.delete(id);
    if (this.#attemptsOf(id.task).length === 0) this.#waiting.add(id.task);
  }

  /** Prefers a task whose data the worker has. A task whose partition is cached elsewhere first waits for a while. */
  #pickWaitingTask(worker: NodeId, now: number): number | undefined {
    const waitsForCaches = now - this.#lastStart < CACHE_WAIT_MS;
    let remoteTask: number | undefined;
    for (const task of this.#waiting.values().take(LOOK_AHEAD)) {
      const cacheHolder = this.#placement.cachedAt(task);
      const dataHolders = cacheHolder === undefined ? this.#placement.storedAt(task) : [cacheHolder];
      if (dataHolders.includes(worker)) return task;
      if (cacheHolder === undefined || !waitsForCaches) remoteTask ??= task;
    }
    return remoteTask;
  }

  #pickStraggler(worker: NodeId, now: number): number | undefined {
    const { tasks, ms } = this.#done;
    const { backups } = this.#placement;
    if (backups === 'none' || this.#waiting.size > 0 || tasks === 0) return undefined;
    const limitMs = backups === 'all' ? 0 : Math.max(STRAGGLER.ms, (STRAGGLER.factor * ms) / tasks);
    for (const [id, started] of this.#running) {
      if (now - started > limitMs && id.worker !== worker && this.#attemptsOf(id.task).length === 1)
        return id.task;
    }
    return undefined;
  }

  #attemptsOf(task: number): AttemptId[] {
    return [...this.#running.keys()].filter((id) => id.task === task);
  }
}
