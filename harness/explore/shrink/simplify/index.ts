/**
 * The tables of the passes (pass.ts). ../candidates.ts goes through a table in its order. Passes that make runs short
 * come first, so that the candidates of the later passes are cheap to try.
 *
 * To add a pass, write it in the file for its subject, and add a line here. The size of a scenario (../size.ts) must
 * count what the pass reduces, or its candidates are skipped as not simpler.
 */
import type { Scenario } from '../../../repro/run/scenario.ts';
import { fewerChoices, fewerRarePaths, smallerLimits } from './choices.ts';
import {
  fewerFamilies,
  fewerFaults,
  portableFaults,
  rounderFaults,
  shorterFaults,
  simplerKinds,
} from './faults.ts';
import { guessedRecipes, lighterLoad, shorterLoad } from './load.ts';
import { fewerNodes } from './nodes.ts';
import { smallNumbers } from './numbers.ts';
import { fewerFunctions, fewerKeys, fewerOperations, fewerPolls, lowerRate, oneKey } from './operations.ts';
import type { Pass, PassRules } from './pass.ts';
import { fewerPhases } from './phases.ts';
import {
  allSettingsConstant,
  constantSettings,
  fewerDelays,
  fewerLateMessages,
  lessLateMessages,
} from './settings.ts';
import { fewerFinalClients, fewerThreads, sharedThreads } from './threads.ts';
import { measureLengthMs } from './timeline.ts';
import { earlierEnd, laterStart, lessIdle, rounderTimes, shorterGaps } from './times.ts';

/**
 * The kind of a pass decides when it runs, and how many tries its candidates get.
 *
 * - `coarse`: few candidates that each gain much. They are worth other seeds even while runs are long. A fault may
 *   matter only by shifting the timing, and another seed can make up for that only while many operations are left.
 * - `fine`: the ordinary passes. Their candidates get other seeds only in the later rounds.
 * - `cosmetic`: passes that remove no operation and no fault, and only make the repro easier to read. They make the
 *   timing so tight that few removals succeed afterwards. So they run only once the scenario is small.
 * - `load`: passes that give a recipe less load. That makes a race rarer, so their candidates must fail every time.
 */
export type PassKind = 'coarse' | 'fine' | 'cosmetic' | 'load';
export type PassTable = readonly { readonly pass: Pass; readonly kind: PassKind }[];

/** In a shorter real run, cutting off the beginning or the end saves less time than the tries cost. */
const LONG_RUN_MS = 5000;

export const PASSES: PassTable = [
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

/** The few passes that gain enough where each run takes seconds. */
export const COARSE_PASSES: PassTable = [
  { pass: onlyIf(isRecipe, guessedRecipes), kind: 'coarse' },
  { pass: fewerFamilies, kind: 'coarse' },
  { pass: fewerFaults, kind: 'coarse' },
  { pass: onlyIf(isRecipe, shorterLoad), kind: 'load' },
  { pass: onlyIf(isRecipe, lighterLoad), kind: 'load' },
  { pass: fewerFunctions, kind: 'coarse' },
  { pass: fewerPhases, kind: 'coarse' },
  { pass: onlyIf(mayBeIdle, lessIdle), kind: 'coarse' },
  { pass: onlyIf(mayEndLate, earlierEnd), kind: 'coarse' },
  { pass: onlyIf(isLongList, laterStart), kind: 'coarse' },
  { pass: oneKey, kind: 'coarse' },
  { pass: fewerKeys, kind: 'coarse' },
  { pass: fewerOperations, kind: 'coarse' },
];

function onlyIf(isSuitable: (scenario: Scenario, rules: PassRules) => boolean, pass: Pass): Pass {
  return (scenario, cursor, rules) => (isSuitable(scenario, rules) ? pass(scenario, cursor, rules) : []);
}

function isRecipe({ operations }: Scenario): boolean {
  return operations === undefined;
}

function isLongList(scenario: Scenario): boolean {
  return !isRecipe(scenario) && measureLengthMs(scenario) > LONG_RUN_MS;
}

/** If there are guesses, one of them ends the run at its violation already. */
function mayEndLate(scenario: Scenario, { run }: PassRules): boolean {
  return isLongList(scenario) && run?.guesses.length === 0;
}

/** The gap after delayed requests is not idle time. If the delay ended sooner, the requests would race only by luck. */
function mayBeIdle(scenario: Scenario): boolean {
  return isLongList(scenario) || scenario.faults.every(({ plan }) => plan.kind !== 'delay');
}

/** The passes that remove what a report names. A small scenario of an external system gets only these. */
export const REMOVING_PASSES: readonly Pass[] = [
  fewerPhases,
  portableFaults,
  fewerFaults,
  fewerOperations,
  fewerPolls,
  fewerFinalClients,
  fewerChoices,
];
