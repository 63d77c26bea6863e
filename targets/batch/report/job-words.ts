/**
 * The wording of batch jobs that the page and the terminal share, and the terminal's lines. A job can have
 * thousands of attempts, so the terminal keeps a line only for stages and for attempts that did not go as planned.
 */
import { formatDuration } from '../../../harness/base/time.ts';
import {
  attemptName,
  outcomeOf,
  stageName,
  taskName,
  tasksOf,
  type Attempt,
  type Job,
  type JobChange,
  type Stage,
} from '../../../checkers/computation/jobs.ts';
import { formatCount, plural } from '../../../harness/base/words.ts';

/** Orders n2 before n10. */
export function byName(left: string, right: string): number {
  return left.localeCompare(right, 'en', { numeric: true });
}

/** `word-count j-17`. */
export function jobName({ id, name }: Job): string {
  return name === undefined ? `job ${id}` : `${name} ${id}`;
}

/** `backup attempt 2 on n3: committed, then lost (n3 is gone)`. */
export function attemptWords(attempt: Attempt): string {
  const { worker, why } = attempt;
  const reason = why === undefined ? '' : ` (${why})`;
  return `${attemptName(attempt)} on ${worker}: ${outcomeOf(attempt)}${reason}`;
}

/** `7 of 12 tasks committed: 4 by n2, 3 by n3`. */
export function commitWords({ plan, winners }: Stage): string {
  const tasks =
    plan === undefined
      ? plural(winners.size, 'task')
      : `${formatCount(winners.size)} of ${plural(plan.tasks, 'task')}`;
  const shares = [...Map.groupBy(winners.values(), ({ worker }) => worker)]
    .sort(([left], [right]) => byName(left, right))
    .map(([worker, won]) => `${formatCount(won.length)} by ${worker}`);
  return `${tasks} committed${shares.length === 0 ? '' : `: ${shares.join(', ')}`}`;
}

/** `3.2 s, 2 stages, 16 tasks, 19 attempts (1 discarded, 2 lost)`. */
export function effortWords(job: Job): string {
  const tasks = tasksOf(job);
  const attempts = tasks.flatMap((task) => task.attempts);
  const others = [...Map.groupBy(attempts, ({ state }) => state)]
    .filter(([state]) => state !== 'committed')
    .map(([state, inState]) => `${formatCount(inState.length)} ${state}`);
  return [
    formatDuration(job.to - job.from),
    plural(job.stages.size, 'stage'),
    plural(tasks.length, 'task'),
    plural(attempts.length, 'attempt') + (others.length === 0 ? '' : ` (${others.join(', ')})`),
    ...(job.restarts === 0 ? [] : [`${plural(job.restarts, 'restart')} of the master`]),
  ].join(', ');
}

/** `Counters: lines 120, words 1403`; empty if the job has none. */
export function counterWords({ counters }: Job): string {
  const entries = Object.entries(counters).map(([name, value]) => `${name} ${JSON.stringify(value)}`);
  return entries.length === 0 ? '' : `Counters: ${entries.join(', ')}`;
}

/** The lines that the terminal prints for this change. Most attempts have none. */
export function newsOf(change: JobChange): string[] {
  if (change.kind === 'job') return jobNews(change.job);
  const { stage } = change;
  if (change.kind === 'stage')
    return [`${stageName(stage)} begins${stage.tasks.size > 0 ? ` again, with ${commitWords(stage)}` : ''}`];
  const { task, attempt } = change;
  const isCommitted = attempt.state === 'committed';
  const isAsPlanned = task.attempts.length === 1 && (isCommitted || attempt.state === 'running');
  const lines = isAsPlanned ? [] : [`${taskName(task)}, ${attemptWords(attempt)}`];
  if (!isCommitted) return lines;
  if (task.committedTwice) lines.push(`${taskName(task)} is COMMITTED TWICE`);
  if (stage.winners.size === stage.plan?.tasks) lines.push(`${stageName(stage)}: ${commitWords(stage)}`);
  return lines;
}

function jobNews(job: Job): string[] {
  if (job.state === 'running')
    return [job.restarts === 0 ? 'running' : 'running again: the master restarted'];
  return [`${job.state} after ${effortWords(job)}`, counterWords(job)].filter((line) => line !== '');
}

export function progressLine({ stages }: Job): string {
  const parts = [...stages.values()].flatMap((stage) => {
    const attempts = [...stage.tasks.values()].flatMap((task) => task.attempts);
    const running = attempts.filter(({ state }) => state === 'running').length;
    return running === 0 ? [] : [`${stageName(stage)}: ${running} running, ${commitWords(stage)}`];
  });
  return parts.length === 0 ? 'no task is running' : parts.join('; ');
}
