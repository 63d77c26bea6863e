/**
 * Follows the jobs of one trial. Left alone, a job may overtake the rest of its request, and two jobs may overlap, so
 * no run would be serial. So the polls wait at a gate (external/statements/steering.ts), and pass it one at a time.
 *
 * Silence proves little on a busy machine. A job is over when its usual last statement has come. If it takes another
 * path, it is over when its queue has been found empty, and nothing has come for a while.
 */
import { sum } from '../../base/collections.ts';
import type { Application } from '../../cluster/application.ts';
import { nameStatement } from '../observation.ts';
import { type Poll, type Seen, now } from '../statements/statement.ts';
import type { Traffic } from '../statements/traffic.ts';
import { PATIENT_MS } from './idle.ts';
import type { Job, Jobs } from './jobs.ts';
import { feeds, findPrefix, sharesQueue } from './routine.ts';

/** The silence after which a job that has taken another path counts as over. */
const DETOUR_MS = 400;
/** The same for a job that has told its queue that it is done. */
const ACKNOWLEDGED_MS = 25;
/** After this long without a new kind of statement, a request or job may be waiting for a poll at the gate. */
const STALL_MS = 2000;
/** What a busy machine may add to the interval of a poll. */
const POLL_DELAY_MS = 5000;

export interface WatchOptions {
  readonly names: readonly string[];
  /** The least silence after which the work of a request is over. */
  readonly quietMs: number;
  /** The longest usual pause within a job. */
  readonly lagMs: number;
  /** Whether the requests may have jobs that are still unknown. */
  readonly isPatient: boolean;
  readonly isCareful: boolean;
  /** Whether a hold or a fault may lead to more jobs than usual. */
  readonly isDisturbed: boolean;
}

/** A part of a trial. */
export interface Phase {
  /** The requests whose jobs are due in it. */
  readonly names: readonly string[];
  /** Without one, it has all statements. */
  readonly turn?: number | undefined;
  readonly sinceMs: number;
  /** The node on which a statement is held. It may be unable to poll meanwhile. */
  readonly busy?: string | undefined;
}

const isPolling = (one: Seen): boolean => one.isOpen && !one.isGated && one.poll?.isBlocking === false;

export function countCompleted(statements: readonly Seen[], name: string): number {
  const hasReply = ({ isOpen, outcome, footprint }: Seen): boolean =>
    !isOpen && !footprint.hasFailed && outcome !== 'never arrived';
  return statements.filter((one) => nameStatement(one) === name && hasReply(one)).length;
}

/**
 * A transaction may have its snapshot and its `now()` from its start, which the gate does not hold back. But a worker
 * that polls twice in one transaction must expect to see new jobs there.
 */
function looksAfter(ms: number, poll: Seen, all: readonly Seen[]): boolean {
  const isStart = (one: Seen): boolean => !one.continues || (one.poll === poll.poll && one.id < poll.id);
  return (
    poll.atMs >= ms &&
    all.some((one) => one.transaction === poll.transaction && one.atMs >= ms && isStart(one))
  );
}

export class JobWatch {
  /** Whether a worker has stopped polling. */
  hasLostWorker = false;
  readonly #application: Application;
  readonly #traffic: Traffic;
  readonly #jobs: Jobs;
  readonly #options: WatchOptions;
  readonly #known: readonly Job[];
  readonly #polls: readonly Poll[];
  #isGated = false;
  #admittedMs = performance.now();

  constructor(application: Application, traffic: Traffic, jobs: Jobs, options: WatchOptions) {
    this.#application = application;
    this.#traffic = traffic;
    this.#jobs = jobs;
    this.#options = options;
    this.#known = options.names.flatMap((name) => jobs.find(name) ?? []);
    this.#polls = [...new Set(this.#known.flatMap(({ polls }) => polls))];
  }

  /** How much longer a trial may take, because its jobs wait for polls. */
  get allowanceMs(): number {
    const { polls } = this.#jobs.routine;
    const claims = this.#traffic.all.filter(({ role }) => role === 'claim').length;
    const intervalMs = Math.max(0, ...polls.map((poll) => poll.intervalMs));
    return polls.length === 0 ? 0 : POLL_DELAY_MS + (3 + Math.min(claims, 20)) * (intervalMs + DETOUR_MS);
  }

