/**
 * The effect of a recorded fault. Runs of older releases, unfinished runs and users' own families may record no effect.
 * It is then parsed from the fault's description, as those releases worded it.
 */
import type { FaultRecord } from '../harness/store/results.ts';

type Effect = NonNullable<FaultRecord['effect']>;

const SPLIT = /(?:^|, )([\w.\- |]+) cut both ways/;
const STOPS = /killed|paused|without power|out of memory|restarted|\bdies?\b/;
const STATE = /^(killed|paused|without power|out of memory|slow by|busy for)[^;]*$/;

/**
 * The fault with the times at which it held, for showing it. Its `start` and `end` include the injection and the
 * healing, during which nodes may respond as usual. Those times still decide whether it can have caused a problem.
 */
export function narrowToHeld({ heldFrom = 0, heldUntil, ...fault }: FaultRecord): FaultRecord {
  const start = Math.max(fault.start, heldFrom);
  return { ...fault, start, ...(heldUntil !== undefined && { end: Math.max(start, heldUntil) }) };
}

export function effectOf({
  effect,
  description,
  nodes,
  sides,
}: Pick<FaultRecord, 'effect' | 'description' | 'nodes' | 'sides'>): Effect {
  if (effect !== undefined) return effect;
  const names = `${nodes.join(' ')} `;
  const state = description.startsWith(names) ? STATE.exec(description.slice(names.length))?.[0] : undefined;
  const groups =
    sides ??
    SPLIT.exec(description)?.[1]
      .split(' | ')
      .map((side) => side.split(' '));
  const links = description.split(' ');
  return {
    ...(STOPS.test(description) && { stops: true }),
    ...(state !== undefined && { state }),
    ...(groups !== undefined && { sides: groups }),
    ...(groups !== undefined && description.endsWith(' again and again') && { flaps: true }),
    ...(links.every((link) => /[↮↛]/.test(link)) && { links }),
  };
}
