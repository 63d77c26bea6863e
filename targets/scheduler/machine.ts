/**
 * The queue as a replicated state machine. Each command carries the leader's time, and everything that is due by then
 * happens before the command. So a worker that asks never misses a job whose time has come.
 */
import type { Forgotten, Job, Moment, Schedule } from '../../checkers/computation/scheduler/records.ts';
import { equal, received, textBytes, type Json } from '../../harness/base/json.ts';
import { always, rarely, sometimes } from '../../harness/node/assertions.ts';
import {
  NOTHING,
  type Command,
  type Outcome,
  type Query,
  type StateMachine,
} from '../lib/replicated-log/state-machine.ts';
import { PIECE_BYTES_MAX } from '../lib/sizes.ts';
import { unknown, type Decision, type Execution, type QueueCommand } from './commands.ts';
import type { Jobs } from './jobs.ts';
import { Ledger } from './ledger.ts';
import type { Limits } from './options.ts';
import type { Schedules } from './schedules.ts';

export type QueueQuery =
  | { readonly f: 'job'; readonly id: string }
  | { readonly f: 'jobs' | 'dead-letters' | 'schedules'; readonly from: number }
  | { readonly f: 'has-function'; readonly token: string }
  | { readonly f: 'summary' | 'digest' };

export type Summary = {
  readonly moment: Moment;
  readonly counts: Ledger['counts'];
  /** The time of the next change that needs no request. Null if none is due. */
  readonly nextAlarm: number | null;
};

/** Numbers that are cheap to read, and equal at all replicas whose last command has this index. */
export type Digest = { readonly index: number; readonly numbers: readonly number[] };

/** Logs an entry for the checkers: a record that is forgotten, or a moment at which schedules wait for room. */
type LogEvent = (event: 'forgotten' | 'schedules-wait', fields: Forgotten) => void;

export interface Parts {
  readonly Jobs: typeof Jobs;
  readonly Schedules: typeof Schedules;
  readonly Execution: typeof Execution;
}

type Saved = {
  readonly now: Moment;
  readonly marks: Ledger['marks'];
  readonly jobs: readonly Job[];
  readonly schedulesForgottenUpTo: number;
  readonly schedules: readonly Schedule[];
};

export class QueueMachine implements StateMachine {
  readonly #parts: Parts;
  readonly #limits: Limits;
  readonly #log: LogEvent;
  #jobs: Jobs;
  #schedules: Schedules;
  #now: Moment = { index: 0, time: 0 };

  constructor(parts: Parts, limits: Limits, log: LogEvent) {
    this.#parts = parts;
    this.#limits = limits;
    this.#log = log;
    this.#jobs = new parts.Jobs(new Ledger(limits));
    this.#schedules = new parts.Schedules();
  }

