/** The checkers that run with every workload. */
import type { Checker } from '../../harness/history/checker.ts';
import { assertions } from './assertions.ts';
import { errors } from './errors.ts';
import { invariants } from './invariants.ts';
import { leaderTerms } from './leader-terms.ts';
import { logPatterns } from './log-patterns.ts';
import { recovery } from './recovery.ts';
import { startup } from './startup.ts';
import { stats } from './stats.ts';
import { uncaught } from './uncaught.ts';

// One line each, so that adding one changes one line.
// prettier-ignore
export const standardCheckers: readonly Checker[] = [
  assertions,
  uncaught,
  invariants,
  stats,
  errors,
  logPatterns(),
  recovery,
  startup,
  leaderTerms,
];
