/**
 * Problems whose figure is not drawn yet. A broken lock service can violate a rule thousands of times. Its checkers
 * count all violations, and draw only the ones that they report.
 */
import type { Problem } from '../../harness/history/checker.ts';
import type { Figure, Lane } from '../../harness/history/figure.ts';
import type { Call } from '../../harness/history/operation.ts';
import { labelledCalls } from './blame.ts';
import { firstProblems } from './findings.ts';

export interface Sketch extends Problem {
  readonly draw: () => Figure;
}

/** The first problems, with their figures. */
export function reported(sketches: readonly Sketch[]): Problem[] {
  return firstProblems(sketches).map(({ draw, ...problem }) => ({ ...problem, figures: [draw()] }));
}

/** A call with a short label for its bar. The full answers of lock services are too long to draw. */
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

/** The time of the call's completion, or of its invocation if it has none. */
export function lastTimeOf({ invoke, completion }: Call): number {
  return (completion ?? invoke).time;
}

/** The first and the last call, which represent all of them in a report. */
export function firstAndLast(calls: readonly Call[]): Call[] {
  return [...calls.slice(0, 1), ...calls.slice(1).slice(-1)];
}
