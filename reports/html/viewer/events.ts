/**
 * The events that the viewer shows besides operations and faults: where a check noticed a problem, and the events that
 * decided the failure. Each is a hidden element with its code frame, which the script shows when it is selected.
 */
import type { CodePlace } from '../../../harness/history/code-place.ts';
import type { RunRecord } from '../../../harness/store/reporter.ts';
import { describeEvent } from '../../certain.ts';
import { buildScene } from '../../scene.ts';
import { groupProblems, type Story } from '../../story.ts';
import { seconds } from '../../words.ts';
import { codeFrame } from '../code-frame.ts';
import { markup, type Markup } from '../markup.ts';
import { markLasting } from './links.ts';

const PROBLEMS_MAX = 20;

export interface RunEvent {
  readonly time: number;
  readonly words: string;
  readonly place: CodePlace | undefined;
  /** False if an operation stands for the event in the list of steps. */
  readonly isStep: boolean;
  /** The attributes of a lasting state. */
  readonly lasting?: Markup | undefined;
}

/** The most informative events come first, because the viewer shows their code in this order. */
export function listEvents(record: RunRecord, story: Story | undefined): RunEvent[] {
  const problems = groupProblems(record.results)
    .filter(({ decides }) => decides)
    .flatMap((group) => group.problems.filter(({ place }, rank) => rank === 0 || place !== undefined));
  const noticed = problems.slice(0, PROBLEMS_MAX).flatMap((problem): RunEvent[] => {
    const scene = buildScene(problem, record);
    const { period, calls } = scene;
    const { title, place } = problem;
    return period === undefined
      ? []
      : [{ time: period[1], words: title, place, isStep: calls.length === 0, lasting: markLasting(scene) }];
  });
  const decision = story?.run.history === record.history ? story.diagnosis?.certain : undefined;
  const handled = decision === undefined ? [] : [decision.event, ...decision.earlier.toReversed()];
  const deciding = handled.map((event) => ({
    time: event.time,
    words: `${event === decision?.event ? 'Deciding event: ' : ''}${describeEvent(event)}`,
    place: event.code.at(0),
    isStep: true,
  }));
  return [...noticed, ...deciding];
}

export function drawEvent({ time, words, place, isStep, lasting }: RunEvent): Markup {
  const code = place && markup`<p>At ${seconds(time)}: ${words}</p>${codeFrame(place)}`;
  const step = isStep ? markup` data-step${lasting}` : '';
  return markup`<div class="run-event" data-time="${time}" data-words="${words}"${step} hidden>${code}</div>`;
}
