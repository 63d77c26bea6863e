/**
 * Builds the fault schedule of a run on a real cluster, for the runs of rounds.ts that do not go in steps. The run is
 * divided into *stretches*, which are consecutive periods with faults of one family (fault type) each:
 *
 *     | margin | one long fault of the disk | several pauses | margin |
 *
 * By chance, a fault of another family is *nested* near the end of one fault of a stretch, and *background* faults such
 * as maintenance go on beside all stretches. Faults of one family must not overlap, so a family that has a stretch is
 * used for neither.
 */
import { type Random, logBetween } from '../../base/random.ts';
import { splitKind } from '../../cluster/fault.ts';
import type { NodeId } from '../../node/program.ts';
import type { NemesisPart } from '../../run/script/nemesis-spec.ts';
import { type ScheduledFault, generateSchedule } from '../../run/script/schedule.ts';
import { ROUND_WEIGHTS } from './round-weights.ts';
import { getFamilyWeights } from './weights.ts';

export interface Stretch {
  /** The family of the stretch, with the kinds to pick from. */
  readonly part: NemesisPart;
  /** The length as a share of the time limit. Default: `defaultLength` in round-weights.ts. */
  readonly length?: number | undefined;
  /** Whether a single fault fills the stretch. Otherwise the stretch has several short faults. */
  readonly isLong?: boolean | undefined;
}

export interface StretchPlan {
  readonly nodes: readonly NodeId[];
  readonly stretches: readonly Stretch[];
  /** The families that may occur inside the faults of the stretches. */
  readonly nested: readonly NemesisPart[];
  /** The families that may go on beside all stretches. */
  readonly background: readonly NemesisPart[];
}

/** A period in milliseconds since the start of the test. */
type Span = Pick<ScheduledFault, 'start' | 'end'>;

/**
 * The faults of a run, and the time limit that they need. The stretches are scaled so that the run is neither longer
 * than `limitMs` nor too short to be worth its cluster. The faults are not yet sorted or numbered (see `mergeFaults`).
 */
export function scheduleStretches(
  { nodes, stretches, nested, background }: StretchPlan,
  limitMs: number,
  random: Random,
): { faults: ScheduledFault[]; timeLimitMs: number } {
  const { spans, endMs, timeLimitMs } = layOutStretches(stretches, limitMs);
  const hasNoStretch = ({ family }: NemesisPart): boolean =>
    stretches.every(({ part }) => part.family !== family);
  // Each stretch gets another family to nest, for as long as there are any.
  const nestedByStretch = random.shuffle(nested.filter(hasNoStretch));

  const stretchFaults = stretches.flatMap(({ part, isLong }, index) => {
    const stretchRandom = random.fork(`stretch ${index}`);
    const outerFaults =
      isLong === true
        ? [planSingleFault(part, spans[index], nodes, stretchRandom)]
        : planRepeatedFaults(part, spans[index], nodes, stretchRandom);
    const outer = stretchRandom.pick(outerFaults);
    return [...outerFaults, ...drawNestedFault(nestedByStretch.at(index), outer, nodes, stretchRandom)];
  });
  const backgroundFaults = background
    .filter((part) => hasNoStretch(part) && random.chance(ROUND_WEIGHTS.backgroundChance))
    .flatMap((part) => planRepeatedFaults(part, { start: 0, end: endMs }, nodes, random));
  return { faults: [...backgroundFaults, ...stretchFaults], timeLimitMs };
}

/** The span of each stretch, the time at which the last stretch ends, and the length of the run with its margins. */
function layOutStretches(
  stretches: readonly Stretch[],
  limitMs: number,
): { spans: Span[]; endMs: number; timeLimitMs: number } {
  const { defaultLength, margin, runMsMin } = ROUND_WEIGHTS;
  const lengths = stretches.map(({ length = defaultLength }) => length);
  const totalLength = lengths.reduce((sum, length) => sum + length, margin.before + margin.after);
  const timeLimitMs = Math.round(Math.min(limitMs, Math.max(runMsMin, totalLength * limitMs)));
  const msPerLength = timeLimitMs / totalLength;
  const spans: Span[] = [];
  let endMs = margin.before * msPerLength;
  for (const length of lengths) {
    const start = endMs;
    endMs = start + length * msPerLength;
    spans.push({ start, end: endMs });
  }
  return { spans, endMs, timeLimitMs };
}

/** One fault that lasts for the whole span. */
function planSingleFault(
  { family, kinds }: NemesisPart,
  span: Span,
  nodes: readonly NodeId[],
  random: Random,
): ScheduledFault {
  const { kind, aim } = splitKind(random.pick(kinds));
  const plan = family.plan(kind, nodes, random, aim);
  return { id: 0, start: Math.round(span.start), end: Math.round(span.end), plan };
}

/** Faults at random times in the span. There is at least one, because the first fault begins within an interval. */
function planRepeatedFaults(
  part: NemesisPart,
  span: Span,
  nodes: readonly NodeId[],
  random: Random,
): ScheduledFault[] {
  const offsetMs = Math.round(span.start);
  const limitMs = span.end - span.start;
  const { intervalMsMin = 0 } = getFamilyWeights(part.family);
  const intervalMs = Math.min(limitMs, Math.max(logBetween(random, ROUND_WEIGHTS.intervalMs), intervalMsMin));
  return generateSchedule([part], nodes, random, { limitMs, intervalMs }).map((fault) => ({
    ...fault,
    start: fault.start + offsetMs,
    end: fault.end + offsetMs,
  }));
}

/**
 * By chance, one fault within the outer fault, and otherwise none. The nested fault comes late, because it may stop the
 * work that the outer fault needs in order to have an effect.
 */
function drawNestedFault(
  part: NemesisPart | undefined,
  outer: Span,
  nodes: readonly NodeId[],
  random: Random,
): ScheduledFault[] {
  const { chance, startBetween, end } = ROUND_WEIGHTS.nested;
  if (part === undefined || !random.chance(chance)) return [];
  const timeAt = (share: number): number => outer.start + share * (outer.end - outer.start);
  const span = { start: timeAt(random.between(...startBetween)), end: timeAt(end) };
  return [planSingleFault(part, span, nodes, random)];
}
