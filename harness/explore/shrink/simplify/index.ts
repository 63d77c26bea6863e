/**
 * All passes of shrinking, in the order in which they are worth trying. Passes that make runs short come first, so that
 * the others are tried on short runs.
 */
import { fewerChoices, fewerRarePaths, smallerLimits } from './choices.ts';
import {
  calmAtOnce,
  calmSettings,
  fewerDelays,
  fewerLate,
  fewerNodes,
  fewerPhases,
  shorterLate,
} from './cluster.ts';
import {
  fewerFamilies,
  fewerFaults,
  portableFaults,
  rounderFaults,
  shorterFaults,
  simplerKinds,
} from './faults.ts';
import {
  fewerFinalClients,
  fewerFunctions,
  fewerKeys,
  fewerOperations,
  fewerPolls,
  fewerThreads,
  lowerRate,
  oneKey,
  sharedThreads,
  smallNumbers,
} from './operations.ts';
import type { Pass } from './pass.ts';
import { earlierEnd, laterStart, rounderTimes, shorterGaps } from './times.ts';

export type { Cursor, Pass, Rules } from './pass.ts';

/**
 * `bold`: few, large steps, which are worth trying under other seeds even while runs are long. A fault may matter only
 * by taking up time, and another seed can replace such a fault only while many operations are left.
 *
 * `tidy`: steps that remove no operation and no fault. They use up the slack in the timing of a failure, after which
 * few removals succeed. So they wait until the others have done their work.
 */
export type Manner = 'bold' | 'plain' | 'tidy';

// One line each, so that adding one changes one line.
export const passes: readonly (readonly [Pass, Manner])[] = [
  [earlierEnd, 'plain'],
  [fewerPhases, 'bold'],
  [fewerPolls, 'plain'],
  [calmAtOnce, 'bold'],
  [laterStart, 'bold'],
  [lowerRate, 'plain'],
  [oneKey, 'bold'],
  [portableFaults, 'plain'],
  [fewerFamilies, 'bold'],
  [fewerFaults, 'bold'],
  [fewerNodes, 'bold'],
  [fewerLate, 'plain'],
  [fewerKeys, 'plain'],
  [fewerFunctions, 'plain'],
  [fewerThreads, 'plain'],
  [fewerOperations, 'plain'],
  [fewerFinalClients, 'bold'],
  [smallerLimits, 'plain'],
  [sharedThreads, 'tidy'],
  [fewerChoices, 'tidy'],
  [fewerRarePaths, 'tidy'],
  [shorterGaps, 'tidy'],
  [shorterFaults, 'tidy'],
  [simplerKinds, 'tidy'],
  [fewerDelays, 'tidy'],
  [shorterLate, 'tidy'],
  [calmSettings, 'tidy'],
  [rounderTimes, 'tidy'],
  [rounderFaults, 'tidy'],
  [smallNumbers, 'tidy'],
];

/** The passes that remove what a report counts, or what prevents a replay on processes. */
export const REMOVALS: readonly Pass[] = [
  fewerPhases,
  portableFaults,
  fewerFaults,
  fewerOperations,
  fewerPolls,
  fewerFinalClients,
  fewerChoices,
];
