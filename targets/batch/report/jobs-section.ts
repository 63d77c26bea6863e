/** The report's section "Jobs". A run has too many jobs to show, so those with problems or retries come first. */
import { callsAt } from '../../../harness/history/operation.ts';
import type { RunRecord } from '../../../harness/store/reporter.ts';
import { formatDuration } from '../../../harness/base/time.ts';
import { attemptWords, commitWords, counterWords, effortWords, jobName } from './job-words.ts';
import {
  isDisturbed,
  jobsIn,
  stageName,
  taskName,
  tasksOf,
  type Attempt,
  type Job,
  type Stage,
  type Task,
} from '../../../checkers/computation/jobs.ts';
import { groupProblems } from '../../../reports/story.ts';
import { formatCount, plural } from '../../../harness/base/words.ts';
import { cut } from '../../../reports/words.ts';
import { chartLegend, jobChart } from './job-chart.ts';
import {
  markup,
  numberCells,
  scrolling,
  section,
  tableHead,
  type Markup,
} from '../../../reports/html/markup.ts';
import { framedPage } from '../../../reports/html/frame.ts';
import type { ExtraSection } from '../../../reports/html/report.ts';

const JOBS_MAX = 20;
/** Jobs without retries only serve for comparison. */
const UNDISTURBED_MAX = 3;
const STAGES_MAX = 50;
/** The most attempts on a page. Each job on it gets an equal share. */
const ATTEMPTS_MAX = 3000;
const ALERTS_MAX = 2;
const LETTERS_MAX = { attempt: 300, job: 2000 };

/** The most important kind first. */
const KINDS = [
  'involved in a problem',
  'with a task committed twice',
  'failed',
  'with retries',
  'without retries',
] as const;

const STYLES = { succeeded: 'is-pass', failed: 'is-fail', running: 'is-aside', cancelled: 'is-aside' };

const RULES = `\
.job { padding: 8px 12px; margin-top: 8px; overflow-wrap: break-word; } .job > summary { color: var(--text); }
.job[open] > summary { margin-bottom: 10px; } .job .wrong { color: var(--bad); font-weight: 600; }
.job .number { padding-right: 0; padding-left: 8px; }
.lanes { display: grid; grid-template-columns: max-content minmax(0, 1fr); margin: 8px 0; font-size: 13px;
    color: var(--muted); } .lanes > * { border-top: 1px solid var(--line); } .lanes > span { padding-right: 8px; }
.lanes svg { width: 100%; overflow: visible; }
.ticks { grid-column: 2; display: flex; justify-content: space-between; }
.span rect { fill: var(--panel); stroke: var(--panel); paint-order: stroke; rx: 2px; stroke-width: 2; }
.span text { fill: var(--text); font-size: 11px; text-anchor: middle; dominant-baseline: central; }
.span.stage rect { fill: var(--line); } .span.committed rect { fill: var(--ok); }
.span.discarded rect { stroke: var(--fail); } .span.running rect { stroke: var(--ok); stroke-dasharray: 1 2; }
.span.lost rect { stroke: var(--info); stroke-width: 3; stroke-dasharray: 4 2; }
.span.output rect { fill: var(--ok); fill-opacity: .3; } .span.failed rect { stroke: var(--bad); stroke-width: 5; }
.span.twice rect { fill: var(--bad); stroke: var(--focus); stroke-width: 3; }
.span.committed text, .span.twice text { fill: var(--label); }
@media (max-width: 1000px) { .span .tight { display: none; } .job .hint { display: block; }
    #jobs, .job { padding-inline: 8px; } }
`;

export const jobsOfRun: ExtraSection = {
  id: 'jobs',
  title: 'Jobs',
  rules: RULES,
  render(record) {
    const jobs = jobsIn(record.logs);
    return jobs.length === 0 ? undefined : jobsSection(jobs, blameIn(record));
  },
};

/** Maps a job's id to the title of the first problem that names the job. Ordered like the problems. */
type Blame = ReadonlyMap<string, string>;

