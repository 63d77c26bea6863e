/**
 * Makes the wall clocks of some nodes wrong, each in its own way. Monotonic clocks and timers stay right. Confirmed
 * by the nodes, which report their wall clock.
 */
import { z } from 'zod';
import type { ClockSkew, Cluster } from '../../harness/cluster/cluster.ts';
import { effectOf, type Condition } from '../../harness/cluster/condition.ts';
import { probeClock, ANSWER_MS } from '../../harness/cluster/probe.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Random } from '../../harness/base/random.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { AIMED, AIMING, drawAim } from '../common/aim.ts';
import {
  confirmEach,
  confirmHealed,
  observeNode,
  type Observation,
  otherConditions,
} from '../common/confirm.ts';
import { defineNodeFamily, drawWhole } from '../common/family.ts';

/** Tolerance when a clock is compared with its expected value: the time that a probe takes on a busy machine. */
const TOLERANCE_MS = 100;
/** How long drift is observed; longer where answers are slow. */
const WATCH_MS = { least: 400, most: 1600 };
/**
 * A strobing clock is sampled in rounds. In the first, the gap between samples is GAP_FACTOR times the clock's period.
 * Each further round adds GAP_FACTOR_STEP to that factor.
 */
const ROUND_SAMPLES = 6;
const SAMPLES_MAX = 3 * ROUND_SAMPLES;
const GAP_FACTOR = 0.7;
const GAP_FACTOR_STEP = 0.2;

/** From half a second to some minutes, each order of magnitude equally likely, as in Jepsen's clock nemesis. */
const drawOffset = (random: Random): number => drawSign(random) * Math.round(2 ** random.between(9, 18));
const drawSign = (random: Random): number => (random.chance(0.5) ? 1 : -1);

const SKEW = z.strictObject({
  offsetMs: z.number().exactOptional(),
  driftMs: z.number().exactOptional(),
  strobe: z.strictObject({ offsetMs: z.number(), everyMs: z.number() }).exactOptional(),
});

const DRAWS: Readonly<Record<string, (random: Random) => z.infer<typeof SKEW>>> = {
  jump: (random) => ({ offsetMs: drawOffset(random) }),
  drift: (random) => ({ driftMs: drawSign(random) * drawWhole(random, [100, 500]) }),
  strobe: (random) => ({ strobe: { offsetMs: drawOffset(random), everyMs: drawWhole(random, [20, 100]) } }),
};

interface Expected {
  readonly cluster: Cluster;
  readonly conditions: readonly Condition[];
  readonly sinceNs: number;
}

/** How many milliseconds a clock with this skew can be ahead, `forMs` after the skew was set. */
function predictOffsets({ offsetMs = 0, driftMs = 0, strobe }: ClockSkew, forMs: number): number[] {
  const ahead = offsetMs + (driftMs * forMs) / 1000;
  return strobe === undefined ? [ahead] : [ahead, ahead + strobe.offsetMs];
}

/** How far a clock is ahead, give or take `errorMs`, and when it was read. All are in milliseconds. */
interface Sample {
  readonly ahead: number;
  readonly at: number;
  readonly errorMs: number;
}

async function sampleClock(node: NodeId, cluster: Cluster): Promise<Sample | undefined> {
  const asked = cluster.time.now();
  const ahead = await probeClock(cluster, node, ANSWER_MS);
  const tookMs = (cluster.time.now() - asked) / NANOS_PER_MS;
  if (ahead === undefined) return undefined;
  return { ahead, at: asked / NANOS_PER_MS + tookMs / 2, errorMs: tookMs / 2 };
}

/**
 * Whether the clock drifts between two samples as all active faults predict, within half of this fault's drift. Only
 * the drift is compared, because the moment at which a real node applied the skew is unknown. Slow answers are less
 * precise, so their samples are further apart. Undefined when answers are too slow to measure it.
 */
async function isDrifting(
  node: NodeId,
  faultDriftMs: number,
  { cluster, conditions }: Expected,
): Promise<Observation> {
  const { driftMs = 0, strobe } = effectOf('clocks', node, conditions);
  const first = await sampleClock(node, cluster);
  for (let watchMs = WATCH_MS.least; first !== undefined && watchMs <= WATCH_MS.most; watchMs *= 2) {
    await cluster.time.sleep(watchMs);
    const second = await sampleClock(node, cluster);
    if (second === undefined) return undefined;
    const seconds = (second.at - first.at) / 1000;
    const marginMs = Math.abs(faultDriftMs * seconds) / 2;
    // The uncertainty of both samples must be well below the margin.
    if (2 * (first.errorMs + second.errorMs) >= marginMs) continue;
    // Another fault's strobe may have switched on or off between the samples.
    const jumps = strobe === undefined ? [0] : [0, strobe.offsetMs, -strobe.offsetMs];
    return jumps.some((jump) => Math.abs(second.ahead - first.ahead - jump - driftMs * seconds) < marginMs);
  }
  return undefined;
}

/**
 * Whether the clock shows the skew that all active faults predict since `sinceNs`. A strobing clock must show both of
 * its offsets. Undefined when the node does not answer, or answers too slowly to measure the skew.
 */
