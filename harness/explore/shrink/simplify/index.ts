/**
 * The table of the passes that shrinking uses in the simulator. A *pass* knows one way to simplify a failing scenario
 * (pass.ts), and ../candidates.ts goes through the passes in this order. Passes that make runs short come first, so
 * that the candidates of the later passes are cheap to try.
 *
 * To add a pass, write it in the file for its subject, and add a line here. The size of a scenario (../size.ts) must
 * count what the pass reduces, or its candidates are skipped as not simpler.
 */
import { fewerChoices, fewerRarePaths, smallerLimits } from './choices.ts';
import {
  fewerFamilies,
  fewerFaults,
  portableFaults,
  rounderFaults,
  shorterFaults,
  simplerKinds,
} from './faults.ts';
import { fewerNodes } from './nodes.ts';
import { smallNumbers } from './numbers.ts';
import { fewerFunctions, fewerKeys, fewerOperations, fewerPolls, lowerRate, oneKey } from './operations.ts';
import type { Pass } from './pass.ts';
import { fewerPhases } from './phases.ts';
import {
  allSettingsConstant,
  constantSettings,
  fewerDelays,
  fewerLateMessages,
  lessLateMessages,
} from './settings.ts';
import { fewerFinalClients, fewerThreads, sharedThreads } from './threads.ts';
import { earlierEnd, laterStart, rounderTimes, shorterGaps } from './times.ts';

/**
 * The kind of a pass decides when it runs, and under how many seeds its candidates are tried.
 *
 * - `coarse`: few candidates that each gain much. They are worth other seeds even while runs are long. A fault may
 *   matter only by shifting the timing, and another seed can make up for that only while many operations are left.
 * - `fine`: the ordinary passes. Their candidates get other seeds only in the later rounds.
 * - `cosmetic`: passes that remove no operation and no fault, and only make the repro easier to read. They use up the
 *   slack in the timing of a failure, after which few removals succeed. So they wait until the scenario is small.
 */
export type PassKind = 'coarse' | 'fine' | 'cosmetic';

export const PASSES: readonly { readonly pass: Pass; readonly kind: PassKind }[] = [
  { pass: earlierEnd, kind: 'fine' },
  { pass: fewerPhases, kind: 'coarse' },
  { pass: fewerPolls, kind: 'fine' },
  { pass: allSettingsConstant, kind: 'coarse' },
  { pass: laterStart, kind: 'coarse' },
  { pass: lowerRate, kind: 'fine' },
  { pass: oneKey, kind: 'coarse' },
  { pass: portableFaults, kind: 'fine' },
  { pass: fewerFamilies, kind: 'coarse' },
  { pass: fewerFaults, kind: 'coarse' },
  { pass: fewerNodes, kind: 'coarse' },
  { pass: fewerLateMessages, kind: 'fine' },
  { pass: fewerKeys, kind: 'fine' },
  { pass: fewerFunctions, kind: 'fine' },
  { pass: fewerThreads, kind: 'fine' },
  { pass: fewerOperations, kind: 'fine' },
  { pass: fewerFinalClients, kind: 'coarse' },
  { pass: smallerLimits, kind: 'fine' },
  { pass: sharedThreads, kind: 'cosmetic' },
  { pass: fewerChoices, kind: 'cosmetic' },
  { pass: fewerRarePaths, kind: 'cosmetic' },
  { pass: shorterGaps, kind: 'cosmetic' },
  { pass: shorterFaults, kind: 'cosmetic' },
  { pass: simplerKinds, kind: 'cosmetic' },
  { pass: fewerDelays, kind: 'cosmetic' },
  { pass: lessLateMessages, kind: 'cosmetic' },
  { pass: constantSettings, kind: 'cosmetic' },
  { pass: rounderTimes, kind: 'cosmetic' },
  { pass: rounderFaults, kind: 'cosmetic' },
  { pass: smallNumbers, kind: 'cosmetic' },
];

/**
 * The passes that remove what a report counts or names, or what prevents a replay on real processes. A small scenario
 * of a server or an application gets only these passes, because each of its runs is costly.
 */
export const REMOVING_PASSES: readonly Pass[] = [
  fewerPhases,
  portableFaults,
  fewerFaults,
  fewerOperations,
  fewerPolls,
  fewerFinalClients,
  fewerChoices,
];