/** A problem names a job through an operation whose key is the job's id. */
function blameIn({ results, history }: RunRecord): Blame {
  const blame = new Map<string, string>();
  for (const [place, { problems }] of groupProblems(results).entries())
    for (const problem of problems)
      for (const { key } of callsAt(problem.operations ?? [], history).map(({ invoke }) => invoke))
        if (typeof key === 'string' && !blame.has(key))
          blame.set(key, `Problem ${place + 1}: ${problem.title}`);
  return blame;
}

export function jobPage(job: Job, about: string): string {
  const banner = markup`
    <div class="verdict ${STYLES[job.state]}">
      <span class="word">${stateWord(job)}</span><h1>${jobName(job)}</h1><p>${effortWords(job)}</p>
    </div>`;
  const title = `${stateWord(job)}: ${jobName(job)}`;
  return framedPage({ title, about, banner, main: jobsSection([job], new Map()), extraRules: RULES });
}

export function jobsSection(jobs: readonly Job[], blame: Blame): Markup {
  const byKind = Map.groupBy(jobs, (job) => kindOf(job, blame));
  const places = new Map([...blame.keys()].map((id, place) => [id, place]));
  byKind.get('involved in a problem')?.sort((a, b) => Number(places.get(a.id)) - Number(places.get(b.id)));
  const ordered = KINDS.flatMap((kind) => byKind.get(kind) ?? []);
  const notable = jobs.length - (byKind.get('without retries')?.length ?? 0);
  const shown = ordered.slice(0, Math.min(JOBS_MAX, notable + UNDISTURBED_MAX));
  const rest = ordered.slice(shown.length);
  const tally = (group: readonly Job[]): string => {
    const kinds = [...Map.groupBy(group, (job) => kindOf(job, blame))];
    const counts = kinds.map(([kind, { length }]) => `${formatCount(length)} ${kind}`);
    return `${plural(group.length, 'job')}: ${counts.join(', ')}`;
  };
  const attemptsMax = Math.floor(ATTEMPTS_MAX / shown.length);
  const omitted = rest.length === 0 ? '' : `This page omits ${tally(rest)}. The master's log lists all jobs.`;
  const content = markup`
    <p class="hint">A job runs in stages, and a stage has a task for each part of its data: 0.7 is task 7 of stage 0.
      A task gets another attempt if one fails, is lost or is slow. Only one attempt may commit its output, unless
      that output is lost. Times count from the job's first event, by the master's clock.</p>
    ${jobs.length > 1 ? markup`<p>${tally(ordered)}. ${omitted}</p>` : ''}
    ${chartLegend()}
    ${shown.map((job, place) => jobCard(job, blame.get(job.id), { isOpen: place === 0, attemptsMax }))}`;
  return section('jobs', 'Jobs', content);
}

function kindOf(job: Job, blame: Blame): (typeof KINDS)[number] {
  const tasks = tasksOf(job);
  if (blame.has(job.id)) return 'involved in a problem';
  if (tasks.some(({ committedTwice }) => committedTwice)) return 'with a task committed twice';
  if (job.state === 'failed') return 'failed';
  return job.restarts > 0 || tasks.some(isDisturbed) ? 'with retries' : 'without retries';
}

function stateWord({ state }: Job): string {
  return state === 'running' ? 'UNFINISHED' : state.toUpperCase();
}

