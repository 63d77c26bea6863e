/**
 * Decides whether a command takes effect, and what its response is. Each command names a job, an attempt, a token or a
 * schedule. A repeated command is recognised by that name, so clients need no sessions.
 *
 * A name can be forgotten or used again. So a command can carry `since`, a log index that its sender had seen before it
 * first sent the command. The command is refused if an earlier copy could have taken effect after that index.
 */
import type { Job, Moment, Rule, Spec } from '../../checkers/computation/scheduler/records.ts';
import { equal, type Json, type JsonObject } from '../../harness/base/json.ts';
import { sometimes } from '../../harness/node/assertions.ts';
import type { Jobs, Taken } from './jobs.ts';
import type { Schedules } from './schedules.ts';

const SCHEDULES_MAX = 1000;
/** The most attempts and revivals in one record. With the longest errors, the record still fits into an answer. */
const HISTORY_MAX = 300;

type Report = { readonly id: string; readonly attempt: number } & (
  | { readonly f: 'extend' }
  | { readonly f: 'ack'; readonly effect: Json }
  | { readonly f: 'fail'; readonly error: string }
);

export type QueueCommand =
  | { readonly f: 'submit'; readonly id: string; readonly spec: Spec }
  | { readonly f: 'schedule'; readonly id: string; readonly rule: Rule }
  | { readonly f: 'unschedule'; readonly id: string }
  | { readonly f: 'cancel' | 'retry'; readonly id: string }
  | { readonly f: 'take'; readonly functions: boolean; readonly token: string | null }
  | { readonly f: 'tick' }
  | Report;

export type Assignment = { readonly id: string; readonly attempt: number } & Pick<
  Spec,
  'input' | 'visibilityMs' | 'function' | 'deadlineMs'
>;

/** The fields of the answer, or the reason why the command changed nothing. */
export type Decision = JsonObject | string;

const OUTDATED =
  'outdated: the request may be a late copy, because of what has happened after its "since"; ' +
  'if it is new, send it with the index of this answer';

const FULL = 'queue-full: the open jobs fill "queueBytes"; let some end, or cancel them';

export class Execution {
  readonly #jobs: Jobs;
  readonly #schedules: Schedules;
  readonly #now: Moment;
  readonly #since: number;

  constructor(jobs: Jobs, schedules: Schedules, now: Moment, since: number) {
    this.#jobs = jobs;
    this.#schedules = schedules;
    this.#now = now;
    this.#since = since;
  }

  decide(command: QueueCommand): Decision {
    if (command.f === 'tick') return {};
    if (command.f === 'submit') return this.#submit(command.id, command.spec);
    if (command.f === 'take') return this.#take(command.functions, command.token);
    if (command.f === 'schedule') return this.#schedule(command.id, command.rule);
    if (command.f === 'unschedule') return this.#unschedule(command.id);
    const job = this.#jobs.get(command.id);
    if (job === undefined) return unknown('job', command.id);
    if (this.isOlderThan(job.submitted.index)) return OUTDATED;
    if ('attempt' in command) return this.#report(job, command);
    return command.f === 'cancel' ? this.#cancel(job) : this.#retry(job);
  }

  /** Whether the command may have been sent before the command with this index. */
  protected isOlderThan(index = 0): boolean {
    return this.#since < index;
  }

  /** Whether a repeated `take` gets its attempt again. If the attempt has ended, its work could no longer count. */
  protected isStillHeld({ job, attempt }: Taken, functions: boolean): boolean {
    return attempt.state === 'running' && functions === (job.spec.function !== null);
  }