  /** Commands were validated when they arrived from clients (requests.ts). */
  apply(index: number, given: Command | null): Outcome {
    if (given === null) return NOTHING;
    const command = given as QueueCommand & { readonly time: number; readonly since?: number | null };
    always(index > this.#now.index, 'commands are applied once, and in order', { index });
    const now = (this.#now = { index, time: Math.max(this.#now.time, command.time) });
    const jobs = this.#jobs;
    const schedules = this.#schedules;
    for (const { id, spec } of schedules.advance(now, () => jobs.ledger.hasRoom)) jobs.submit(id, spec, now);
    const mustWait = !jobs.ledger.hasRoom && schedules.isBehind(now);
    sometimes(mustWait, 'a schedule waits for room');
    if (mustWait) this.#log('schedules-wait', { moment: now });
    jobs.advance(now);
    const execution = new this.#parts.Execution(jobs, schedules, now, command.since ?? index);
    const outcome = this.#answer(execution.decide(command));
    // The command may have released jobs whose time has come already.
    jobs.advance(now);
    for (const job of jobs.forget()) this.#log('forgotten', { moment: now, job });
    for (const schedule of schedules.forget(this.#limits.keepSchedules))
      this.#log('forgotten', { moment: now, schedule });
    return outcome;
  }

  read(given: Query): Outcome {
    const query = given as QueueQuery;
    const { byId, counts, hasRoom } = this.#jobs.ledger;
    switch (query.f) {
      case 'job': {
        const job = byId.get(query.id);
        return this.#answer(job === undefined ? unknown('job', query.id) : { job });
      }
      case 'jobs':
      case 'dead-letters': {
        const listed = [...byId.values()].filter(({ state }) => query.f === 'jobs' || state === 'dead');
        return this.#page('jobs', listed, query.from, ({ number }) => number);
      }
      case 'schedules': {
        const schedules = this.#schedules.byId.values();
        return this.#page('schedules', schedules, query.from, ({ submitted }) => submitted.index);
      }
      case 'has-function':
        return { ok: true, value: this.#jobs.hasFunctionFor(query.token) };
      case 'digest':
        return { ok: true, value: this.#digest() };
      case 'summary': {
        const alarm = Math.min(this.#jobs.nextAlarm, hasRoom ? this.#schedules.nextAlarm : Infinity);
        return this.#answer({ counts, nextAlarm: alarm === Infinity ? null : alarm });
      }
    }
  }

  #digest(): Digest {
    const { counts, marks, bytes } = this.#jobs.ledger;
    const { byId, activeCount, forgottenUpTo } = this.#schedules;
    const jobNumbers = [
      ...Object.values(counts),
      marks.nextNumber,
      marks.forgottenUpTo,
      bytes.open,
      bytes.ended,
    ];
    return {
      index: this.#now.index,
      numbers: [this.#now.time, ...jobNumbers, byId.size, activeCount, forgottenUpTo],
    };
  }

  /** Records keep their positions when others are forgotten, so the next page neither skips nor repeats one. */
  #page<Item extends Json>(
    name: string,
    items: Iterable<Item>,
    from: number,
    positionOf: (item: Item) => number,
  ): Outcome {
    sometimes(from > 0, 'a list is read in pages');
    const page: Item[] = [];
    let bytes = 0;
    for (const item of items) {
      if (positionOf(item) < from) continue;
      bytes += textBytes(item) + 1;
      if (page.length === this.#limits.pageRecords || (page.length > 0 && bytes > PIECE_BYTES_MAX))
        return this.#answer({ [name]: page, next: positionOf(item) });
      page.push(item);
    }
    return this.#answer({ [name]: page, next: null });
  }

  /** Copies the records, because later commands can change them before the answer is sent. */
  #answer(decision: Decision): Outcome & { readonly moment?: Moment } {
    const moment = this.#now;
    if (typeof decision === 'string') return { ok: false, error: decision, moment };
    return { ok: true, value: received({ ...decision, moment }) };
  }

  save(): string {
    const { marks, byId } = this.#jobs.ledger;
    this.#jobs.audit();
    const text = JSON.stringify({
      now: this.#now,
      marks,
      jobs: [...byId.values()],
      schedulesForgottenUpTo: this.#schedules.forgottenUpTo,
      schedules: [...this.#schedules.byId.values()],
    } satisfies Saved);
    // A search sometimes continues from the snapshot. One replica may do that alone, because it must change nothing.
    if (rarely('go on from a snapshot')) {
      const before = this.#digest();
      this.restore(text);
      const after = this.#digest();
      always(equal(before, after), 'a snapshot restores the queue', { before, after });
    }
    return text;
  }

  restore(text: string): void {
    const { now, marks, jobs, schedulesForgottenUpTo, schedules } = JSON.parse(text) as Saved;
    this.#now = now;
    this.#jobs = new this.#parts.Jobs(new Ledger(this.#limits));
    this.#jobs.ledger.marks = marks;
    this.#schedules = new this.#parts.Schedules();
    this.#schedules.forgottenUpTo = schedulesForgottenUpTo;
    for (const job of jobs) this.#jobs.restore(job);
    for (const schedule of schedules) this.#schedules.restore(schedule);
    this.#jobs.audit();
  }
}
