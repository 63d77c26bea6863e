/** The cycles that each pattern of levels.ts forbids, as rules for a search. */
import type { Rules } from './components.ts';
import { CONCLUDED, ONWARD, REAL_TIME, RW, SESSION, WR, WW, WW_UNSURE } from './graph.ts';
import type { KnownOrder, Pattern } from '../levels.ts';

const bits = (...kinds: readonly number[]): number => kinds.reduce((mask, kind) => mask | (1 << kind), 0);

const ORDER: Readonly<Record<KnownOrder, number>> = {
  none: bits(ONWARD),
  session: bits(ONWARD, SESSION),
  'real-time': bits(ONWARD, SESSION, REAL_TIME),
};

/** The two states of a path: whether its next edge may be an anti-dependency. */
const RW_FORBIDDEN = 0;
const RW_ALLOWED = 1;

const statesAfter = (afterWrite: number): readonly number[] => {
  const after: number[] = [];
  after[WW] = afterWrite;
  after[WW_UNSURE] = afterWrite;
  after[WR] = RW_ALLOWED;
  after[RW] = RW_FORBIDDEN;
  after[SESSION] = RW_ALLOWED;
  after[REAL_TIME] = RW_ALLOWED;
  after[CONCLUDED] = afterWrite;
  return after;
};

const SINGLE_STATE = [0, 0, 0, 0, 0, 0, 0, 0];

/** Patterns that only restrict which edges may follow each other. The others need more checks (decide.ts). */
export type PathPattern = Extract<Pattern, 'writes' | 'no-rw' | 'prefix' | 'separate-rw' | 'all'>;

/** The search rules for a pattern. `visibility` allows only wr and order edges, by which transactions see others. */
export function rulesOf(pattern: PathPattern | 'visibility', order: KnownOrder): Rules {
  const known = ORDER[order];
  const dependencies = known | bits(WW, WW_UNSURE, WR, CONCLUDED);
  switch (pattern) {
    case 'writes':
      return { allowed: [known | bits(WW)], after: SINGLE_STATE };
    case 'visibility':
      return { allowed: [known | bits(WR)], after: SINGLE_STATE };
    case 'no-rw':
      return { allowed: [dependencies], after: SINGLE_STATE };
    case 'all':
      return { allowed: [dependencies | bits(RW)], after: SINGLE_STATE };
    case 'separate-rw':
      return { allowed: [dependencies, dependencies | bits(RW)], after: statesAfter(RW_ALLOWED) };
    case 'prefix':
      return { allowed: [dependencies, dependencies | bits(RW)], after: statesAfter(RW_FORBIDDEN) };
  }
}
