/** The rhythm of a fault that comes and goes while it is in force. */
import type { Random } from '../../harness/base/random.ts';
import { drawRounds, roundsSchema } from './family.ts';

/** How long the fault is on, and how long it is off: both shorter and longer than an election timeout. */
const PHASES = { onMs: [100, 1500], offMs: [50, 800] } as const;
const DRAWN = 8;

export type Beat = Record<keyof typeof PHASES, number>;
/** The cycles among the parameters of a fault. The list repeats. */
export const BEATS = roundsSchema(PHASES);

export function drawBeats(random: Random): Beat[] {
  return drawRounds(random, DRAWN, PHASES);
}
