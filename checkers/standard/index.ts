/**
 * The checkers that run with every workload, one line each.
 */
import type { Checker } from '../../harness/history/checker.ts';
import { assertions } from './assertions.ts';
import { errors } from './errors.ts';
import { logPatterns } from './log-patterns.ts';
import { recovery } from './recovery.ts';
import { stats } from './stats.ts';

// One line each, so that adding one changes one line.
// prettier-ignore
export const standardCheckers: readonly Checker[] = [
  assertions,
  stats,
  errors,
  logPatterns(),
  recovery,
];
