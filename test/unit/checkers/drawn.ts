/** A figure of lanes as text, one line for each lane. An exclamation mark stands before what is drawn as wrong. */
import type { LanesFigure } from '../../../harness/history/figure.ts';

export function drawn({ lanes }: LanesFigure): string[] {
  return lanes.map(({ name, marks }) =>
    [name, ...marks.map(({ label, look }) => (look === 'wrong' ? `!${label}` : label))].join(' | '),
  );
}