  #submit(id: string, spec: Spec): Decision {
    const known = this.#jobs.get(id);
    if (known !== undefined) return equal(known.spec, spec) ? { submitted: known.submitted } : idInUse(id);
    const { marks, hasRoom } = this.#jobs.ledger;
    if (this.isOlderThan(marks.forgottenUpTo)) return OUTDATED;
    const missing = spec.after.find((other) => this.#jobs.get(other) === undefined);
    if (missing !== undefined) return unknown('dependency', missing);
    if (!hasRoom) return FULL;
    return { submitted: this.#jobs.submit(id, spec, this.#now).submitted };
  }

  #take(functions: boolean, token: string | null): Decision {
    const earlier = this.#jobs.takenWith(token);
    if (earlier !== undefined && !this.isStillHeld(earlier, functions))
      return `token-used: ${JSON.stringify(token)} got ${JSON.stringify(earlier.job.id)}; choose a new token`;
    if (earlier === undefined && this.isOlderThan(this.#jobs.ledger.marks.forgottenUpTo)) return OUTDATED;
    sometimes(earlier !== undefined, 'a repeated request gets its job again');
    const taken = earlier ?? this.#jobs.take(functions, token, this.#now);
    return { job: taken === undefined ? null : assignmentOf(taken) };
  }

  #report(job: Job, report: Report): Decision {
    const attempt = this.#jobs.attemptOf(job, report.attempt);
    if (attempt?.state !== 'running') return answerLateReport(job, report, attempt?.state ?? 'not begun');
    if (report.f === 'ack') this.#jobs.commit({ job, attempt }, report.effect, this.#now);
    else if (report.f === 'fail') this.#jobs.abandon({ job, attempt }, 'failed', report.error, this.#now);
    else this.#jobs.hide({ job, attempt }, this.#now);
    return {};
  }

  #cancel(job: Job): Decision {
    if (job.state === 'cancelled') return {};
    if (job.ended !== null) return `already-ended: ${JSON.stringify(job.id)} is ${job.state}`;
    if (this.isOlderThan(job.revivals.at(-1)?.at.index)) return OUTDATED;
    this.#jobs.cancel(job, this.#now);
    return {};
  }

  #retry(job: Job): Decision {
    const { id, spec, state, attempts, revivals, ended } = job;
    if (state !== 'dead' || ended === null) return `not-dead: ${JSON.stringify(id)} is ${state}`;
    if (this.isOlderThan(ended.index)) return OUTDATED;
    const isHistoryFull = attempts.length + revivals.length + 1 + spec.attemptsMax > HISTORY_MAX;
    const obstacle = isHistoryFull ? 'it was sent back too often' : this.#jobs.obstacleOf(job);
    if (obstacle !== undefined) return `cannot-run: ${JSON.stringify(id)} stays dead, because ${obstacle}`;
    if (!this.#jobs.ledger.hasRoom) return FULL;
    this.#jobs.revive(job, ended, this.#now);
    return {};
  }

  #schedule(id: string, rule: Rule): Decision {
    const known = this.#schedules.byId.get(id);
    if (known?.ended === null)
      return equal(known.rule, rule) ? { submitted: known.submitted, next: known.next } : idInUse(id);
    if (this.isOlderThan(known?.ended.index ?? this.#schedules.forgottenUpTo)) return OUTDATED;
    if (this.#schedules.activeCount >= SCHEDULES_MAX)
      return `queue-full: there are ${SCHEDULES_MAX} schedules; remove one first`;
    const { submitted, next } = this.#schedules.submit(id, rule, this.#now);
    return { submitted, next };
  }

  #unschedule(id: string): Decision {
    const schedule = this.#schedules.byId.get(id);
    if (schedule === undefined) return unknown('schedule', id);
    if (this.isOlderThan(schedule.submitted.index)) return OUTDATED;
    if (schedule.ended === null) this.#schedules.end(schedule, this.#now);
    return { occurred: schedule.occurred };
  }
}

/** Answers a report about an attempt that is not running. The repetition of an accepted report succeeds again. */
function answerLateReport(job: Job, { f, attempt }: Report, state: string): Decision {
  const isRepeated = (f === 'ack' && state === 'committed') || (f === 'fail' && state === 'failed');
  sometimes(isRepeated, 'a report is repeated');
  sometimes(f === 'ack' && job.state === 'running', 'a slow worker reports while its successor runs');
  if (isRepeated) return {};
  const verb = state === 'cancelled' ? 'was' : 'has';
  return `stale-attempt: attempt ${attempt} of ${JSON.stringify(job.id)} ${verb} ${state}`;
}

function assignmentOf({ job: { id, spec }, attempt: { attempt } }: Taken): Assignment {
  const { input, visibilityMs, deadlineMs } = spec;
  return { id, attempt, input, visibilityMs, function: spec.function, deadlineMs };
}

export function unknown(what: string, id: string): string {
  return `unknown-${what}: ${JSON.stringify(id)} was never submitted, or is forgotten`;
}

function idInUse(id: string): string {
  return `id-in-use: ${JSON.stringify(id)} exists with other fields; choose another id`;
}