  async closeGate(): Promise<void> {
    const { names, isPatient } = this.#options;
    const { routine } = this.#jobs;
    const isNew = isPatient || names.some((name) => this.#jobs.listUsual(name).length === 0);
    const polls =
      isNew && this.#known.length === 0 ? routine.polls.filter(({ isEmpty }) => isEmpty) : this.#polls;
    this.#isGated = polls.length > 0 && this.#jobs.mayGate(names);
    if (!this.#isGated) return;
    await this.#application.gate(polls.filter(({ isSignal }) => !isSignal).map(({ name }) => name));
    // A poll that has just passed could still find the request's job.
    const isUnderWay = (one: Seen): boolean => isPolling(one) && polls.some((poll) => poll === one.poll);
    await this.#traffic.until(() => !this.#traffic.all.some(isUnderWay), STALL_MS);
  }

  /** Call when a request begins. */
  noteProgress(): void {
    this.#admittedMs = performance.now();
  }

  async openGate(): Promise<void> {
    if (this.#isGated) await this.#application.gate([]);
    this.#isGated = false;
  }

  get isGated(): boolean {
    return this.#isGated;
  }

  /**
   * Lets the next poll pass, if its time has come.
   *
   * @param running the request that has no response yet
   */
  async admitNext(running: string | undefined): Promise<void> {
    if (!this.#isGated) return;
    const traffic = this.#traffic;
    const waiting = traffic.all.filter(({ isGated }) => isGated).sort((a, b) => a.atMs - b.atMs);
    if (waiting.length === 0) return;
    const stalledMs = performance.now() - Math.max(this.#admittedMs, this.#findProgressMs());
    if (running !== undefined && stalledMs > STALL_MS) {
      const { stalls } = this.#jobs;
      if (!this.#options.isDisturbed) stalls.set(running, (stalls.get(running) ?? 0) + 1);
      return this.openGate();
    }
    const isFree = running === undefined && (stalledMs > STALL_MS || this.#isBetweenJobs());
    const next = waiting.find((one) => traffic.isAtWork(one)) ?? (isFree ? waiting[0] : undefined);
    if (next === undefined) return;
    this.#admittedMs = performance.now();
    await this.#application.admit(next.service, next.id);
    await traffic.poll();
  }

  isOver(phase: Phase): boolean {
    const { names, turn, sinceMs } = phase;
    const { quietMs, lagMs, isPatient, isCareful, isDisturbed } = this.#options;
    const isQuiet = (ms: number): boolean =>
      this.#traffic.isQuiet(ms, sinceMs - performance.timeOrigin, turn);
    if (!isQuiet(quietMs)) return false;
    if (this.#known.length + this.#jobs.routine.polls.length === 0) return isQuiet(lagMs);
    if (this.#traffic.all.some(({ isGated, poll }) => isGated === true && poll?.isBlocking === true))
      return false;
    const statements = this.#traffic.statements.filter((one) => turn === undefined || one.turn === turn);
    const jobs = names.flatMap((name) => this.#jobs.find(name) ?? []);
    const hasEnded = jobs.every(
      ({ ending }) =>
        countCompleted(statements, ending) >= sum(jobs.map(({ all }) => countCompleted(all, ending))),
    );
    const state = this.#findJobState(statements);
    if (state === 'running' && isPatient && !isQuiet(POLL_DELAY_MS)) return false;
    const isDetour = state === 'running' || !hasEnded;
    const isAcknowledged =
      state === 'ended' && this.#known.every(({ ending, acks }) => acks.includes(ending));
    const usualMs = isAcknowledged ? ACKNOWLEDGED_MS : lagMs;
    // A job with a delay is not in its queue yet.
    const pauseMs = Math.max(
      lagMs,
      ...jobs.map(({ silenceMs }) => Math.min(2 * PATIENT_MS, 1.5 * silenceMs)),
    );
    if (!isQuiet(isDetour ? pauseMs + (isCareful ? PATIENT_MS : DETOUR_MS) : usualMs)) return false;
    const isUsual = hasEnded && !isDisturbed && !isPatient;
    const writes = this.#listNewWrites(statements);
    const due = [...this.#listFedPolls(writes, statements), ...(isUsual ? [] : this.#polls)];
    if (!due.every((poll) => this.#isDrained(poll, statements, phase))) return false;
    if (!isDisturbed && !statements.some(({ role }) => role === 'claim'))
      for (const one of writes) this.#jobs.jobless.add(this.#nameWrite(one));
    return true;
  }

  /** Once it is known which statement takes the jobs from a table, the others that look there are only chores. */
  #listFedPolls(writes: readonly Seen[], statements: readonly Seen[]): Poll[] {
    const { polls, routine, queues } = this.#jobs;
    const takers = [
      ...polls,
      ...statements.flatMap(({ role, poll }) => (role === 'claim' ? (poll ?? []) : [])),
    ];
    const isChore = (poll: Poll): boolean =>
      !takers.some(({ name }) => name === poll.name) &&
      (queues.isMaintenance(poll) ||
        takers.some((one) => findPrefix(one) !== undefined && findPrefix(one) === findPrefix(poll)));
    return routine.polls.filter(
      (poll) => !poll.isRare && writes.some((one) => feeds(one, poll)) && !isChore(poll),
    );
  }

  /** The writes of which it is still unknown whether they make a job. */
  #listNewWrites(statements: readonly Seen[]): Seen[] {
    const usual = new Set(this.#known.flatMap(({ all }) => all.map(nameStatement)));
    return statements.filter(
      (one) =>
        one.footprint.kind === 'write' &&
        !one.footprint.hasMissed &&
        !usual.has(nameStatement(one)) &&
        !this.#jobs.jobless.has(this.#nameWrite(one)) &&
        !(this.#options.isDisturbed && this.#jobs.polls.length === 0),
    );
  }

  #nameWrite(statement: Seen): string {
    return `${this.#options.names[statement.turn ?? 0]}\n${nameStatement(statement)}`;
  }

  /** Whether the poll has found its queue empty since the last statement that may have added to it. */
  #isDrained(poll: Poll, statements: readonly Seen[], { sinceMs, busy }: Phase): boolean {
    // A worker may poll again before it has acknowledged its job.
    const isEnding = (one: Seen): boolean =>
      one.role === 'work' && this.#known.some(({ ending }) => ending === nameStatement(one));
    const last = statements.findLast((one) => !isEnding(one) && one.footprint.kind !== 'read');
    const fedMs = Math.max(sinceMs, last?.endedMs ?? 0);
    // Another worker finds the queue empty while this one is still at its job.
    const taker = statements.findLast(
      (one) => one.role === 'claim' && one.poll === poll && one.from !== busy,
    )?.from;
    const { all } = this.#traffic;
    const showsEmpty = (one: Seen): boolean => {
      if (one.from !== (taker ?? one.from)) return false;
      if (one.role !== 'routine' || one.isGated === true) return false;
      if (one.poll?.isBlocking === true) return one.isOpen && sharesQueue(one.poll, poll);
      return one.poll === poll && !one.isOpen && one.received !== undefined && looksAfter(fedMs, one, all);
    };
    // Where a blocking command wakes the worker, the poll's interval does not matter.
    const isPrompt = this.#jobs.routine.polls.some((one) => one.isBlocking && sharesQueue(one, poll));
    if (isPrompt && all.some((one) => one.poll === poll && one.isOpen && !poll.isBlocking)) return false;
    if (all.some(showsEmpty)) return true;
    const canPoll = [...poll.senders].some((sender) => sender !== busy);
    const intervalMs = isPrompt ? 0 : poll.intervalMs;
    if (now() - fedMs < intervalMs + (canPoll ? POLL_DELAY_MS : DETOUR_MS)) return false;
    if (busy !== undefined) return true;
    if (this.#polls.includes(poll)) this.hasLostWorker = true;
    else poll.isRare = true;
    return true;
  }

  #isBetweenJobs(): boolean {
    const traffic = this.#traffic;
    // A job that is held does not keep the next from beginning.
    const turn = traffic.cued?.isOpen === true ? traffic.turn : undefined;
    const statements = traffic.statements.filter((one) => turn === undefined || one.turn === turn);
    const { lagMs } = this.#options;
    if (traffic.all.some(isPolling)) return false;
    if (!statements.some(({ role, isCued }) => role === 'claim' || isCued)) return true;
    const pausesMs = {
      ended: 0,
      unclear: this.#known.length === 0 ? DETOUR_MS : lagMs,
      running: lagMs + PATIENT_MS,
    };
    return traffic.isQuiet(pausesMs[this.#findJobState(statements)], 0, turn);
  }

  /** Of the job that was taken last. A worker that asks for the next one may run several at once. */
  #findJobState(statements: readonly Seen[]): 'ended' | 'unclear' | 'running' {
    const claim = statements.findLast(({ role }) => role === 'claim');
    if (claim?.poll === undefined) return 'unclear';
    const { poll, from, atMs } = claim;
    const lasts = this.#known.flatMap((job) => [job.ending, ...job.lasts]);
    const isLast = (one: Seen): boolean => one.atMs >= atMs && lasts.includes(nameStatement(one));
    if (statements.slice(-1).some(isLast)) return 'ended';
    const pollsAgain = (one: Seen): boolean =>
      one.from === from && one.atMs > atMs && one.poll !== undefined && sharesQueue(one.poll, poll);
    return statements.some(isLast) || this.#traffic.all.some(pollsAgain) ? 'unclear' : 'running';
  }

  /** A request that asks again and again whether a job is done makes no progress. */
  #findProgressMs(): number {
    const last = [...Map.groupBy(this.#traffic.statements, nameStatement).values()].at(-1)?.[0];
    return (last?.endedMs ?? last?.atMs ?? 0) - performance.timeOrigin;
  }
}