async function isSkewed(node: NodeId, faultSkew: ClockSkew, expected: Expected): Promise<Observation> {
  if (faultSkew.driftMs !== undefined) return isDrifting(node, faultSkew.driftMs, expected);
  const { cluster, conditions, sinceNs } = expected;
  const totalSkew = effectOf('clocks', node, conditions);
  const faultOffsetMs = faultSkew.strobe?.offsetMs ?? faultSkew.offsetMs ?? 0;
  const isStrobeFault = faultSkew.strobe !== undefined;
  const offsetsNeeded = isStrobeFault && totalSkew.strobe !== undefined ? 2 : 1;
  const samplesNeeded = isStrobeFault ? ROUND_SAMPLES : 1;
  const offsetsSeen = new Set<number>();
  let conclusive = 0;
  for (let taken = 0; taken < SAMPLES_MAX; taken++) {
    const hasSeenEnough = taken >= samplesNeeded && offsetsSeen.size >= offsetsNeeded;
    const isNodeTooSlow = taken >= ROUND_SAMPLES && conclusive === 0;
    if (hasSeenEnough || isNodeTooSlow) break;
    if (taken > 0) await cluster.time.sleep(sampleGapMs(taken, faultSkew));
    const sample = await sampleClock(node, cluster);
    if (sample === undefined) return undefined;
    const marginMs = TOLERANCE_MS + sample.errorMs;
    // Such an imprecise sample would match both with and without this fault's offset.
    if (2 * marginMs >= Math.abs(faultOffsetMs)) continue;
    const offsets = predictOffsets(totalSkew, sample.at - sinceNs / NANOS_PER_MS);
    const match = offsets.findIndex((offsetMs) => Math.abs(sample.ahead - offsetMs) < marginMs);
    if (match === -1) return false;
    conclusive++;
    offsetsSeen.add(match);
  }
  if (offsetsSeen.size === offsetsNeeded) return true;
  return conclusive < samplesNeeded ? undefined : false;
}

/** The gap grows with each round, because samples that are exactly one period apart all show the same offset. */
function sampleGapMs(samples: number, { strobe }: ClockSkew): number {
  const { everyMs } = strobe ?? { everyMs: WATCH_MS.least };
  return everyMs * (GAP_FACTOR + GAP_FACTOR_STEP * Math.floor(samples / ROUND_SAMPLES));
}

function describe({ offsetMs, driftMs, strobe }: ClockSkew): string {
  const ahead = (ms: number): string => `${Math.abs(ms)} ms ${ms < 0 ? 'behind' : 'ahead'}`;
  if (strobe !== undefined) return `${ahead(strobe.offsetMs)} and back every ${strobe.everyMs} ms`;
  if (driftMs === undefined) return ahead(offsetMs ?? 0);
  return `${driftMs < 0 ? 'losing' : 'gaining'} ${Math.abs(driftMs)} ms a second`;
}

export const clock = defineNodeFamily({
  name: 'clock',
  summary: 'makes the wall clock of some nodes wrong; their monotonic clock stays correct',
  kinds: {
    jump: 'sets the clock forward or back by half a second to several minutes',
    drift: 'makes the clock run 10% to 50% too fast or too slow',
    strobe: 'switches the clock between the correct time and a wrong time, many times per second',
  },
  aimed: AIMING,
  needs: ['clock'],
  // A skew for every node, because the struck nodes may be known only when the fault begins.
  parameters: z.strictObject({ ...AIMED, skews: z.record(z.string(), SKEW) }),
  draw: (kind, nodes, random, aim) => ({
    ...drawAim(nodes, random, aim),
    skews: Object.fromEntries(nodes.map((node) => [node, DRAWS[kind](random)])),
  }),
  states: ['running'],

  strike(nodes, { parameters }, ledger) {
    const { cluster } = ledger;
    const drawn = new Map(Object.entries(parameters.skews));
    // A spare that leads has no skew of its own, because spares are unknown when faults are drawn.
    const [fallback = {}] = drawn.values();
    const skews = new Map(nodes.map((node) => [node, drawn.get(node) ?? fallback]));
    const condition: Condition = { of: 'clocks', skews };
    let sinceNs = 0;
    return {
      description: `clock of ${[...skews].map(([node, skew]) => `${node} ${describe(skew)}`).join(', ')}`,
      nodes,
      async inject() {
        await ledger.impose(condition);
        sinceNs = cluster.time.now();
      },
      confirm() {
        const expected = { cluster, sinceNs, conditions: [...otherConditions(condition, ledger), condition] };
        return confirmEach(nodes, 'say that their clock is wrong in this way', (node) =>
          observeNode(node, ledger, () => isSkewed(node, skews.get(node) ?? {}, expected)),
        );
      },
      async heal() {
        await ledger.lift(condition);
        sinceNs = cluster.time.now();
        const expected = { cluster, sinceNs, conditions: ledger.conditions() };
        const isHealed = async (node: NodeId): Promise<boolean> =>
          (await isSkewed(node, skews.get(node) ?? {}, expected)) === true;
        return confirmHealed(nodes, 'say that nothing of it is left', ledger, isHealed);
      },
    };
  },
});
