/**
 * The search strategy for node programs and servers on real clusters. Five minutes hold about a dozen runs, which is
 * too few to leave much to chance. So the runs follow a round (plan-round.ts), which begins at seed 1 and repeats after
 * its last run. The seed also picks the details, such as times and nodes.
 *
 * A run either goes in steps, or is divided into stretches:
 *
 *     | margin | one long fault of the disk | several pauses | margin |
 *
 * By chance, a fault of another family is *nested* near the end of one fault of a stretch, and *background* faults such
 * as maintenance go on beside all stretches. Faults of one family must not overlap, so a family that has a stretch is
 * used for neither.
 */
import assert from 'node:assert';
import { sum } from '../../base/collections.ts';
import { type Random, logBetween } from '../../base/random.ts';
import { countSeed } from '../../base/seeds.ts';
import type { NodeId } from '../../node/program.ts';
import type { NemesisPart } from '../../run/script/nemesis-spec.ts';
import {
  type Span,
  type TimedFault,
  createFaultDealer,
  generateSchedule,
  numberFaults,
} from '../../run/script/schedule.ts';
import { type DrawnRun, buildScenario, createSearchRandom } from './build-scenario.ts';
import { drawRealSteps } from '../../steps/search/draw-steps.ts';
import { type Recipe, type RoundSpace, type Stretch, findParts, planRound } from './plan-round.ts';
import { ROUND_WEIGHTS } from './round-weights.ts';
import type { Strategy } from './strategy.ts';
import { type ClientWeights, WEIGHTS, getFamilyWeights } from './weights.ts';

export function createRounds(space: RoundSpace): Strategy {
  const round = planRound(space);
  const { perNode, countMax } = ROUND_WEIGHTS.stepClients;
  const stepClients = { counts: [Math.min(countMax, perNode * space.nodes.length)], habits: [] };
  return {
    cycleLength: round.length,
    hasFewRuns: true,
    needsWholeRuns: true,
    listPlanned: (workload) =>
      round.flatMap((run) => (run.workload === workload ? run.stretches.map(({ part }) => part) : [])),
    draw(seed) {
      const recipe = round.at((countSeed(seed) - 1) % round.length);
      assert(recipe !== undefined, 'a round has a run for each workload');
      const { workload, inSteps, fewerNodes: nodes = space.nodes } = recipe;
      const random = createSearchRandom(seed);
      const run = inSteps
        ? { ...drawRealSteps(space, inSteps, nodes, random), clients: stepClients }
        : drawStretches(space, recipe, nodes, random);
      return buildScenario(space, { ...run, seed, workload, nodes, failFast: true }, random);
    },
  };
}

export function drawStretches(
  space: RoundSpace,
  recipe: Recipe,
  nodes: readonly NodeId[],
  random: Random,
): DrawnRun {
  const { nestedFamilies, backgroundFamilies, backgroundChance, fileDamageFamilies } = ROUND_WEIGHTS;
  const { stretches, isPlain, fewerNodes } = recipe;
  const { spans, timeLimitMs } = layOutStretches(stretches, space.fixed.timeLimitMs);
  const hasStretch = (name: string): boolean => stretches.some(({ part }) => part.family.name === name);
  const listExtraParts = (names: readonly string[]): NemesisPart[] =>
    findParts(isPlain ? [] : names.filter((name) => !hasStretch(name)), space);
  // Each stretch nests a different family. If there are too few families, the last stretches nest none.
  const mayNest = fewerNodes === undefined && !fileDamageFamilies.some(hasStretch);
  const nested = mayNest ? random.shuffle(listExtraParts(nestedFamilies)) : [];

  const stretchFaults = stretches.flatMap(({ part, isLong }, index) => {
    const planFaults = isLong ? planSingleFault : planRepeatedFaults;
    const outerFaults = planFaults(part, spans[index], nodes, random);
    const nests = index < nested.length && random.chance(ROUND_WEIGHTS.nested.chance);
    if (!nests) return outerFaults;
    const span = drawNestedSpan(random.pick(outerFaults), random);
    return [...outerFaults, ...planSingleFault(nested[index], span, nodes, random)];
  });
  const backgroundFaults = listExtraParts(backgroundFamilies)
    .filter(() => random.chance(backgroundChance))
    .flatMap((part) =>
      planRepeatedFaults(part, { start: 0, end: spans[spans.length - 1].end }, nodes, random),
    );
  const faults = [...backgroundFaults, ...stretchFaults].map((fault) => ({ ...fault, keepsLength: true }));
  return { faults: numberFaults(faults), timeLimitMs, clients: pickClients(space, stretches, nodes, random) };
}

/** The stretches are scaled so that the run is neither longer than `limitMs` nor too short to be worth its cluster. */
function layOutStretches(
  stretches: readonly Stretch[],
  limitMs: number,
): { spans: Span[]; timeLimitMs: number } {
  const { defaultLength, margin, runMsMin } = ROUND_WEIGHTS;
  const lengths = stretches.map(({ length = defaultLength }) => length);
  const totalLength = margin.before + sum(lengths) + margin.after;
  const timeLimitMs = Math.round(Math.min(limitMs, Math.max(runMsMin, totalLength * limitMs)));
  const findStart = (index: number): number =>
    ((margin.before + sum(lengths.slice(0, index))) * timeLimitMs) / totalLength;
  const spans = lengths.map((_, index) => ({ start: findStart(index), end: findStart(index + 1) }));
  return { spans, timeLimitMs };
}

function planSingleFault(
  part: NemesisPart,
  span: Span,
  nodes: readonly NodeId[],
  random: Random,
): TimedFault[] {
  const deal = createFaultDealer([part], nodes, random.fork(part.family.name));
  return [{ start: Math.round(span.start), end: Math.round(span.end), plan: deal() }];
}

/** Faults at random times in the span. There is at least one, because the first fault begins within an interval. */
function planRepeatedFaults(
  part: NemesisPart,
  span: Span,
  nodes: readonly NodeId[],
  random: Random,
): TimedFault[] {
  const { intervalMsMin = 0 } = getFamilyWeights(part.family);
  const wantedMs = Math.max(logBetween(random, ROUND_WEIGHTS.intervalMs), intervalMsMin);
  const intervalMs = Math.min(span.end - span.start, wantedMs);
  return generateSchedule([part], nodes, random, { startMs: span.start, limitMs: span.end, intervalMs });
}

/** A nested fault comes late, because it may stop the work that the outer fault needs in order to have an effect. */
function drawNestedSpan(outer: Span, random: Random): Span {
  const { startBetween, end } = ROUND_WEIGHTS.nested;
  const timeAt = (share: number): number => outer.start + share * (outer.end - outer.start);
  return { start: timeAt(random.between(...startBetween)), end: timeAt(end) };
}

function pickClients(
  { isExternal, rate }: RoundSpace,
  stretches: readonly Stretch[],
  nodes: readonly NodeId[],
  random: Random,
): ClientWeights {
  const { standard, server, serverInLongFault } = WEIGHTS.clients;
  if (!isExternal || rate !== undefined) return standard;
  if (nodes.length > 1 && stretches.some(({ isLong }) => isLong)) return serverInLongFault;
  // Without load, a run with no faults tests little.
  return stretches.length === 0 || random.chance(ROUND_WEIGHTS.fullSpeedChance) ? server : standard;
}
