/** A broken lock service can violate a rule thousands of times. So figures are drawn only for reported problems. */
import type { Problem, Verdict } from '../../harness/history/checker.ts';
import type { Figure, Lane, LanesFigure, Mark } from '../../harness/history/figure.ts';
import type { Call } from '../../harness/history/operation.ts';
import { labelledCalls } from './blame.ts';
import { firstProblems } from './findings.ts';

export interface Sketch extends Problem {
  readonly draw: () => Figure;
}

export function drawFirstProblems(sketches: readonly Sketch[]): Problem[] {
  return firstProblems(sketches).map(({ draw, ...problem }) => ({ ...problem, figures: [draw()] }));
}

/** The verdict on these problems. Its summary is `checked`, and then their number or `ifNone`. */
export function judgeSketches(sketches: readonly Sketch[], checked: string, ifNone: string): Verdict {
  const valid = sketches.length === 0;
  const outcome = valid ? ifNone : `${sketches.length} problems`;
  return { valid, summary: `${checked}: ${outcome}.`, problems: drawFirstProblems(sketches) };
}

/** A call with a short label for its bar. The full responses of lock services are too long to draw. */
export type Labelled = readonly [call: Call, words: string];

/** Blames a call, and draws it with the calls and the states that contradict it. */
export function sketchCalls(
  title: string,
  wrong: Labelled,
  others: readonly Labelled[] = [],
  states: readonly Lane[] = [],
): Pick<Sketch, 'culprit' | 'draw'> {
  const [culprit] = wrong;
  return {
    culprit: culprit.invoke.index,
    draw() {
      const figure = labelledCalls(title, ...others, wrong);
      return { ...figure, lanes: [...states, ...figure.lanes] };
    },
  };
}

/**
 * The figure cut off at a log time, followed by the whole figure if that shows more. Reports take the end of the first
 * figure as the moment of the violation, so that they blame no fault that began later.
 */
export function figuresUntil(logged: number, whole: LanesFigure): LanesFigure[] {
  const isLater = (moment: Mark['to']): boolean => typeof moment === 'object' && moment.logged > logged;
  if (!whole.lanes.some(({ marks }) => marks.some(({ from, to }) => isLater(from) || isLater(to))))
    return [whole];
  const lanes = whole.lanes.flatMap((lane) => {
    const marks = lane.marks
      .filter(({ from }) => !isLater(from))
      .map((mark): Mark => (isLater(mark.to) ? { ...mark, to: 'open' } : mark));
    return marks.length === 0 && lane.marks.length > 0 ? [] : { ...lane, marks };
  });
  return [{ ...whole, title: `${whole.title}, up to the violation`, lanes }, whole];
}

export function lastTimeOf({ invoke, completion }: Call): number {
  return (completion ?? invoke).time;
}

/** The first and the last call, which represent all of them in a report. */
export function firstAndLast(calls: readonly Call[]): Call[] {
  return [...calls.slice(0, 1), ...calls.slice(1).slice(-1)];
}
