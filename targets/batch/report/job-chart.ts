/** A job's timeline: a lane for its stages, and one for each worker. Positions are percentages, to fit any width. */
import { formatDuration } from '../../../harness/base/time.ts';
import { attemptWords, byName } from './job-words.ts';
import {
  stageName,
  taskName,
  type Attempt,
  type Job,
  type Span,
  type Stage,
  type Task,
} from '../../../checkers/computation/jobs.ts';
import { cut } from '../../../reports/words.ts';
import { markup, type Markup } from '../../../reports/html/markup.ts';

const ROW_PX = 22;
const BAR_PX = 16;
/** Widths in percent of the chart: of the narrowest bar, and of a label's letter on wide screens and on phones. */
const PERCENT = { barMin: 0.7, letter: 0.8, letterOnPhones: 3 };
const WORDS_MAX = 300;

const LOOKS = {
  committed: 'committed',
  discarded: 'discarded: not needed',
  lost: 'lost: its worker or input was unavailable',
  'lost output': 'committed, then lost',
  failed: "failed: error in the job's code",
  running: 'still running',
  twice: 'committed twice',
};

interface Bar extends Span {
  /** Classes of the style sheet. */
  readonly look: keyof typeof LOOKS | 'stage';
  readonly label: string;
  readonly words: string;
}

export function chartLegend(): Markup {
  const keys = Object.entries(LOOKS).map(
    ([look, meaning]) => markup`<span class="key"><svg width="26" height="16" aria-hidden="true">
      <g class="span ${look}"><rect x="2" y="2" width="22" height="12"/></g></svg>${meaning}</span>`,
  );
  return markup`<div class="chart-head">${keys}</div>`;
}

export function jobChart(job: Job, stages: readonly Stage[], tasks: readonly Task[]): Markup {
  const stageBars = stages.map((stage): Bar => {
    const { from, to, number } = stage;
    return { from, to, look: 'stage', label: String(number), words: stageName(stage) };
  });
  const bars = tasks.flatMap((task) => task.attempts.map((attempt) => attemptBar(job, task, attempt)));
  const barsByWorker = Map.groupBy(bars, ({ worker }) => worker);
  const workers = [...barsByWorker].sort(([left], [right]) => byName(left, right));
  const ticks = [0, 0.5, 1].map(
    (share) => markup`<span>${formatDuration(share * (job.to - job.from))}</span>`,
  );
  return markup`
    <div class="lanes" role="img" aria-label="Timeline of task attempts by worker; the tables below have the same data">
      ${lane(job, 'stages', stageBars)}${workers.map((entry) => lane(job, ...entry))}
      <div class="ticks">${ticks}</div>
    </div>`;
}

function attemptBar(job: Job, task: Task, attempt: Attempt): Bar & Pick<Attempt, 'worker'> {
  const { worker, from, to, state } = attempt;
  return {
    worker,
    from,
    to: state === 'running' ? job.to : to,
    look: lookOf(task, attempt),
    label: `${task.stage}.${task.number}`,
    words: `${taskName(task)}, ${attemptWords(attempt)}`,
  };
}

function lookOf({ committedTwice }: Task, { state, hasCommitted }: Attempt): Bar['look'] {
  if (!hasCommitted) return state;
  if (committedTwice) return 'twice';
  return state === 'lost' ? 'lost output' : state;
}

/** Bars that overlap in time go into different rows. */
function lane(job: Job, name: string, bars: readonly Bar[]): Markup {
  const rowEnds: number[] = [];
  const shapes = bars
    .toSorted((left, right) => left.from - right.from)
    .map((bar) => {
      const free = rowEnds.findIndex((end) => end <= bar.from);
      const row = free === -1 ? rowEnds.length : free;
      rowEnds[row] = bar.to;
      return shape(job, bar, row);
    });
  return markup`<span>${name}</span><svg height="${rowEnds.length * ROW_PX}">${shapes}</svg>`;
}

function shape(job: Job, { from, to, look, label, words }: Bar, row: number): Markup {
  const percentOf = (ms: number): number => (100 * ms) / Math.max(1, job.to - job.from);
  const width = Math.max(PERCENT.barMin, percentOf(to - from));
  const left = Math.min(100 - width, percentOf(from - job.from));
  const middle = (row + 0.5) * ROW_PX;
  const widthPerLetter = width / label.length;
  const text = markup`<text class="${widthPerLetter < PERCENT.letterOnPhones ? 'tight' : ''}"
    x="${(left + width / 2).toFixed(2)}%" y="${middle}">${label}</text>`;
  return markup`<g class="span ${look}"><title>${cut(words, WORDS_MAX)}, ${formatDuration(to - from)}</title>
    <rect x="${left.toFixed(2)}%" y="${middle - BAR_PX / 2}" width="${width.toFixed(2)}%" height="${BAR_PX}"/>
    ${widthPerLetter < PERCENT.letter ? '' : text}</g>`;
}