function jobCard(
  job: Job,
  problem: string | undefined,
  { isOpen, attemptsMax }: { readonly isOpen: boolean; readonly attemptsMax: number },
): Markup {
  const duplicated = tasksOf(job).filter((task) => task.committedTwice);
  const marks = problem === undefined ? [] : [problem];
  if (duplicated.length > 0) marks.push(`${plural(duplicated.length, 'task')} committed twice`);
  const alerts = duplicated.slice(0, ALERTS_MAX).map((task) => {
    const commits = task.attempts.filter(({ hasCommitted }) => hasCommitted).map(attemptWords);
    return markup`<p class="alert"><strong>Committed twice: ${taskName(task)}</strong>,
      ${cut(commits.join('; '), LETTERS_MAX.attempt)}.</p>`;
  });
  return markup`
    <details class="problem job ${marks.length > 0 ? 'is-fail' : STYLES[job.state]}" ${isOpen ? 'open' : ''}>
      <summary><span class="badge ${STYLES[job.state]}">${stateWord(job)}</span> <strong>${jobName(job)}</strong>
        <strong class="wrong">${marks.join('; ')}</strong> <span class="hint">${effortWords(job)}</span></summary>
      ${alerts}
      ${job.error === undefined ? '' : markup`<pre>${cut(job.error, LETTERS_MAX.job)}</pre>`}
      ${job.stages.size === 0 ? markup`<p>No stage of this job started.</p>` : jobDetails(job, attemptsMax)}
    </details>`;
}

function jobDetails(job: Job, attemptsMax: number): Markup {
  const stages = [...job.stages.values()].slice(0, STAGES_MAX);
  const allTasks = tasksOf(job);
  const tasks = firstTasks(allTasks, attemptsMax);
  const attemptsIn = (counted: readonly Task[]): number =>
    counted.reduce((sum, { attempts }) => sum + attempts.length, 0);
  const omitted = Object.entries({
    stage: job.stages.size - stages.length,
    attempt: attemptsIn(allTasks) - attemptsIn(tasks),
  }).flatMap(([noun, count]) => (count > 0 ? [plural(count, noun)] : []));
  const stageTable = markup`<table>${tableHead('Stage', 'Tasks', '#Took')}
    <tbody>${stages.map(stageRow)}</tbody></table>`;
  const attemptTable = markup`<table>${tableHead('Task', 'Attempt', '#Started', '#Took')}
    <tbody>${tasks.map((task) => task.attempts.map((attempt) => attemptRow(job, task, attempt)))}</tbody></table>`;
  return markup`
    ${jobChart(job, stages, tasks)}
    ${omitted.length === 0 ? '' : markup`<p>The chart and the tables omit ${omitted.join(' and ')}.</p>`}
    ${scrolling(`Stages of ${jobName(job)}`, stageTable)}
    <p class="hint">${cut(counterWords(job), LETTERS_MAX.job)}</p>
    <details><summary>Tasks and their attempts, retried or failed tasks first</summary>
      ${scrolling(`Attempts of ${jobName(job)}`, attemptTable)}</details>`;
}

/** The tasks to show, the disturbed ones first, cut off after `attemptsMax` attempts. */
function firstTasks(tasks: readonly Task[], attemptsMax: number): Task[] {
  const rank = (task: Task): number => (task.committedTwice ? -1 : Number(!isDisturbed(task)));
  let room = attemptsMax;
  return tasks
    .toSorted(
      (left, right) => rank(left) - rank(right) || left.stage - right.stage || left.number - right.number,
    )
    .flatMap((task) => {
      const attempts = task.attempts.slice(0, room);
      room -= attempts.length;
      return attempts.length === 0 ? [] : [{ ...task, attempts }];
    });
}

function stageRow(stage: Stage): Markup {
  const { plan, attempts, from, to } = stage;
  const notes: string[] = [];
  if (plan !== undefined && plan.parents.length > 0) notes.push(`after ${plan.parents.join(' and ')}`);
  if (attempts !== 1) notes.push(plural(attempts, 'stage attempt'));
  return markup`<tr><td>${stageName(stage)} <span class="hint">${notes.join(', ')}</span></td>
    <td>${commitWords(stage)}</td>${numberCells(formatDuration(to - from))}</tr>`;
}

function attemptRow(job: Job, task: Task, attempt: Attempt): Markup {
  const { from, to, state, hasCommitted } = attempt;
  return markup`<tr class="${task.committedTwice && hasCommitted ? 'wrong' : ''}">
    <th scope="row">${task.stage}.${task.number}</th><td>${cut(attemptWords(attempt), LETTERS_MAX.attempt)}</td>
    ${numberCells(formatDuration(from - job.from), state === 'running' ? '' : formatDuration(to - from))}</tr>`;
}
