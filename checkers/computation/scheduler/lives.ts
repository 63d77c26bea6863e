/** Reads the past of a job or a schedule from its record. An index stands for the state after that command. */
import type { Attempt, Job, Moment, Schedule, Submission } from './records.ts';

export type Phase = 'unborn' | 'open' | 'done' | 'dead' | 'cancelled';

/** A job that a schedule created has the id `<schedule>@<time>`. */
export const isOccurrence = (id: string): boolean => id.includes('@');
/** The id under which a client asked for the job: its own, or that of its schedule. */
export const requestIdOf = (id: string): string => id.split('@')[0];

export function endOf({ state }: Job): Phase {
  return state === 'done' || state === 'dead' || state === 'cancelled' ? state : 'open';
}

/** A job that the queue has forgotten stays in its last phase. */
export function phaseAt(index: number, job: Job | undefined): Phase {
  if (job === undefined || index < job.submitted.index) return 'unborn';
  if (job.revivals.some(({ died, at }) => died.index <= index && index < at.index)) return 'dead';
  return job.ended !== null && job.ended.index <= index ? endOf(job) : 'open';
}

/** The periods in which a job was dead or cancelled. A job can die and be requeued within one command. */
export function failuresOf(job: Job | undefined): { readonly from: number; readonly until: number }[] {
  const past = job?.revivals.map(({ died, at }) => ({ from: died.index, until: at.index })) ?? [];
  const hasFailed = job?.state === 'dead' || job?.state === 'cancelled';
  return hasFailed && job.ended !== null ? [...past, { from: job.ended.index, until: Infinity }] : past;
}

/** The attempts of each life, and the death that ended it. */
export function livesOf(job: Job): { readonly attempts: readonly Attempt[]; readonly died: Moment | null }[] {
  const { attempts, revivals, state, ended } = job;
  const ends = [...revivals, { attempts: attempts.length, died: state === 'dead' ? ended : null }];
  return ends.map((end, at) => ({
    attempts: attempts.slice(at === 0 ? 0 : ends[at - 1].attempts, end.attempts),
    died: end.died,
  }));
}

export function isActiveAt(index: number, { submitted, ended }: Schedule): boolean {
  return submitted.index <= index && (ended === null || index < ended.index);
}

/** When a schedule was removed. Null if it is active, or had all its occurrences. */
export function removalOf({ occurred, rule, ended }: Schedule): Moment | null {
  return occurred === rule.times ? null : ended;
}

/** The ids of the jobs that a submission creates up to a given time. */
export function idsOf({ id, recurs }: Submission, submitted: Moment, until: number): string[] {
  if (recurs === undefined) return [id];
  const everyMs = recurs.everySeconds * 1000;
  const first = Math.floor(submitted.time / everyMs) + 1;
  const length = Math.min(recurs.times, Math.floor(until / everyMs) - first + 1);
  return Array.from({ length }, (_, count) => `${id}@${new Date((first + count) * everyMs).toISOString()}`);
}
