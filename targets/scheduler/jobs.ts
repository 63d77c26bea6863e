/**
 * The states of jobs. A job is `blocked` until its dependencies are done, `delayed` until its time, and then `ready`. A
 * worker's request makes it `running`. Unless that attempt commits, the job is delayed again, or `dead` after its last
 * attempt. So a job can run several times, even in two workers at once. It still has only one effect, because the
 * command that stores the effect also ends the job, and only the running attempt can send that command.
 *
 * The ledger is the whole state. Everything else here is an index, which `restore` rebuilds.
 */
import type { Attempt, Job, Moment, Spec } from '../../checkers/computation/scheduler/records.ts';
import type { Json } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import { shortened } from '../lib/user-values.ts';
import { Heap } from './heap.ts';
import { attemptsUsed, type Ledger } from './ledger.ts';

/** A full queue keeps this many characters of an error. They fit into the bytes that the attempt has reserved. */
const SHORT_ERROR_LENGTH = 50;

/** A job's timer. It is stale if the job has changed since. */
type Alarm = { readonly at: number; readonly job: Job };

export type Taken = { readonly job: Job; readonly attempt: Attempt };

export class Jobs {
  readonly ledger: Ledger;
  readonly #byToken = new Map<string, Taken>();
  /** Maps a job's id to the jobs that have it as an unmet dependency. */
  readonly #dependents = new Map<string, Set<Job>>();
  readonly #alarms = new Heap<Alarm>(
    (a, b) => a.at - b.at || a.job.number - b.job.number,
    ({ at, job }) => at === job.dueAt && (job.state === 'delayed' || job.state === 'running'),
  );
  readonly #readyForWorkers = this.#readyHeap();
  readonly #readyForNodes = this.#readyHeap();

  constructor(ledger: Ledger) {
    this.ledger = ledger;
  }

  get nextAlarm(): number {
    return this.#alarms.first?.at ?? Infinity;
  }

  /** Whether a node's built-in worker would get a job if it asked with this token. */
  hasFunctionFor(token: string): boolean {
    return this.#readyForNodes.first !== undefined || this.#byToken.has(token);
  }

  get(id: string): Job | undefined {
    return this.ledger.byId.get(id);
  }

  /** The attempt that was started with this token, as long as its job is remembered. */
  takenWith(token: string | null): Taken | undefined {
    return token === null ? undefined : this.#byToken.get(token);
  }

  /** Adds a job with a new id. Its dependencies exist already, so they cannot form a cycle. */
  submit(id: string, spec: Spec, now: Moment): Job {
    always(this.get(id) === undefined, 'no job replaces a remembered one', { id });
    const job: Job = {
      id,
      number: this.ledger.marks.nextNumber++,
      spec,
      submitted: now,
      state: 'blocked',
      unmet: spec.after.filter((other) => this.get(other)?.state !== 'done'),
      dueAt: Math.max(spec.at, now.time + spec.delayMs),
      attempts: [],
      revivals: [],
      committed: null,
      effect: null,
      error: null,
      ended: null,
    };
    this.restore(job);
    this.#checkDependencies(job, now);
    return job;
  }

  restore(job: Job): void {
    this.ledger.enter(job);
    for (const attempt of job.attempts) this.#indexToken({ job, attempt });
    for (const id of job.unmet.filter((each) => this.#dependency(job, each) !== undefined))
      this.#dependents.getOrInsert(id, new Set()).add(job);
    this.enqueue(job);
  }

  /** Compares the indexes with the records. */
  audit(): void {
    this.ledger.audit();
    const ready = new Set([...this.#readyForWorkers.live, ...this.#readyForNodes.live]);
    const timed = new Set(this.#alarms.live.map(({ job }) => job));
    const tokens = new Set<string | null>();
    for (const job of this.ledger.byId.values()) {
      const { id, state, unmet, attempts } = job;
      const isAwaited = (other: string): boolean => this.#dependents.get(other)?.has(job) === true;
      const isIndexed =
        state === 'blocked' ? unmet.length > 0 && unmet.every(isAwaited) : ready.has(job) || timed.has(job);
      always(isIndexed === (job.ended === null), 'exactly the open jobs wait in an index', { id, state });
      for (const { token } of attempts) tokens.add(token);
    }
    tokens.delete(null);
    const knowsTokens = tokens.size === this.#byToken.size;
    always(knowsTokens, 'the queue knows the tokens of exactly the jobs that it remembers');
  }

  /** Forgets the ended jobs that exceed the limits, with their tokens, and returns them. */
  forget(): Job[] {
    const dropped = this.ledger.trim();
    for (const job of dropped) {
      for (const { token } of job.attempts) if (token !== null) this.#byToken.delete(token);
      for (const id of job.unmet) this.#dependents.get(id)?.delete(job);
      this.#dependents.delete(job.id);
    }
    return dropped;
  }

  /** Ends the delays and the attempts whose time is over. */
  advance(now: Moment): void {
    for (;;) {
      const job = this.#alarms.pop(({ at }) => at <= now.time)?.job;
      if (job === undefined) return;
      if (job.state === 'delayed') this.#setState(job, 'ready');
      else {
        const attempt = job.attempts[job.attempts.length - 1];
        const error = `the worker was silent for ${job.spec.visibilityMs} ms`;
        this.abandon({ job, attempt }, 'expired', error, now);
      }
    }
  }

  /** Starts an attempt of the most urgent job. */
  take(functions: boolean, token: string | null, now: Moment): Taken | undefined {
    const job = (functions ? this.#readyForNodes : this.#readyForWorkers).pop();
    if (job === undefined) return undefined;
    always(job.attempts.at(-1)?.state !== 'running', 'a job has one running attempt', { id: job.id });
    const attempt: Attempt = {
      attempt: job.attempts.length + 1,
      token,
      started: now,
      renewedAt: now.time,
      state: 'running',
      ended: null,
      error: null,
    };
    job.attempts.push(attempt);
    const taken = { job, attempt };
    this.#indexToken(taken);
    this.hide(taken, now);
    return taken;
  }

  /** The attempt that a worker's message names. The number acts as a fencing token against slow workers. */
  attemptOf(job: Job, number: number): Attempt | undefined {
    return job.attempts.at(number - 1);
  }

  /** Gives a running attempt its full visibility timeout from now. */
  hide({ job, attempt }: Taken, now: Moment): void {
    attempt.renewedAt = now.time;
    job.dueAt = now.time + job.spec.visibilityMs;
    this.#setState(job, 'running');
  }

  commit({ job, attempt }: Taken, effect: Json, now: Moment): void {
    attempt.state = 'committed';
    attempt.ended = now;
    job.committed = attempt.attempt;
    job.effect = effect;
    this.#end(job, 'done', null, now);
    for (const dependent of this.#dependents.get(job.id) ?? [])
      dependent.unmet = dependent.unmet.filter((id) => id !== job.id);
    this.#checkDependents(job, now);
    this.#dependents.delete(job.id);
  }

  abandon({ job, attempt }: Taken, state: 'failed' | 'expired', error: string, now: Moment): void {
    attempt.state = state;
    attempt.error = error;
    attempt.ended = now;
    if (attemptsUsed(job) < job.spec.attemptsMax) {
      if (!this.ledger.hasRoom) attempt.error = shortened(error, SHORT_ERROR_LENGTH);
      // The queue can notice an expiry late. The pause still counts from the timeout.
      job.dueAt = Math.min(job.dueAt, now.time) + this.backoffMs(job);
      this.#setState(job, 'delayed');
      return;
    }
    this.#end(job, 'dead', `attempt ${attemptsUsed(job)} of ${job.spec.attemptsMax} ${state}: ${error}`, now);
    this.#checkDependents(job, now);
  }

  cancel(job: Job, now: Moment): void {
    const attempt = job.attempts.at(-1);
    if (attempt?.state === 'running') {
      attempt.state = 'cancelled';
      attempt.ended = now;
    }
    this.#end(job, 'cancelled', null, now);
    this.#checkDependents(job, now);
  }

  /** Requeues a dead letter. The numbering of its attempts continues, so its earlier workers stay fenced. */
  revive(job: Job, died: Moment, now: Moment): void {
    sometimes(job.unmet.length > 0, 'a dead letter is sent back to wait for its dependency');
    job.revivals.push({ died, at: now, attempts: job.attempts.length });
    if (job.attempts.length > 0) job.dueAt = now.time;
    job.error = job.ended = null;
    this.#setState(job, 'blocked');
    this.#checkDependencies(job, now);
  }

  /** Why a job cannot run: one of its dependencies will not be done. */
  obstacleOf(job: Job): string | undefined {
    for (const id of job.unmet) {
      const state = this.#dependency(job, id)?.state ?? 'forgotten';
      if (['dead', 'cancelled', 'forgotten'].includes(state))
        return `its dependency ${JSON.stringify(id)} is ${state}`;
    }
    return undefined;
  }

  protected backoffMs(job: Job): number {
    return Math.min(job.spec.backoffMs * 2 ** (attemptsUsed(job) - 1), job.spec.backoffMsMax);
  }

  protected priorityOf(job: Job): number {
    return job.spec.priority;
  }

  protected isUnblocked({ unmet }: Job): boolean {
    return unmet.length === 0;
  }

  /** Puts a job into the index for its state. A running job stays in the queue, where it waits for its timeout. */
  protected enqueue(job: Job): void {
    if (job.state === 'ready')
      (job.spec.function === null ? this.#readyForWorkers : this.#readyForNodes).push(job);
    if (job.state === 'delayed' || job.state === 'running') this.#alarms.push({ at: job.dueAt, job });
  }

  /** Undefined if the dependency is forgotten, even if a later job has reused its id. */
  #dependency({ number }: Job, id: string): Job | undefined {
    const job = this.get(id);
    return job !== undefined && job.number < number ? job : undefined;
  }

  /** Unblocks a job whose dependencies are done. If one of them ended otherwise, the job dies. */
  #checkDependencies(job: Job, now: Moment): void {
    const obstacle = this.obstacleOf(job);
    if (obstacle !== undefined) this.#end(job, 'dead', obstacle, now);
    else if (this.isUnblocked(job)) this.#setState(job, 'delayed');
  }

  /** Reviews the jobs that depend on an ended job. No recursion: a chain can be deeper than the call stack. */
  #checkDependents(first: Job, now: Moment): void {
    const ended = [first];
    for (const { id } of ended) {
      for (const job of this.#dependents.get(id) ?? []) {
        if (job.state !== 'blocked') continue;
        this.#checkDependencies(job, now);
        if (job.ended !== null) ended.push(job);
      }
    }
  }

  #end(job: Job, state: Job['state'], error: string | null, now: Moment): void {
    job.error = error;
    job.ended = now;
    this.#setState(job, state);
  }

  #setState(job: Job, state: Job['state']): void {
    job.state = state;
    this.ledger.enter(job);
    this.enqueue(job);
  }

  #indexToken(taken: Taken): void {
    if (taken.attempt.token !== null) this.#byToken.set(taken.attempt.token, taken);
  }

  #readyHeap(): Heap<Job> {
    return new Heap(
      (a, b) => this.priorityOf(b) - this.priorityOf(a) || a.number - b.number,
      ({ state }) => state === 'ready',
    );
  }
}
