/**
 * Draws a flawed batch job from the master's log: the attempts on their workers, and which workers committed each
 * stage. Only a second commit is drawn as wrong. For other flaws the log names no culprit, so the figure shows the
 * tasks that failed or were retried.
 */
import type { Problem } from '../../harness/history/checker.ts';
import type { LanesFigure, Mark, TableFigure } from '../../harness/history/figure.ts';
import {
  attemptName,
  isDisturbed,
  outcomeOf,
  stageName,
  taskName,
  tasksOf,
  type Attempt,
  type Job,
  type Stage,
  type Task,
} from './jobs.ts';
import { capitalized, formatList } from '../../harness/base/words.ts';
import { show } from '../../harness/history/words.ts';

const ATTEMPTS_SHOWN = 6;
const STAGES_SHOWN = 10;

/** Draws a job. `partition` is the part of the output that has several files, if that is the flaw. */
export function drawJob(job: Job, partition: number | undefined): Partial<Problem> {
  const stages = [...job.stages.values()];
  for (const stage of stages.toReversed()) {
    const task = partition === undefined ? undefined : stage.tasks.get(partition);
    if (task?.committedTwice === true) return drawSecondCommit(job, stage, task);
  }
  const tasks = tasksOf(job);
  if (tasks.length === 0) return {};
  // Discarded backup attempts are routine, so they do not count as runs of a task.
  const runsOf = ({ attempts }: Task): number => attempts.filter(({ state }) => state !== 'discarded').length;
  const disturbed = tasks
    .filter(isDisturbed)
    .sort((a, b) => commitsOf(b).length - commitsOf(a).length || runsOf(b) - runsOf(a));
  const lanes =
    disturbed.length > 0
      ? attemptLanes('Tasks that did not go as planned', disturbed)
      : attemptLanes('Tasks', tasks);
  return { figures: [lanes, stageTable(stages)] };
}

function drawSecondCommit(job: Job, stage: Stage, task: Task): Partial<Problem> {
  const workers = commitsOf(task).map(({ worker }) => worker);
  const subject = capitalized(taskName(task));
  const nodes = [...new Set(workers)];
  const by = `${workers.length === 2 ? 'twice' : `${workers.length} times`}, by ${formatList(nodes)}`;
  return {
    sentence: `${subject} of job ${show(job.id)} was committed ${by}. Only one attempt may commit.`,
    nodes,
    figures: [
      attemptLanes(`${subject} in ${stageName(stage)}`, [task]),
      stageTable([...job.stages.values()]),
    ],
  };
}

function commitsOf({ attempts }: Task): Attempt[] {
  return attempts.filter(({ hasCommitted }) => hasCommitted);
}

function attemptLanes(subject: string, tasks: readonly Task[]): LanesFigure {
  const attempts = tasks.flatMap((task) =>
    [...new Set([...commitsOf(task), ...task.attempts])].map((attempt) => ({ task, attempt })),
  );
  const shown = attempts.slice(0, ATTEMPTS_SHOWN).sort((a, b) => a.attempt.from - b.attempt.from);
  const share = shown.length < attempts.length ? `${shown.length} of ${attempts.length} ` : '';
  return {
    shape: 'lanes',
    title: `${subject}: ${share}attempts by worker`,
    lanes: [...Map.groupBy(shown, ({ attempt }) => attempt.worker)].map(([node, onWorker]) => ({
      name: node,
      node,
      marks: onWorker.map(({ task, attempt }) => markOf(task, attempt)),
    })),
  };
}

function markOf(task: Task, attempt: Attempt): Mark {
  const label = `${taskName(task)}, ${attemptName(attempt)}: ${outcomeOf(attempt)}`;
  const bar = { from: { logged: attempt.from }, to: { logged: attempt.to }, label };
  if (attempt.state === 'running') return { ...bar, to: 'open', look: 'unsure' };
  if (!attempt.hasCommitted) return { ...bar, look: 'refused' };
  return task.committedTwice ? { ...bar, look: 'wrong' } : bar;
}

function stageTable(stages: readonly Stage[]): TableFigure {
  const rows = stages.slice(-STAGES_SHOWN).map((stage) => {
    const tasks = [...stage.tasks.values()];
    const commits = [...Map.groupBy(tasks.flatMap(commitsOf), ({ worker }) => worker)]
      .map(([worker, { length }]) => `${length} by ${worker}`)
      .join(', ');
    return [
      stageName(stage),
      stage.plan?.tasks ?? tasks.length,
      tasks.flatMap(({ attempts }) => attempts).length,
      tasks.some(({ committedTwice }) => committedTwice) ? { wrong: commits } : commits,
    ];
  });
  const title =
    stages.length > rows.length ? `The last ${rows.length} stages of the job` : 'The stages of the job';
  return { shape: 'table', title, columns: ['Stage', 'Tasks', 'Attempts', 'Commits'], rows };
}
