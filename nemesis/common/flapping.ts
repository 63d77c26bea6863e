/** The timing of a fault that is switched on and off repeatedly while it is active. */
import type { Random } from '../../harness/base/random.ts';
import { drawRounds, roundsSchema } from './family.ts';

/** How long the fault is on, and how long it is off: both shorter and longer than an election timeout. */
const PHASES = { onMs: [100, 1500], offMs: [50, 800] } as const;
const CYCLES_DRAWN = 8;

export type FlapCycle = Record<keyof typeof PHASES, number>;
export const FLAP_CYCLES = roundsSchema(PHASES);

export function drawFlapCycles(random: Random): FlapCycle[] {
  return drawRounds(random, CYCLES_DRAWN, PHASES);
}
